#!/bin/sh
# Fills a real file system: a small tmpfs. Writes are rejected while reads still work, and writes succeed again as soon
# as space is freed, without restarting a node. Requires a Linux system on which unprivileged users may mount file
# systems (unshare). The script cleans up after itself.
#   KVCTL   the kvctl command, if it is not on the PATH
#   PORT    the first of three ports (default 7101)
set -eu

if [ "${1:-}" != inside ]; then
    exec unshare --user --map-root-user --mount sh "$0" inside
fi

KVCTL_HOME=$(mktemp -d)
export KVCTL_HOME
mount -t tmpfs -o size=256m none "$KVCTL_HOME"
kv() { if [ -x "${KVCTL:-}" ]; then "$KVCTL" "$@"; else ${KVCTL:-kvctl} "$@"; fi; }
trap 'kv cluster down --purge --yes >/dev/null || true; umount "$KVCTL_HOME"; rmdir "$KVCTL_HOME"' EXIT

kv cluster up --nodes 3 --groups 1 --detach --wait 90s --base-port "${PORT:-7101}"
kv put a 1
kv bench --fill --keys 2000 --prefix load: --timeout 30s
before=$(kv cluster status --no-header | cut -f 2,4)

echo '== Filling the disk'
# Fill the disk in two steps, because real disks fill gradually. Losing 200 MiB between two free-space checks would stop
# a node in the middle of a write.
free_kib=$(df -k "$KVCTL_HOME" | awk 'NR == 2 { print $4 }')
dd if=/dev/zero of="$KVCTL_HOME/filler" bs=1024 count=$((free_kib - 48 * 1024)) 2>/dev/null
until [ "$(kv status --no-header 2>/dev/null | cut -f 2 | sort -u)" = full ]; do sleep 0.2; done
sleep 5 # Wait until all previously applied entries have been flushed.
dd if=/dev/zero of="$KVCTL_HOME/filler2" bs=64k 2>/dev/null || true
df "$KVCTL_HOME"
code=6
while test "$code" = 6; do # Exit code 6: the request timed out with an unknown outcome.
    code=0
    kv put a 2 --timeout 2s || code=$?
done
test "$code" = 5 # Exit code 5: the write was rejected.
kv get a && echo
kv scan load: --count
kv status

echo '== The disk has free space again'
rm "$KVCTL_HOME/filler" "$KVCTL_HOME/filler2"
kv put a 3 --timeout 30s
kv get a && echo
kv wait healthy --timeout 60s
test "$before" = "$(kv cluster status --no-header | cut -f 2,4)"
