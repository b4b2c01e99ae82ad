#!/bin/sh
# Measures kvctl for cli/docs/benchmarks.md on new three-node clusters, and prints one tab-separated row per measurement.
#
#   benchmark.sh ycsb [RECORDS]  kvctl's column of the YCSB table (about 3 minutes; needs a JDK and Maven)
#   benchmark.sh [comparison]    kvctl's column of the table of small values (about 5 minutes)
#   benchmark.sh large           puts of large values, with few and with many clients
#   benchmark.sh size KEYS...    starts, gets, puts and a backup on one node with this many values of 1 kB (needs GNU date)
#   benchmark.sh features        puts with a TTL in every shard, with a watcher, and while a million keys expire
#   benchmark.sh tls             puts and gets without and with TLS
#   benchmark.sh distance        bulk commands and large puts with a round trip of 60 ms (needs GNU date)
#   benchmark.sh transfer [KEYS] a migration and a replica copy under load, at that distance (needs GNU date)
#   benchmark.sh busy [JOB...]   the latency of small requests during each bulk job, on KEYS values of VALUE_BYTES
#                                (about 5 minutes; needs Linux, a JDK, gcc and redis-benchmark)
#
# KVCTL is the executable, WARMUP and DURATION are seconds per measurement, and BASE_PORT is the first of up to six ports.
set -eu
case ${1:-} in
  ycsb) WARMUP=${WARMUP:-10} DURATION=${DURATION:-5} ;;
  size) WARMUP=${WARMUP:-10} DURATION=${DURATION:-10} ;;
  large) WARMUP=${WARMUP:-4} DURATION=${DURATION:-6} ;;
  distance) WARMUP=${WARMUP:-1} DURATION=${DURATION:-2} ;;
  transfer) WARMUP=${WARMUP:-2} DURATION=${DURATION:-10} ;;
  busy) WARMUP=${WARMUP:-12} KEYS=${KEYS:-500000} VALUE_BYTES=${VALUE_BYTES:-1000} ;;
esac
KVCTL=${KVCTL:-kvctl} WARMUP=${WARMUP:-30} DURATION=${DURATION:-6} BASE_PORT=${BASE_PORT:-7101}
KVCTL_HOME=$(mktemp -d)
export KVCTL_HOME
# These variables would direct the load to another cluster, or change what is measured or printed.
unset KVCTL_CLUSTER KVCTL_ACK KVCTL_READ KVCTL_NO_HEADER KVCTL_OUTPUT KVCTL_TLS KVCTL_TOKEN
watcher=

stop_cluster() {
  "$KVCTL" -q cluster down --purge --yes >/dev/null 2>&1 || true
}
trap '[ -z "$watcher" ] || kill "$watcher" 2>/dev/null || true; stop_cluster; rm -rf "$KVCTL_HOME"' EXIT
trap 'exit 130' INT TERM

new_cluster() {
  stop_cluster
  "$KVCTL" -q cluster up --detach --base-port "$BASE_PORT" >/dev/null
}

# Prints the named column of tab-separated input that has a header.
column() {
  awk -F '\t' -v name="$1" 'NR == 1 { for (i = 1; i <= NF; i++) if ($i == name) c = i; next } { print $c }'
}

# Prints the resident memory of the largest node, in MB.
largest_node_mb() {
  "$KVCTL" status -o json | grep -o '"rss_bytes": *[0-9]*' | awk -F : '$2 > max { max = $2 } END { printf "%d", max / 1e6 }'
}

# Usage: measure NAME put|get CLIENTS KEYS [BENCH_OPTION...]
measure() {
  name=$1 operation=$2 clients=$3 keys=$4
  shift 4
  if [ "$operation" = put ]; then mix=0/100; else mix=100/0; fi
  result=$("$KVCTL" -q bench --mix "$mix" --clients "$clients" --keys "$keys" \
    --warmup "${WARMUP}s" --duration "${DURATION}s" -o tsv "$@")
  printf '%s\t%s\t%s\t%s' "$name" "$operation" "$clients" "$keys"
  for field in ops_per_s p50_us p99_us longest_gap_ms errors unknown; do
    printf '\t%s' "$(printf '%s\n' "$result" | column "$field" | tail -n 1)"
  done
  printf '\t%s\n' "$(largest_node_mb)"
}

# Usage: import_with_ttl PREFIX COUNT TTL_MS
import_with_ttl() {
  awk -v prefix="$1" -v count="$2" -v ttl="$3" \
    'BEGIN { print "key,value,ttl_ms"; for (i = 0; i < count; i++) printf "%s%d,%0100d,%d\n", prefix, i, 0, ttl }' |
    "$KVCTL" -q import - >/dev/null
}

# Downloads YCSB and runs its workloads. The executable is also a jar, which contains the client.
run_ycsb() {
  mvn -q -B dependency:copy -Dartifact=site.ycsb:core:0.17.0 -DoutputDirectory="$KVCTL_HOME/lib" >&2
  new_cluster
  java -Xmx512m -cp "$KVCTL_HOME/lib/*:$(command -v "$KVCTL")" "$(dirname "$0")/YcsbBenchmark.java" \
    "127.0.0.1:$BASE_PORT" "$1" "$WARMUP" "$DURATION"
}

# Usage: new_cluster_with SHARDS NODES NODES_OF_G2
new_cluster_with() {
  stop_cluster
  printf 'cluster: demo\nbase_port: %s\nshards: %s\nnodes: %s\ngroups: { g1: [n1, n2, n3], g2: [%s] }\n' \
    "$BASE_PORT" "$1" "$2" "$3" >"$KVCTL_HOME/topology.yaml"
  "$KVCTL" -q cluster up --detach -f "$KVCTL_HOME/topology.yaml" >/dev/null
}

# Usage: time_command NAME ARGUMENT...
time_command() {
  label=$1 start_ms=$(date +%s%3N)
  shift
  "$KVCTL" -q "$@" >/dev/null
  printf '%s\t%s ms\n' "$label" $(($(date +%s%3N) - start_ms))
}

# Usage: run_client_commands NAME CLIENT_LOCATION
run_client_commands() {
  time_command "$1 export" -e "client $2" -e "export --out $KVCTL_HOME/out.tsv key:"
  time_command "$1 import" -e "client $2" -e "import $KVCTL_HOME/keys.csv"
  for load in 100000:64 4000000:4; do
    options="--value-size ${load%:*} --clients ${load#*:} --warmup ${WARMUP}s --duration ${DURATION}s --timeout 5s"
    printf '%s puts of %s bytes\t%s/s\n' "$1" "${load%:*}" \
      "$("$KVCTL" -q -o tsv -e "client $2" -e "bench --mix 0/100 --keys 16 $options" | tail -n 2 | column ops_per_s)"
  done
}

# The node n4 has no replicas, so a client that is co-located with it is far from all of them.
run_distance() {
  awk 'BEGIN { print "key,value"; for (i = 0; i < 100000; i++) printf "key:%012d,%0100d\n", i, 0 }' >"$KVCTL_HOME/keys.csv"
  new_cluster
  "$KVCTL" -q import "$KVCTL_HOME/keys.csv"
  "$KVCTL" -q backup "$KVCTL_HOME/keys.backup" >/dev/null
  for replicas in near distant; do
    new_cluster_with 16 4 'n1, n2, n3'
    [ "$replicas" = near ] || "$KVCTL" -q delay all 30ms >/dev/null
    time_command "$replicas restore" restore "$KVCTL_HOME/keys.backup"
    time_command "$replicas backup" backup "$KVCTL_HOME/out.backup"
    run_client_commands "$replicas" anywhere
  done
  run_client_commands distant-client 'at n4'
}

# Usage: time_under_load NAME COMMAND WAIT_CONDITION. The command must finish within DURATION.
time_under_load() {
  "$KVCTL" -q bench --shards 0 --mix 0/100 --clients 8 --prefix load: --warmup 1s --duration "${DURATION}s" \
    -o tsv >"$KVCTL_HOME/load0" &
  "$KVCTL" -q bench --shards 1 --mix 0/100 --clients 8 --prefix load: --warmup 1s --duration "${DURATION}s" \
    -o tsv >"$KVCTL_HOME/load1" &
  sleep $((WARMUP + 1))
  time_command "$1" -e "$2" -e "wait $3 --timeout 150s"
  wait
  for shard in 0 1; do
    printf '%s, longest gap on shard %s\t%s ms\n' "$1" "$shard" "$(column longest_gap_ms <"$KVCTL_HOME/load$shard")"
  done
}

run_transfer() {
  new_cluster_with 2 6 'n4, n5, n6'
  "$KVCTL" -q bench --fill --keys "$1" --value-size 1000 --shards 0 --clients 64 >/dev/null
  "$KVCTL" -q delay all 30ms >/dev/null
  time_under_load "replica copy" 'replica add g1 n4' migrated
  "$KVCTL" -q -e 'replica remove g1 n4' -e 'wait migrated' >/dev/null
  time_under_load migration 'move 0 g2' migrated
}

# Usage: time_start NAME. The node counts as started once it has answered a get.
time_start() {
  time_command "$1" -e 'start n1' -e 'get bench:0000000001'
}

run_size() {
  stop_cluster
  "$KVCTL" -q cluster up --detach --nodes 1 --base-port "$BASE_PORT" >/dev/null
  "$KVCTL" -q bench --fill --keys "$1" --value-size 1000 --clients 1024 --timeout 30s >/dev/null
  "$KVCTL" -q stop n1 >/dev/null
  time_start "start after a clean stop"
  sleep $(($1 / 300000)) # The node reads its trees in the background.
  measure size get 64 "$1" --value-size 1000 --timeout 30s
  measure size put 64 "$1" --value-size 1000 --timeout 30s
  "$KVCTL" -q kill n1 >/dev/null
  time_start "start after a kill"
  time_command backup backup -
}

# Runs one job of the mode "busy". A job that has a throughput stores it in "rate".
run_job() {
  case $1 in
    idle) sleep "$DURATION" ;;
    busy-cpu) (for _ in 1 2 3; do timeout "$DURATION" sh -c 'while :; do :; done' & done; wait) ;;
    join) last_group=$((last_group + 1)); "$KVCTL" -q join "g$last_group" --wait ;;
    leave) "$KVCTL" -q leave "g$last_group" --wait ;;
    replace) LD_PRELOAD=$preload "$KVCTL" -q node replace n3 --yes ;;
    backup) "$KVCTL" -q backup "$KVCTL_HOME/out.backup" ;;
    verify) "$KVCTL" -q cluster verify ;;
    load) "$KVCTL" -q import "$KVCTL_HOME/load.tsv" ;;
    purge) "$KVCTL" -q delete --prefix load: --yes ;;
    appends)
      head -c 3000000 /dev/zero | "$KVCTL" -q put long -
      result=$(redis-benchmark -p "$BASE_PORT" -n 1000 -c 16 --csv APPEND long 0123456789)
      rate=$(printf '%s\n' "$result" | tail -n 1 | cut -d '"' -f 4)
      ;;
    reads)
      result=$("$KVCTL" -q bench --mix 100/0 --clients 64 --keys "$KEYS" --value-size "$VALUE_BYTES" \
        --warmup 2s --duration "${DURATION}s" -o tsv)
      rate=$(printf '%s\n' "$result" | column ops_per_s | tail -n 1)
      ;;
    cold-*) touch "$SLOW_FLAG"; run_job "${1#cold-}"; rm "$SLOW_FLAG" ;;
    *) echo "There is no job named $1." >&2; exit 2 ;;
  esac
}

# In a job named cold-JOB, each read of a table file takes 1 ms longer.
run_busy() {
  [ $# -gt 0 ] || set -- idle busy-cpu join leave replace backup verify load purge appends reads cold-reads cold-join
  export SLOW_FLAG="$KVCTL_HOME/slow" READ_US=1000
  last_group=2 preload=
  case $* in *cold-*)
    preload=$KVCTL_HOME/slow-reads.so
    gcc -O2 -shared -fPIC -o "$preload" "$(dirname "$0")/slow-reads.c" -ldl
  esac
  awk -v count=$((KEYS / 5)) -v bytes="$VALUE_BYTES" \
    'BEGIN { for (i = 0; i < count; i++) printf "load:%d\t%0" bytes "d\n", i, i }' >"$KVCTL_HOME/load.tsv"
  (export LD_PRELOAD="$preload"; new_cluster)
  "$KVCTL" -q bench --fill --keys "$KEYS" --value-size "$VALUE_BYTES" --clients 256 --timeout 30s >/dev/null
  mkfifo "$KVCTL_HOME/probe"
  java -XX:TieredStopAtLevel=1 "$(dirname "$0")/LatencyProbe.java" "$BASE_PORT" <"$KVCTL_HOME/probe" &
  {
    sleep "$WARMUP"
    for job in "$@"; do
      rate=
      echo
      run_job "$job" >/dev/null
      printf '%s\t%s\n' "$job" "$rate"
      sleep $((WARMUP / 3))
    done
  } >"$KVCTL_HOME/probe"
  wait $!
}

case ${1:-} in
  busy) shift; run_busy "$@"; exit ;;
  ycsb) run_ycsb "${2:-200000}"; exit ;;
  distance) run_distance; exit ;;
  transfer) run_transfer "${2:-30000}"; exit ;;
esac

printf 'name\toperation\tclients\tkeys\tops_per_s\tp50_us\tp99_us\tlongest_gap_ms\terrors\tunknown\tnode_mb\n'
case ${1:-comparison} in
  comparison)
    new_cluster
    for concurrency in 16 256 64 1; do
      measure shared put "$concurrency" 100000
    done
    measure shared get 256 100000
    measure separate put 64 100000 --connections 64
    ;;
  large)
    for load in 100000:16 1000000:8 1000000:64 4000000:16; do
      new_cluster
      measure "${load%:*}-bytes" put "${load#*:}" 2000 --value-size "${load%:*}" --timeout 10s
    done
    ;;
  size)
    shift
    for size in "$@"; do
      run_size "$size"
    done
    ;;
  features)
    new_cluster
    measure plain put 64 100000
    "$KVCTL" -q watch --prefix bench: >/dev/null &
    watcher=$!
    measure watched put 64 100000
    kill "$watcher" 2>/dev/null || echo "The watcher fell behind and exited, so the last row is not valid." >&2
    watcher=
    import_with_ttl lease: 1000 3600000
    measure ttl-shards put 64 100000
    # The warm-up lasts until the first of the imported keys expire.
    start_s=$(date +%s)
    import_with_ttl session: 1000000 90000
    WARMUP=$((start_s + 92 - $(date +%s)))
    [ "$WARMUP" -gt 0 ] || WARMUP=0
    measure expiring put 64 100000
    ;;
  tls)
    topology=$KVCTL_HOME/topology.yaml
    cat >"$topology" <<EOF
cluster: demo
nodes: { n1: { port: $BASE_PORT }, n2: { port: $((BASE_PORT + 1)) }, n3: { port: $((BASE_PORT + 2)) } }
groups: { g1: [n1, n2, n3], g2: [n1, n2, n3] }
EOF
    for transport in plain tls; do
      if [ "$transport" = tls ]; then
        "$KVCTL" -q cluster certs -f "$topology" >/dev/null
        printf 'tls: certs\ntokens: certs\n' >>"$topology"
      fi
      stop_cluster
      "$KVCTL" -q cluster up --detach -f "$topology" >/dev/null
      measure "$transport" put 64 100000
      measure "$transport" get 64 100000
    done
    ;;
  *)
    echo "usage: $0 [ycsb [RECORDS] | comparison | large | size KEYS... | features | tls | distance | transfer [KEYS] | busy [JOB...]]" >&2
    exit 2
    ;;
esac
