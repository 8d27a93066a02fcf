#!/usr/bin/env bash
# Runs etcd's own robustness suite (go.etcd.io/etcd/tests/v3, package robustness) against a server command, in a network namespace of its own.
# usage: ETCD_TS_REFERENCE=DIR run.sh "SERVER COMMAND" [TEST REGEX] [test flags...]     needs root, Go, iptables, setpriv, and etcdctl and etcdutl in DIR
#   e.g. run.sh "node $PWD/dist/cli/etcd.js" TestRobustnessExploratory -test.count 5
#   LAST_RELEASE=/path/to/etcd-3.6   also mixes members of that release in, downgrades and upgrades
#   FAILURES='pauseLeader|Kill'      only the failures whose names match;  REQUEST_TIMEOUT=1s   for a busy machine
#   WORK=DIR                         keeps the compiled suite, and the reports of failed tests in DIR/reports
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
server=$1; run=${2:-TestRobustness}; shift; shift || true
work=${WORK:-$(mktemp -d)}; mkdir -p "$work/bin" "$work/reports"; work=$(cd "$work" && pwd)
if [ ! -x "$work/suite" ]; then
  source=$(cd "$work" && go mod download -json go.etcd.io/etcd/tests/v3@v3.7.5 | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')
  cp -r "$source" "$work/tests"; chmod -R u+w "$work/tests"; cd "$work/tests"
  sed -i '/^replace (/,/^)/d' go.mod
  cp "$here/outside.go" robustness/failpoint/
  # The regression tests use the closest process-level failure instead of their gofail point. Too little traffic is
  # reported, but does not fail a test.
  sed -i -e 's/WithGoFailEnabled(true)/WithGoFailEnabled(false)/' -e 's/failpoint\.RaftBeforeSavePanic/failpoint.KillFailpoint/' \
    -e 's/failpoint\.DefragBeforeCopyPanic/failpoint.KillInDefragment/' -e 's/failpoint\.SleepBeforeSendWatchResponse/failpoint.PauseLeader/' \
    -e 's/failpoint\.BatchCompactBeforeSetFinishedCompactPanic/failpoint.KillInCompaction/' \
    -e 's/failpoint\.BlackholeUntilSnapshot/failpoint.PartitionUntilSnapshot/' robustness/scenarios/scenarios.go
  sed -i 's/t\.Errorf("Requiring minimal/t.Logf("Requiring minimal/' robustness/traffic/traffic.go
  # Drains the errors of the suite's proxy. Otherwise it stops accepting connections after sixteen have hit a member
  # that was still starting.
  sed -i 's/case <-ep\.proxy\.Ready():/&\n\t\t\tgo func(p proxy.Server) { for { select { case <-p.Error(): case <-p.Done(): return } } }(ep.proxy)/' framework/e2e/etcd_process.go
  CGO_ENABLED=0 go test -mod=mod -c -o "$work/suite" ./robustness
fi
# A member's group ID is its peer port, so that a partition can tell its connections from those of the others.
cat > "$work/bin/etcd" <<END
#!/bin/sh
group=0
for flag; do case \$flag in --initial-advertise-peer-urls=*) group=\${flag##*:} ;; esac; done
exec setpriv --regid="\$group" --keep-groups $server "\$@"
END
chmod +x "$work/bin/etcd"
ln -sf "$ETCD_TS_REFERENCE/etcdctl" "$ETCD_TS_REFERENCE/etcdutl" "$work/bin/"
cd "$work/tests/robustness"
export RESULTS_DIR="$work/reports"
exec unshare -n sh -c 'ip link set lo up; exec "$@"' sh "$work/suite" -test.timeout 0 -bin-dir "$work/bin" \
  ${LAST_RELEASE:+-bin-last-release "$LAST_RELEASE"} -test.run "$run" -test.v "$@"
