# A cluster for: etcd-playbook plan --against FILE. It has no values and no passwords.
etcd-state: 1
recorded: "2026-12-26T16:16:04.357Z"
cluster: "6107bcceda30edaf"
revision: 2275
oldest-revision: 2273
raft-term: 4
raft-index: 2446
key-count: 385
key-bytes: 3034924
kubernetes: false
leader: m3
alarms: []
members:
  - name: m3
    id: cac6d3354534a643
    state: up
    peer-urls: ["http://127.0.0.1:32559"]
    client-urls: ["http://127.0.0.1:30493"]
    endpoint: "http://127.0.0.1:30493"
    release: "3.5.16"
    db-size: 3190784
    db-size-in-use: 3186688
    quota: 2147483648
    lag: 0
    latency: "1ms"
    running-since: "2026-12-26T16:15:36.890Z"
    hash: "4300c34a"
  - name: m2
    id: e118dc2dce5d82b3
    state: up
    peer-urls: ["http://127.0.0.1:31930"]
    client-urls: ["http://127.0.0.1:10135"]
    endpoint: "http://127.0.0.1:10135"
    release: "3.5.16"
    db-size: 3194880
    db-size-in-use: 3194880
    quota: 2147483648
    lag: 0
    latency: "2ms"
    running-since: "2026-12-26T16:15:36.890Z"
    hash: "4300c34a"
  - name: m1
    id: fad385aaf8602cf8
    state: up
    peer-urls: ["http://127.0.0.1:22834"]
    client-urls: ["http://127.0.0.1:15944"]
    endpoint: "http://127.0.0.1:15944"
    release: "3.5.16"
    db-size: 3190784
    db-size-in-use: 3186688
    quota: 2147483648
    lag: 0
    latency: "2ms"
    running-since: "2026-12-26T16:15:36.890Z"
    hash: "4300c34a"
auth:
  enabled: false
  users: []
  roles: []
leases: ["70cc7ae1"]
prefixes: [/config/]
keys:
  - {key: /config/limit, size: 1, sha256: "7902699be42c8a8e46fbbb4501726517e86b22c56a189f7625a6da49081b2451", created: 33, modified: 33, version: 1}
  - {key: /config/mode, size: 5, sha256: ba4788b226aa8dc2e6dc74248bb9f618cfa8c959e0c26c147be48f6839a0b088, created: 30, modified: 33, version: 3}
