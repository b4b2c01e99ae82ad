# Five nodes in one group, as in the Raft paper. Any two of them may fail. lecture.md uses this cluster.
cluster: class

nodes:
  n1: { port: 7301 }
  n2: { port: 7302 }
  n3: { port: 7303 }
  n4: { port: 7304 }
  n5: { port: 7305 }

controller: [n1, n2, n3, n4, n5]

groups:
  g1: [n1, n2, n3, n4, n5]
