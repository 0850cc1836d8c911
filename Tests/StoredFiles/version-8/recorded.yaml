# A cluster for: etcd-playbook plan --against FILE. It has no values and no passwords.
etcd-state: 1
recorded: "2027-01-03T11:30:07.578Z"
cluster: "7d273f7d31d30903"
revision: 2
oldest-revision: 1
raft-term: 2
raft-index: 7
key-count: 1
key-bytes: 83
kubernetes: false
leader: m1
alarms: []
members:
  - name: m1
    id: "5d5f43fe68f73c86"
    state: up
    peer-urls: ["http://127.0.0.1:1"]
    client-urls: ["http://localhost:2379"]
    endpoint: "http://127.0.0.1:2379"
    release: "3.5.16"
    db-size: 20480
    db-size-in-use: 16384
    quota: 2147483648
    lag: 0
    latency: "4ms"
    running-since: "2027-01-03T11:30:04.370Z"
    hash: "3cdb2b82"
auth:
  enabled: false
  users: []
  roles:
    - name: reader
      permissions: []
leases: []
prefixes: [/recorded/]
keys:
  - {key: /recorded/mode, size: 5, sha256: ba4788b226aa8dc2e6dc74248bb9f618cfa8c959e0c26c147be48f6839a0b088, created: 2, modified: 2, version: 1}
