# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: auth-bootstrap
description: Create roles and users, then enable authentication.

# Run it as root from the start (--user root, or username and password in the cluster's settings). The credentials are not
# used while authentication is off, so the same command works again afterwards.

steps:
  - id: health
    name: Every member is healthy
    action: check-health

  - id: auth
    name: Roles, users, and authentication
    action: auth-bootstrap
    needs: [health]
    with:
      roles:
        - name: orders
          permissions:
            - readwrite: {prefix: /orders/}
        - name: reports
          permissions:
            - read: {prefix: /orders/}
      users:
        - name: root
          password: {env: ETCD_ROOT_PASSWORD}
          roles: [root]
        - name: orders
          password: {env: ETCD_ORDERS_PASSWORD}
          roles: [orders]
        - name: reports
          password: {env: ETCD_REPORTS_PASSWORD}
          roles: [reports]
      enable: true
