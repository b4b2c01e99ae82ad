# Two groups on separate nodes, placed on a consistent-hash ring. sharding.md uses this cluster.
cluster: sharding

# Few enough shards and virtual nodes to tell them apart on a projector.
shards: 32
placement: ring
vnodes: 10

nodes:
  n1: { port: 7311 }
  n2: { port: 7312 }
  n3: { port: 7313 }
  n4: { port: 7314 }
  n5: { port: 7315 }
  n6: { port: 7316 }

# The controller and each group can lose their majority while the others keep theirs.
controller: [n1, n4, n5]

groups:
  g1: [n1, n2, n3]
  g2: [n4, n5, n6]
