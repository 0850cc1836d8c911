# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 2
name: application-users
description: One role and two users for each of three applications, so that passwords can be rotated without ending sessions.

# An application logs in as one user of its pair, and the other is spare. A new password ends the sessions of its user,
# and a spare user has none. To rotate the password of orders, which logs in as orders-a:
#
#   1. store a new ETCD_ORDERS_B_PASSWORD with your secrets;
#   2. run this playbook: orders-b gets that password, and nothing else changes;
#   3. switch the application to orders-b and the new password, one instance at a time;
#   4. from now on, run this playbook with --set orders=b. orders-a is spare now: set a new password for it, too, so that
#      the old one becomes invalid.
#
# Before the first change, the playbook logs in as each user in use with the configured password. If a login fails, the
# run ends without changes, so that a wrong secret cannot lock an application out. While authentication is off, this
# check is skipped. For a new pair of users, skip it with --skip in-use.
#
# If your secrets are stored by application and not by user, use the action rotate-password: it finds the spare user.
#
# Run the playbook as root from the start (--user root). If necessary, it creates root and enables authentication.

inputs:
  orders: {type: string, enum: [a, b], default: a, description: The user of the pair that orders logs in as.}
  billing: {type: string, enum: [a, b], default: a, description: The user of the pair that billing logs in as.}
  reports: {type: string, enum: [a, b], default: a, description: The user of the pair that reports logs in as.}

steps:
  - id: health
    name: Every member is healthy
    action: check-health

  - id: in_use
    name: Users in use keep their passwords
    tags: [in-use]
    block:
      - name: orders-a can log in
        action: get
        when: inputs.orders == "a"
        as: {username: orders-a, password: {env: ETCD_ORDERS_A_PASSWORD}}
        with: {prefix: /orders/, count-only: true}
      - name: orders-b can log in
        action: get
        when: inputs.orders == "b"
        as: {username: orders-b, password: {env: ETCD_ORDERS_B_PASSWORD}}
        with: {prefix: /orders/, count-only: true}
      - name: billing-a can log in
        action: get
        when: inputs.billing == "a"
        as: {username: billing-a, password: {env: ETCD_BILLING_A_PASSWORD}}
        with: {prefix: /billing/, count-only: true}
      - name: billing-b can log in
        action: get
        when: inputs.billing == "b"
        as: {username: billing-b, password: {env: ETCD_BILLING_B_PASSWORD}}
        with: {prefix: /billing/, count-only: true}
      - name: reports-a can log in
        action: get
        when: inputs.reports == "a"
        as: {username: reports-a, password: {env: ETCD_REPORTS_A_PASSWORD}}
        with: {prefix: /reports/, count-only: true}
      - name: reports-b can log in
        action: get
        when: inputs.reports == "b"
        as: {username: reports-b, password: {env: ETCD_REPORTS_B_PASSWORD}}
        with: {prefix: /reports/, count-only: true}

  - id: users
    name: Roles, and two users for each
    action: auth-bootstrap
    needs: [health]
    with:
      roles:
        - name: orders
          permissions:
            - readwrite: {prefix: /orders/}
        - name: billing
          permissions:
            - readwrite: {prefix: /billing/}
            - read: {prefix: /orders/}
        - name: reports
          permissions:
            - readwrite: {prefix: /reports/}
            - read: {prefix: /orders/}
            - read: {prefix: /billing/}
      users:
        - {name: root, password: {env: ETCD_ROOT_PASSWORD}, roles: [root]}
        - {name: orders-a, password: {env: ETCD_ORDERS_A_PASSWORD}, roles: [orders]}
        - {name: orders-b, password: {env: ETCD_ORDERS_B_PASSWORD}, roles: [orders]}
        - {name: billing-a, password: {env: ETCD_BILLING_A_PASSWORD}, roles: [billing]}
        - {name: billing-b, password: {env: ETCD_BILLING_B_PASSWORD}, roles: [billing]}
        - {name: reports-a, password: {env: ETCD_REPORTS_A_PASSWORD}, roles: [reports]}
        - {name: reports-b, password: {env: ETCD_REPORTS_B_PASSWORD}, roles: [reports]}
      enable: true
