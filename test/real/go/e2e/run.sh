#!/usr/bin/env bash
# Runs etcd's own end-to-end suite (go.etcd.io/etcd/tests/v3, package e2e) against a server command, and counts the results.
# usage: ETCD_TS_REFERENCE=DIR run.sh "SERVER COMMAND" [TEST REGEX]     needs root, Go, and etcdctl and etcdutl in DIR
#   e.g. run.sh "node $PWD/dist/cli/etcd.js" 'TestCtlV3Snapshot|TestV3Curl'
#   ETCDCTL, ETCDUTL                 commands to use instead of the real tools
#   LAST_RELEASE=/path/to/etcd-3.6   for the tests of mixed versions, upgrades and downgrades
#   JOBS=4                           tests at a time (2)
#   WORK=DIR                         keeps the compiled suite, and the output of each test in DIR/logs
set -euo pipefail
server=$1; run=${2:-.}
work=${WORK:-$(mktemp -d)}; mkdir -p "$work/bin" "$work/logs"; work=$(cd "$work" && pwd)

module() { (cd "$work" && go mod download -json "$1@v3.7.1") | sed -n 's/.*"Dir": "\(.*\)".*/\1/p'; }
if [ ! -x "$work/suite" ]; then
  cp -r "$(module go.etcd.io/etcd/tests/v3)" "$work/tests"; chmod -R u+w "$work/tests"
  install -m 644 "$(module go.etcd.io/etcd/v3)/etcd.conf.yml.sample" "$work/"
  (cd "$work/tests" && sed -i '/^replace (/,/^)/d' go.mod && CGO_ENABLED=0 go test -mod=mod -c -o "$work/suite" ./e2e)
fi
wrap() { printf '#!/bin/sh\nexec %s "$@"\n' "$2" > "$work/bin/$1"; chmod +x "$work/bin/$1"; }
wrap etcd "$server"; wrap etcdctl "${ETCDCTL:-$ETCD_TS_REFERENCE/etcdctl}"; wrap etcdutl "${ETCDUTL:-$ETCD_TS_REFERENCE/etcdutl}"

# Each test has its own process, since it skips itself if it finds goroutines of an earlier one; its own directory beside the fixtures, for
# default.etcd and sockets; and its own network, since the ports are fixed. Whatever it leaves running ends with its namespace of processes.
one() {
  local directory log="$work/logs/$1"
  directory=$(mktemp -d "$work/tests/XXXX")
  (cd "$directory" && unshare --net --pid --fork --kill-child --mount-proc sh -c '
    ip link set lo up && ip link add here type veth peer name there && ip address add 192.0.2.1/24 dev here &&
      ip link set here up && ip link set there up && ip route add default via 192.0.2.2 && "$@"' sh \
    "$work/suite" -test.timeout 30m -test.v -test.run "^$1\$" -bin-dir "$work/bin" ${LAST_RELEASE:+-bin-last-release "$LAST_RELEASE"}) > "$log" 2>&1
  rm -rf "$directory"
  echo "--- $(result < "$log"): $1"
}

# Not the exit status: some tests pass and end with 1, because a server is still stopping. Go lets one pass whose parts have all skipped themselves.
result() {
  awk '/^ *--- (PASS|FAIL|SKIP): / {
      if (top == "") top = $2
      if (last == "PASS:" && index($3, name "/") != 1) ran = 1
      last = $2; name = $3
    }
    END { print (top == "" || top == "FAIL:" ? "FAIL" : ran || last == "PASS:" ? "PASS" : "SKIP") }'
}
export -f one result; export work
(cd "$work/tests/e2e" && "$work/suite" -test.list "$run" -bin-dir "$work/bin") | grep '^Test' |
  xargs -r -n 1 -P "${JOBS:-2}" bash -c 'one "$0"' | tee "$work/results"

count() { grep -c "^--- $1" "$work/results" || true; }
echo "$(count SKIP) skipped themselves; the output of each test is in $work/logs"
echo "$(count PASS) passed, $(count FAIL) failed"
[ "$(count FAIL)" = 0 ]
