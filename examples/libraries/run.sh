#!/bin/sh
# Tests the basic use of popular Redis-based libraries against Redis, kvctl with 16 shards, and kvctl with one shard.
# Halfway through, kvctl's leader is killed while the clients stay connected to another node. The exit code is 0 if
# every result matches the table in cli/docs/redis.md.
#
#   run.sh [python] [node] [php] [ruby] [java]
#
# It needs Debian with java, mvn, npm, ruby and micromamba, and installs everything else into a temporary directory.
#   KVCTL   the kvctl command, if it is not on the PATH
#   WORK    a directory to use instead, which is kept for the next run
#   PORT    the first of four free ports (default 7301)
set -eu

here=$(cd "$(dirname "$0")" && pwd)
results_table=$here/../../cli/docs/redis.md
kvctl=${KVCTL:-kvctl} port=${PORT:-7301} languages=${*:-python node php ruby java}
for tool in "$kvctl" apt-get java mvn npm ruby micromamba; do
  command -v "$tool" >/dev/null || { echo "error: $tool is not installed" >&2; exit 2; }
done
work=${WORK:-$(mktemp -d)}
mkdir -p "$work"
work=$(cd "$work" && pwd) redis=
export KVCTL_HOME="$work/home"
unset KVCTL_CLUSTER KVCTL_TLS KVCTL_TOKEN # Use only the cluster that this script starts.

cleanup() {
  [ -z "$redis" ] || kill "$redis"
  "$kvctl" cluster down libraries >/dev/null 2>&1 || true
  rm -rf "$KVCTL_HOME"
  [ -n "${WORK:-}" ] || rm -rf "$work"
}
trap cleanup EXIT
trap 'exit 130' INT TERM

fail() {
  tail "$work/log" >&2
  echo "error: $1" >&2
  exit 2
}

install() {
  micromamba create -q -y -p "$work/conda" -c conda-forge redis-server=8.8.0 python=3.12 redis-py=7.4.0 cachelib=0.13.0 \
    dogpile.cache=1.3.3 django=6.0.3 django-redis=6.0.0 limits=5.8.0
  npm install --prefix "$work/node" --no-audit --no-fund --ignore-scripts redis@6.4.0 ioredis@6.2.0 keyv@5.6.0 \
    @keyv/redis@5.1.6 cache-manager@7.2.9 express@5.3.0 express-session@1.19.0 connect-redis@9.0.0 redlock@4.2.0 \
    rate-limiter-flexible@11.7.1 rate-limit-redis@6.0.1 express-rate-limit@8.7.6
  mvn -B -q -f "$here/spring.xml" dependency:copy-dependencies -DoutputDirectory="$work/java"
  mkdir -p "$work/debs" "$work/debian"
  cd "$work/debs"
  apt-get -s install --no-install-recommends php-cli php-redis php-symfony-cache php-symfony-lock \
    php-symfony-rate-limiter ruby-activesupport ruby-redis ruby-rack-attack >plan
  awk '/^Inst/ { print $2 }' plan | xargs -r apt-get -q download # Only packages that are not installed.
  find . -name '*.deb' -exec dpkg -x {} "$work/debian" \;
  touch "$work/installed"
}

# Prints the path of a file from a Debian package, either unpacked in $work or installed on the system.
debian() { # DIRECTORY NAME
  find "$work/debian$1" "$1" -name "$2" 2>/dev/null | head -n 1
}

# Runs the test program for one language. The program runs the first half of each case, then the command in BETWEEN,
# then the second half, and prints one line per case.
cases() { # LANGUAGE PORT
  case $1 in
  python) timeout 300 "$work/conda/bin/python" "$here/cases.py" "$2" ;;
  node) NODE_PATH="$work/node/node_modules" timeout 300 node "$here/cases.cjs" "$2" ;;
  php) LD_LIBRARY_PATH="$work/debian/usr/lib/$(uname -m)-linux-gnu" timeout 300 "$(debian /usr/bin 'php[0-9]*')" -n \
    -d extension="$(debian /usr/lib/php igbinary.so)" -d extension="$(debian /usr/lib/php redis.so)" \
    -d include_path="$work/debian/usr/share/php:/usr/share/php" "$here/cases.php" "$2" ;;
  ruby) GEM_PATH="$work/debian/usr/share/rubygems-integration/all:" timeout 300 ruby "$here/cases.rb" "$2" ;;
  java) timeout 300 java -XX:TieredStopAtLevel=1 -cp "$work/java/*" "$here/Cases.java" "$2" ;;
  *) false ;;
  esac >"$work/lines" 2>>"$work/log" </dev/null || fail "the cases in $1 did not complete"
  LC_ALL=C tr -cd '[:print:]\n' <"$work/lines" # Error messages may contain binary data.
}

on_redis() {
  "$work/conda/bin/redis-server" --bind 127.0.0.1 --port $((port + 3)) --save '' --dir "$work" >>"$work/log" &
  redis=$!
  sleep 1
  kill -0 "$redis" 2>/dev/null || { redis=; fail "Redis can't use port $((port + 3)); set PORT"; }
  export BETWEEN='sleep 3' # Lets the keys with a TTL of one second expire.
  for language in $languages; do cases "$language" $((port + 3)); done
}

on_kvctl() { # SHARDS
  cat >"$work/topology.yaml" <<END
cluster: libraries
shards: $1
redis_split_mset: true
nodes:
  n1: { port: $port }
  n2: { port: $((port + 1)) }
  n3: { port: $((port + 2)) }
groups:
  g1: [n1, n2, n3]
END
  "$kvctl" cluster up -f "$work/topology.yaml" --detach >>"$work/log" 2>&1 || fail 'the cluster did not start'
  export BETWEEN="'$kvctl' transfer g1 n2 >&2 && '$kvctl' kill n2 >&2 && sleep 3"
  for language in $languages; do
    cases "$language" "$port"
    "$kvctl" start n2 >>"$work/log" 2>&1 || fail 'n2 did not start again'
  done
  "$kvctl" cluster down libraries >>"$work/log" 2>&1
  rm -rf "$KVCTL_HOME"
}

[ -e "$work/installed" ] || (install) >&2
: >"$work/log"
on_redis >"$work/redis.txt"
on_kvctl 16 >"$work/16.txt"
on_kvctl 1 >"$work/1.txt"

status=0
while IFS= read -r expected; do
  name=${expected%%: *}
  actual=$(grep "^$name: " "$work/1.txt" || true)
  case $expected in
  *'error: '*) result='fails on Redis' ;;
  *) if grep -qxF "$expected" "$work/16.txt" && [ "$actual" = "$expected" ]; then
    result=works
  elif [ "$actual" = "$expected" ]; then
    result='needs one shard' actual=$(grep "^$name: " "$work/16.txt" || true)
  elif [ "${actual#"$name: error: "}" != "$actual" ]; then
    result=refused # The case failed before its first result.
  else
    result=unsafe
  fi ;;
  esac
  printf '%-40s %s\n' "$name" "$result"
  [ "$result" = works ] || printf '    Redis:%s\n    kvctl:%s\n' "${expected#"$name":}" "${actual#"$name":}" | cut -c 1-200
  grep -F "| $name |" "$results_table" | grep -qF "| $result |" || { echo '    This differs from the table in cli/docs/redis.md.'; status=1; }
done <"$work/redis.txt"
exit $status
