# yaml-language-server: $schema=../schemas/playbook.schema.json
version: 1
name: application-users
description: One role and two users for each of three applications, so that a password is rotated without cutting a session.

# An application logs in as one user of its pair, and the other is spare. A new password ends the sessions of its user,
# and a spare user has none. To rotate the password of orders, which logs in as orders-a:
#
#   1. put a new ETCD_ORDERS_B_PASSWORD where your secrets are kept;
#   2. run this playbook: orders-b gets that password, and nothing else changes;
#   3. let the application log in as orders-b with it, one instance after the other;
#   4. from now on run this playbook with --set orders=b. orders-a is spare: give it a new password too, so that the old
#      one is worth nothing.
#
# Before anything is changed each user in use logs in with the password given here. Where one cannot, the run ends and
# nothing was changed: a mistake in a secret never locks an application out. While authentication is off nobody can log
# in, and nothing is checked; leave the check out with --skip in-use where a pair is new.
#
# Where secrets are kept by application rather than by user, the action rotate-password finds the spare user by itself.
#
# Run it as root from the start (--user root). It makes root, and turns authentication on, where that has not been done.

inputs:
  orders: {type: string, enum: [a, b], default: a, description: Which user of its pair the application logs in as.}
  billing: {type: string, enum: [a, b], default: a, description: The same of billing.}
  reports: {type: string, enum: [a, b], default: a, description: The same of reports.}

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
