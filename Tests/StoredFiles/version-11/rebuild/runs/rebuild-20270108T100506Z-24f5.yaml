version: 1
name: rebuild
steps:
  - action: rebuild
    with:
      script: "~/own.sh"
      from: "rebuild.db"
      go-back: true
      command: ["sh", "login.sh", "{name}"]
