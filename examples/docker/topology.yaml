cluster: demo
shards: 16
nodes:
  n1:
    host: n1
    port: 7101
  n2:
    host: n2
    port: 7102
  n3:
    host: n3
    port: 7103
controller:
- n1
- n2
- n3
groups:
  g1:
  - n1
  - n2
  - n3
  g2:
  - n1
  - n2
  - n3
node:
  heap: 256MiB
  snapshot:
    entries: 10000
    bytes: 16MiB
  heartbeat: 100ms
  election: 500ms
  faults: false
read: linearizable
ack: quorum
storage: xodus
redis: proxy
answer_within: 1500ms
replace_after: 10m
