tenants:
  - name: orders
