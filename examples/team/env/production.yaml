tenants:
  - name: orders
  - name: reports
    reads: [orders]
