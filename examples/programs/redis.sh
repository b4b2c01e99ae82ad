#!/bin/sh
# One of two Redis servers, with simple failover. redis.yaml starts it:
#
#   redis.sh NAME PORT DATA OTHER=HOST:PORT
#
# A server starts as a replica of the other one, and promotes itself to master if the other one does not respond for
# about a second or refuses three connections. If both have the same role, the one that has seen more failovers becomes
# or remains the master.
#
# A partitioned master keeps acknowledging writes. Those writes are lost when it becomes a replica.
name=$1 port=$2 data=$3 other=${4%%=*} other_port=${4##*:}

for tool in redis-server redis-cli timeout; do
  command -v $tool >/dev/null || { echo "error: $tool is not installed" >&2; exit 1; }
done
first=$(printf '%s\n' "$name" "$other" | sort | head -n 1)

query() { # PORT COMMAND...
  timeout 0.25 redis-cli -h 127.0.0.1 -p "$@" 2>/dev/null | head -n 1
}

promote() {
  echo "fail-over: $name becomes the master, because $1"
  query "$port" REPLICAOF NO ONE >/dev/null
  query "$port" APPEND fail-overs + >/dev/null
}

step_down() {
  echo "fail-over: $name becomes a replica of $other"
  query "$port" REPLICAOF 127.0.0.1 "$other_port" >/dev/null
}

# Prints whether this server "wins" or "loses" the master role, or nothing if either server does not respond.
compare_failovers() {
  own=$(query "$port" STRLEN fail-overs) others=$(query "$other_port" STRLEN fail-overs)
  case $own,$others in
    ,* | *, | *[!0-9,]*) ;;
    "$own,$own") if [ "$name" = "$first" ]; then echo wins; else echo loses; fi ;;
    *) if [ "$own" -gt "$others" ]; then echo wins; else echo loses; fi ;;
  esac
}

watch_other() {
  misses=0
  while sleep 0.1; do
    other_role=$(query "$other_port" ROLE)
    if [ -n "$other_role" ]; then misses=0; else misses=$((misses + 1)); fi
    case $(query "$port" ROLE),$other_role in
      slave,) [ $misses -ge 3 ] && promote "$other does not respond" ;;
      slave,slave) [ "$(compare_failovers)" = wins ] && promote "$other is a replica, too" ;;
      master,master) [ "$(compare_failovers)" = loses ] && step_down ;;
    esac
  done
}

watch_other &
exec redis-server --bind 127.0.0.1 --port "$port" --dir "$data" --save 1 1 \
  --replicaof 127.0.0.1 "$other_port" --repl-diskless-sync-delay 0
