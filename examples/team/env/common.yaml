keep: 30
