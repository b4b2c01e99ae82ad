# Three etcd members, accessed through the v2 HTTP API. It needs etcd 3.4 or 3.5, and Python.
#
#   kvctl cluster up -f examples/programs/etcd.yaml -d
#   kvctl check run --nemesis kill,partition            linearizable
#
# With quorum=false, each member answers reads from its own state, and the same check finds a stale read.
cluster: etcd
base_port: 7931
nodes: 3
program:
  run: ./etcd.py {name} {port} {peer_port} {data} {peers}
  speaks: http
  start_within: 30s
  get: GET /v2/keys/{key}?quorum=true
  put: PUT /v2/keys/{key}
  delete: DELETE /v2/keys/{key}
  put_body: value={value}
  content_type: application/x-www-form-urlencoded
  value_path: $.node.value
