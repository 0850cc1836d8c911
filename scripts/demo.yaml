version: 2
name: demo
description: Back up the cluster, write its configuration, add an application's user, and defragment the members.

steps:
  - id: backup
    name: Save a snapshot
    action: snapshot
    with: {to: before.db}

  - name: Write the configuration in one transaction
    action: txn
    needs: [backup]
    with:
      then:
        - put: {key: /shop/mode, value: green}
        - put: {key: /shop/replicas, value: "3"}

  - name: Add a role and its user
    action: auth-bootstrap
    with:
      roles:
        - name: shop
          permissions: [{readwrite: {prefix: /shop/}}]
      users:
        - {name: shop, password: {env: SHOP_PASSWORD}, roles: [shop]}
      enable: false

  - name: Defragment one member at a time
    action: defragment
    needs: [backup]
    with: {min-reclaim: 1MiB}
