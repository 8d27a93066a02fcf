/** The checks after fault injection has stopped: all members run again, their states are equal, and no caller hangs. */
import { EtcdError } from "../../src/base/errors/etcd-error.ts";
import { AlarmType, DowngradeAction } from "../../src/base/proto/generated/rpc.ts";
import { versionText } from "../../src/base/text/semver.ts";
import type { Member } from "../../src/etcd/member/member.ts";
import { MemberRemovedError } from "../../src/etcd/member/peer/peer-error.ts";
import { SERVER_MINOR_VERSION } from "../../src/etcd/state/version/server-version.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { ignore } from "./harm-tools.ts";
import { storedValue } from "./kv-client.ts";
import type { LeaseClient } from "./lease-client.ts";
import { isLinearizable } from "./linearizability.ts";
import type { LockClients } from "./lock-client.ts";
import type { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
import { put } from "./serving-cluster.ts";
import { Violation } from "./violation.ts";
import type { WatchClient } from "./watch-client.ts";

const SETTLE_MS = 60_000;
/** The leader checks versions every four seconds. */
const VERSIONS_MS = 30_000;
/** Each leader change extends a lease by up to its TTL, and revocations are rate-limited. */
const LEASES_MS = 23_000;

/**
 * Whether the member was removed and restarted before it learned of any peer, so that it cannot find out. The operator
 * wipes it (docs/guide/runbook.md).
 */
function isRemovedUnaware({ running }: SimulatedNode, leader: SimulatedNode): boolean {
  if (running === undefined || running.member.state.cluster.members().length > 0) return false;
  return leader.running!.member.state.cluster.isRemoved(running.member.memberId);
}

/** After the faults, a leader must be elected and all members must reach the same applied index. */
export async function settle(cluster: SimulatedCluster, nemesis: Nemesis): Promise<void> {
  const settled = (): boolean => {
    for (const node of cluster.nodes) {
      // A removed member exits, and one that was never added finds no peer that knows it.
      if (node.end instanceof MemberRemovedError) cluster.forget(node);
      else if (node.end !== undefined) nemesis.calm();
    }
    const { leader } = cluster;
    if (leader === undefined) {
      // A majority may need a member whose addition became known only now.
      nemesis.startAwaited();
      return false;
    }
    const { members, applied } = {
      members: leader.running!.member.state.cluster.members(),
      applied: leader.running!.member.appliedIndex,
    };
    if (leader.running!.member.committedIndex !== applied || applied < cluster.raft.committedIndex) return false;
    // The leader has just removed itself, and the others have yet to elect a new one.
    if (!members.some(({ id }) => id === leader.running!.member.memberId)) return false;
    const known = new Set(cluster.nodes.flatMap(({ peerUrls }) => peerUrls));
    // A listed member has no node if its disk was lost, or the response to its MemberAdd was.
    const missing = members.find(({ peerURLs }) => !known.has(peerURLs[0]!));
    if (missing !== undefined) {
      leader.running!.cluster.removeMember(missing.id).catch(ignore);
      return false;
    }
    for (const node of cluster.nodes) {
      const listed = members.find(({ peerURLs }) => peerURLs.includes(node.peerUrls[0]!));
      // A replacement cannot start while the member that it replaces is still listed.
      if (listed === undefined || (node.lives === 0 && listed.clientURLs.length > 0)) cluster.forget(node);
      else if (isRemovedUnaware(node, leader)) cluster.forget(node);
      // The MemberAdd took effect, but its response was lost in a crash. The operator sees the member in the list, and
      // starts it.
      else if (node.lives === 0) cluster.start(node);
    }
    // A change that waited for a leader may still be in flight.
    const isDone = ({ appliedIndex, raft }: Member): boolean => appliedIndex === applied && raft.pending.size === 0;
    // An error from a slow disk may also be in flight, and can still stop its member.
    return cluster.nodes.every((node) => node.alive && !node.disk.isFailing && isDone(node.running!.member));
  };
  if (!(await cluster.runUntil(settled, SETTLE_MS))) {
    const state = cluster.nodes.map(
      ({ name, alive, running, end }) =>
        `${name}: ${alive ? "alive" : "dead"} ${end?.message ?? ""} applied ${running?.member.appliedIndex}, leader ${running?.member.leader.toString(16)}`,
    );
    throw new Violation(
      `no progress in ${SETTLE_MS} ms after the faults ended (${cluster.raft.committedIndex} was committed): ${state.join("; ")}`,
    );
  }
}

/** Once no downgrade is requested, the cluster version and all storage versions must return to the running version. */
export async function checkVersions(cluster: SimulatedCluster): Promise<void> {
  const wanted = versionText(SERVER_MINOR_VERSION);
  const versions = (): string[] =>
    cluster.nodes.map(({ name, running }) => {
      const { cluster, storage } = running!.member.state.versions();
      return `${name}: cluster ${cluster}, storage ${storage}`;
    });
  const isBack = (): boolean => {
    const cancel = cluster.leader?.running?.maintenance;
    if (cluster.leader?.running?.member.state.cluster.downgradeInfo.enabled === true)
      cancel?.downgrade(DowngradeAction.CANCEL, "").catch(() => undefined);
    return versions().every((text) => text.endsWith(`: cluster ${wanted}, storage ${wanted}`));
  };
  if (!(await cluster.runUntil(isBack, VERSIONS_MS)))
    throw new Violation(`versions ${VERSIONS_MS} ms after the last downgrade: ${versions().join("; ")}`);
  // Waits until the version changes are applied on all members.
  const settled = (): boolean =>
    cluster.nodes.every(({ running }) => running!.member.appliedIndex === cluster.raft.committedIndex);
  if (!(await cluster.runUntil(settled, 10_000))) throw new Violation("members do not come to the same applied index");
}

/** All members must have the same KV hash, and their keys must match the revision log. */
export async function checkEqual(cluster: SimulatedCluster): Promise<void> {
  const { findings, revisions, shared } = cluster;
  const leader = cluster.leader!;
  const { revision } = leader.running!.member.state.store;
  findings.check(
    revision >= shared.acknowledgedRevision,
    () => `revision ${revision} at the end; ${shared.acknowledgedRevision} was acknowledged`,
  );
  findings.check(revision === revisions.newest, () => `revision ${revision} at the end; ${revisions.newest} was made`);
  const corrupt = leader.running!.member.state.alarms.get(AlarmType.CORRUPT);
  findings.check(
    corrupt.length === 0,
    () => `an alarm of corruption for ${corrupt.map((each) => each.memberID.toString(16)).join()}`,
  );
  await checkHashes(cluster);
  findings.raise();
}

async function checkHashes(cluster: SimulatedCluster): Promise<void> {
  for (let attempt = 0; attempt < 10; attempt++) {
    const revision = Math.min(...cluster.nodes.map(({ running }) => running!.member.state.store.revision));
    const work = Promise.all(cluster.nodes.map(({ running }) => running!.maintenance.hashKv(revision)));
    const hashes = await cluster.await(work, 60_000, "a hash").catch((error: unknown) => {
      if (error instanceof EtcdError && error.kind === "Compacted") return [];
      throw error;
    });
    if (new Set(hashes.map((each) => each.compactRevision)).size === 1) {
      const texts = hashes.map(({ hash }, i) => `${cluster.nodes[i]!.name}: ${hash}`);
      const isSame = new Set(hashes.map(({ hash }) => hash)).size === 1;
      cluster.findings.check(isSame, () => `hashes at revision ${revision}: ${texts.join("; ")}`);
      return;
    }
    // A compaction happened in between, which lease expiry and quota handling can cause. If it compacted the newest
    // revision, some members still have that revision's earlier hash, so create a new revision.
    await put(cluster, cluster.leader!, "one more", "revision").catch((error: unknown) => {
      // The quota may have just been reached; `room-keeper.ts` handles that.
      if (!(error instanceof EtcdError && error.kind === "NoSpace")) throw error;
    });
    await cluster.run(500);
  }
  throw new Violation("members do not come to the same compaction");
}

export async function checkWatches(cluster: SimulatedCluster, watches: readonly WatchClient[]): Promise<void> {
  const caughtUp = (): boolean => watches.every((watch) => watch.nextRevision > cluster.revisions.newest);
  const where = (): string => watches.map(({ nextRevision }) => nextRevision).join();
  // On the busiest machine an event takes 14 ms, and thousands may be left, also for other watchers that are served
  // first. So the check only requires that the watchers keep making progress.
  for (let before = where(); !(await cluster.runUntil(caughtUp, 60_000)); before = where())
    if (where() === before) throw new Violation(`watches stand at ${before}, the store at ${cluster.revisions.newest}`);
}

export async function checkLeases(cluster: SimulatedCluster, leases: readonly LeaseClient[]): Promise<void> {
  const held = (): string[] => leases.flatMap((lease) => lease.held);
  if (!(await cluster.runUntil(() => held().length === 0, LEASES_MS)))
    throw new Violation(`leases of ${held().join()} have not ended`);
}

/** Checks that the calls to each key are linearizable. `past` is the revision at which the clients started. */
export function checkHistory({ shared, revisions }: SimulatedCluster, past: number): void {
  shared.endAll();
  for (const [key, calls] of shared.calls)
    if (!isLinearizable(calls, storedValue(revisions.valueAt(key, past))))
      throw new Violation(`the calls to ${key} have no linear order`);
}

export async function checkLocks(cluster: SimulatedCluster, locks: LockClients): Promise<void> {
  if (!(await cluster.runUntil(() => locks.waiting === 0, LEASES_MS)))
    throw new Violation("a lock or an election is waited for though nobody holds it");
}
