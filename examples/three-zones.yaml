# Six nodes on one machine, in three zones. Every group gets one replica in each zone, so the cluster survives the loss
# of any one zone. To see that, run `kill zone:a`, `status` and `start zone:a`.
cluster: three-zones
shards: 24
groups: 4

nodes:
  a1: { port: 7401, zone: a }
  a2: { port: 7402, zone: a }
  b1: { port: 7403, zone: b }
  b2: { port: 7404, zone: b }
  c1: { port: 7405, zone: c }
  c2: { port: 7406, zone: c }

# When a node has been silent for this long, its replicas move to the other node of its zone.
replace_after: 10m

node:
  faults: true
