// Assigns every test file to exactly one tier: real (test/real/), long, cluster or drill (the lists
// below), or quick (the rest).
import { readdirSync } from "node:fs";
import { root } from "./repository.mjs";

/** Path prefixes of the long tier: files that take more than about five seconds. */
export const LONG = [
  "src/cli/etcdutl/bad-disk.test.ts",
  "src/client/concurrency/queue-lease.test.ts",
  "src/client/connection/connections.test.ts",
  "src/client/connection/token-keeper.test.ts",
  "src/client/lease/lease-keeper.test.ts",
  "src/client/restarts.test.ts",
  "src/etcd/state/kv/kv-model.test.ts",
  "src/start/rules/start-table.test.ts",
  "src/etcd/state/watch/watch-hub-twin.test.ts",
  "src/wire/tracing/tracing.test.ts",
  "src/wire/server/abuse.test.ts",
  "src/etcd/disk/bolt/backend-crash.test.ts",
  "src/etcd/disk/bolt/backend-damage.test.ts",
  "src/etcd/disk/bolt/backend-full-disk.test.ts",
  "src/etcd/disk/bolt/backend-lives.test.ts",
  "test/features/audit/audit-log.test.ts",
  "test/etcd/api/client-pings.test.ts",
  "test/etcd/api/large-list.test.ts",
  "test/recovery/ended-backup.test.ts",
  "test/recovery/lineage.test.ts",
  "test/recovery/listing.test.ts",
  "test/recovery/merging.test.ts",
  "test/recovery/salvage.test.ts",
  "test/recovery/verify-evidence.test.ts",
  "test/cli/check-datascale.test.ts",
  "test/cli/etcdctl-requests.test.ts",
  "test/cli/etcdctl-snapshot-faults.test.ts",
  "test/cli/kubernetes-restore.test.ts",
  "test/cli/old-data.test.ts",
  "test/cli/snapshot-target.test.ts",
  "test/cli/etcdctl.test.ts",
  "test/cli/failed-connections.test.ts",
  "test/cli/failed-starts.test.ts",
  "test/cli/default-restore.test.ts",
  "test/cli/foreign-wal.test.ts",
  "test/cli/one-step-restore.test.ts",
  "test/cli/own-archive-restore.test.ts",
  "test/cli/member-activity.test.ts",
  "test/cli/operator-commands.test.ts",
  "test/cli/printed-credentials.test.ts",
  "test/cli/quotas.test.ts",
  "test/cli/saved-credentials.test.ts",
  "test/client/client-survival.test.ts",
  "test/client/lagging-endpoint.test.ts",
  "test/client/refusing-endpoint.test.ts",
  "test/client/shedding-member.test.ts",
  "test/start/auto-cluster.test.ts",
  "test/etcd/member/corruption-checks.test.ts",
  "test/start/discovery",
  "test/etcd/member/downgrade-end.test.ts",
  "test/start/early-ports.test.ts",
  "test/start/file-advice.test.ts",
  "test/start/moved-only-member.test.ts",
  "test/start/own-cluster.test.ts",
  "test/etcd/member/promotion.test.ts",
  "test/start/second-day.test.ts",
  "test/start/silent-dns.test.ts",
  "test/apps/console/commands.test.ts",
  "test/apps/console/follower.test.ts",
  "test/apps/console/writes.test.ts",
  "test/etcd/api/gateway-lists.test.ts",
  "test/apps/inspect/backed-source.test.ts",
  "test/apps/inspect/backup-evidence.test.ts",
  "test/apps/inspect/commands.test.ts",
  "test/apps/inspect/encrypted.test.ts",
  "test/apps/inspect/history-since.test.ts",
  "test/apps/inspect/limits.test.ts",
  "test/apps/inspect/selection-commands.test.ts",
  "test/apps/inspect/top-clients.test.ts",
  "test/etcd/memory/",
  "test/cli/process/descriptor-limit.test.ts",
  "test/cli/process/service.test.ts",
  "test/cli/process/signals.test.ts",
  "test/project/bundled-sdks.test.ts",
  "test/apps/proxy/grpc-proxy-",
  "test/apps/proxy/leasing-proxy.test.ts",
  "test/apps/proxy/leasing-silent-member.test.ts",
  "test/apps/proxy/proxy-memory.test.ts",
  "test/etcd/raft/safety.test.ts",
  "test/security/empty-authorities.test.ts",
  "test/security/ended-grants.test.ts",
  "test/security/peer-repair.test.ts",
  "test/security/planted-secrets.test.ts",
  "test/security/standby-users.test.ts",
  "test/sim/auth.test.ts",
  "test/sim/catch-up-reports.test.ts",
  "test/sim/cluster",
  "test/sim/corruption.test.ts",
  "test/sim/damaged-copies.test.ts",
  "test/sim/damaged-member.test.ts",
  "test/sim/disaster.test.ts",
  "test/sim/disk-",
  "test/sim/sick-leader.test.ts",
  "test/sim/dying-disk.test.ts",
  "test/sim/follow/",
  "test/sim/lasting-harm.test.ts",
  "test/sim/lineage-",
  "test/sim/liveness/",
  "test/sim/long-lists.test.ts",
  "test/sim/lying-disk.test.ts",
  "test/sim/memory-limit.test.ts",
  "test/sim/no-features.test.ts",
  "test/sim/planted-bugs.test.ts",
  "test/sim/repair/copies.test.ts",
  "test/sim/repair/damage.test.ts",
  "test/sim/repair/degraded-proof.test.ts",
  "test/sim/repair/false-quorum.test.ts",
  "test/sim/repair/fault-pairs.test.ts",
  "test/sim/repair/interrupted-actions.test.ts",
  "test/sim/repair/long-log.test.ts",
  "test/sim/repair/maintenance.test.ts",
  "test/sim/repair/membership.test.ts",
  "test/sim/repair/moved-members.test.ts",
  "test/sim/repair/own-cluster.test.ts",
  "test/sim/repair/pinned-space.test.ts",
  "test/sim/repair/restored-start.test.ts",
  "test/sim/repair/rewound-member.test.ts",
  "test/sim/repair/runaway-restart.test.ts",
  "test/sim/repair/runaway.test.ts",
  "test/sim/repair/second-day.test.ts",
  "test/sim/repair/state-proof.test.ts",
  "test/sim/repair/vote-evidence.test.ts",
  "test/sim/saved-index.test.ts",
  "test/sim/shipping-",
  "test/sim/single-member.test.ts",
  "test/sim/snapshot-",
  "test/start/self-repair.test.ts",
  "test/sim/wal-catch-up.test.ts",
  "test/sim/write-overload.test.ts",
  "test/features/clients/certificates.test.ts",
  "test/features/integrity/damaged-disk.test.ts",
  "test/start/damaged-files.test.ts",
  "test/etcd/disk/full-disk.test.ts",
  "test/etcd/disk/removed-data-dir.test.ts",
  "test/etcd/disk/restart-long-log.test.ts",
];

/** Path prefixes of the tests under a real kubelet. Only `npm run test:cluster` runs them; CI does not. */
export const CLUSTER = ["test/cluster/chart", "test/cluster/kubeadm", "test/cluster/node/"];

/** Slow tests with real programs. `npm run test:file` or a command of their own runs them; CI does not. */
export const DRILLS = [
  "test/applications/patroni.test.ts",
  "test/real/kubernetes/quota-drill.test.ts",
  "test/real/kubernetes/stalled-disk-drill.test.ts",
  "test/real/kubernetes/undelete-drill.test.ts",
  "test/real/liveness/liveness-drill.test.ts",
  "test/upgrade/upgrade.test.ts",
];

/** Slow drills of the real tier that run only with ETCD_TS_NIGHTLY=1. CI has the same faults in the simulator. */
const NIGHTLY = [
  "test/real/fault-pairs.test.ts",
  "test/real/kubernetes/damaged-disk.test.ts",
  "test/real/kubernetes/follow.test.ts",
  "test/real/kubernetes/runaway.test.ts",
  "test/real/kubernetes/self-repair.test.ts",
];

/** The tests of a built release. Only `npm run test:release` runs them. */
const RELEASE = "test/release/";

/** Files that run after the others, one at a time. */
export const ALONE = [
  // This test measures how long elections take.
  "test/real/cluster-chaos.test",
  // This test remounts a file system, which stays shut down while another test's mount namespace holds it.
  "test/real/crash.test",
];

/**
 * Path prefixes of the files that only compute, on a simulated clock or none. They run at the lowest priority, so
 * nothing in them may have a deadline in real time.
 */
export const BACKGROUND = [
  "src/etcd/raft/",
  "src/etcd/state/",
  "src/start/rules/",
  "src/etcd/disk/bolt/backend-",
  "test/etcd/raft/",
  "test/sim/",
];

export function tierOf(file) {
  if (DRILLS.includes(file) || file.startsWith(RELEASE)) return "drill";
  if (NIGHTLY.includes(file) && process.env.ETCD_TS_NIGHTLY !== "1") return "drill";
  if (file.startsWith("test/real/")) return "real";
  if (CLUSTER.some((prefix) => file.startsWith(prefix))) return "cluster";
  return LONG.some((prefix) => file.startsWith(prefix)) ? "long" : "quick";
}

/** All test sources, relative to the repository. */
export function testFiles() {
  return ["bench", "scripts", "src", "test"]
    .flatMap((folder) => readdirSync(`${root}/${folder}`, { recursive: true }).map((name) => `${folder}/${name}`))
    .filter((file) => file.endsWith(".test.ts"))
    .sort((a, b) => (a < b ? -1 : 1));
}
