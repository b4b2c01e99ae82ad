# Nine nodes, but only one group, on the first three of them. The other six are spare: scale-out.sh adds g2 on n4 to n6
# and g3 on n7 to n9, then removes g1 and its nodes. The controller stays on n4 to n6.
cluster: nine-nodes
shards: 32

nodes:
  n1: { port: 7301 }
  n2: { port: 7302 }
  n3: { port: 7303 }
  n4: { port: 7304 }
  n5: { port: 7305 }
  n6: { port: 7306 }
  n7: { port: 7307 }
  n8: { port: 7308 }
  n9: { port: 7309 }

controller: [n4, n5, n6]

groups:
  g1: [n1, n2, n3]
