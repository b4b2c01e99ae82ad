# Redis with one replica, and a failover that loses acknowledged writes. It needs redis-server.
#
#   kvctl cluster up -f examples/programs/redis.yaml -d
#   kvctl check run --for 10s                                 linearizable
#   kvctl check run --for 24s --nemesis partition --every 6s  violated
cluster: redis
base_port: 7921
nodes: { n1: , n2: }
program:
  run: ./redis.sh {name} {port} {data} {peers}
  speaks: resp
