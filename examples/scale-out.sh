#!/bin/sh
# Runs scale-out.kv while a client reads and writes, from before the first move until the last node has stopped.
# The exit code is 0 if every step succeeded and none of the client's requests failed or had an unknown outcome.
#   KVCTL   the kvctl command, if it is not on the PATH
set -eu

here=$(dirname "$0")
client=$(mktemp)
kv() { if [ -x "${KVCTL:-}" ]; then exec "$KVCTL" "$@"; else exec ${KVCTL:-kvctl} "$@"; fi; }
kv bench --clients 4 --duration 1h --warmup 0 --keys 500 --prefix client: --timeout 30s -o json >"$client" &
bench=$!
trap 'kill $bench 2>/dev/null || true; rm -f "$client"' EXIT

(kv -f "$here/scale-out.kv" "$@")

kill $bench
wait $bench || true # On SIGTERM, bench prints its results and exits with code 143.
echo '== Client results'
cat "$client"
grep -q '"errors":0,"unknown":0,' "$client"
