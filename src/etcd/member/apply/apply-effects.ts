/**
 * The side effects of applying entries, outside the replicated state: notifying watchers, updating Raft's
 * configuration, releasing linearizable reads, starting compactions, and recording requests in metrics and logs.
 */

import type { Sequence } from "../../../base/collections/sequence.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { ConfChange } from "../../../base/proto/generated/raft.ts";
import { type Version, versionsEqual } from "../../../base/text/semver.ts";
import { crc32c } from "../../disk/crc32c.ts";
import type { ConfState } from "../../raft/types.ts";
import type { ApplyResult } from "../../state/apply/applier.ts";
import { type RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import { summarize } from "../../state/corruption/state-summary.ts";
import type { MembershipChange } from "../../state/membership/cluster.ts";
import type { CompactionJob } from "../../state/mvcc/compaction.ts";
import type { WatchEvent } from "../../state/mvcc/watch-event.ts";
import type { MemberHost } from "../member-host.ts";
import { AuthChanges } from "../metrics/auth-changes.ts";
import { REQUEST_TYPE_NAMES } from "../metrics/request-types.ts";
import type { FastElection } from "../raft/fast-election.ts";
import type { MemberLog } from "../raft/member-log.ts";
import type { PendingSlot } from "../raft/pending-requests.ts";
import type { RaftDriver } from "../raft/raft-driver.ts";
import type { SnapshotKeeper } from "../snapshot/snapshot-keeper.ts";
import type { VersionKeeper } from "../upkeep/version-keeper.ts";
import type { ApplyEffects } from "./apply-loop.ts";
import { followMembership, type MembershipHost } from "./membership-effects.ts";
import { type AlarmHost, raiseNoSpace } from "./no-space-alarm.ts";

export type EffectsHost = AlarmHost &
  MembershipHost &
  Pick<
    MemberHost,
    | "appliedIndex"
    | "compactions"
    | "fail"
    | "hub"
    | "isLeader"
    | "leaseClock"
    | "metrics"
    | "node"
    | "onApplied"
    | "onAuthChange"
    | "reads"
    | "slowRequests"
  >;

/**
 * The number of leases that a new leader's lessor processes in one turn, as a multiple of `keysPerStep` (the keys in
 * one step of a large write). A lease costs a tenth as much as a key.
 */
const LEASES_PER_KEY = 10;

export class MemberEffects implements ApplyEffects {
  readonly #member: EffectsHost;
  readonly #driver: RaftDriver;
  readonly #fastElection: FastElection;
  readonly #log: MemberLog;
  readonly #snapshots: SnapshotKeeper;
  readonly #versions: VersionKeeper;
  readonly #authChanges: AuthChanges;
  /**
   * The auth store's count of changes that may have revoked a permission, as of the last notification of the listeners.
   */
  #authWithdrawals: number;
  /** The cluster version when it was last checked for a change. */
  #clusterVersion: Version | undefined;

  constructor(
    member: EffectsHost,
    parts: {
      driver: RaftDriver;
      fastElection: FastElection;
      log: MemberLog;
      snapshots: SnapshotKeeper;
      versions: VersionKeeper;
    },
  ) {
    this.#member = member;
    this.#driver = parts.driver;
    this.#fastElection = parts.fastElection;
    this.#log = parts.log;
    this.#snapshots = parts.snapshots;
    this.#versions = parts.versions;
    this.#authChanges = new AuthChanges(member.logger, member.state.auth);
    this.#authWithdrawals = member.state.auth.permissionReductions;
    this.#clusterVersion = member.state.cluster.version;
  }

  prepare(events: Sequence<WatchEvent>): void {
    this.#member.hub.prepare(events);
  }

  notify(events: Sequence<WatchEvent>, revision: number): void {
    // An entry that was applied just before this one may have revoked a watcher's permission.
    this.#notifyAuthChange();
    this.#member.hub.notify(events, revision);
  }

  applyConfChange(change: ConfChange, index: number): ConfState | undefined {
    // If Raft has accepted a snapshot, its configuration already includes every change up to the snapshot's index.
    return index > this.#driver.node.pendingSnapshotIndex ? this.#driver.applyConfChange(change) : undefined;
  }

  membershipChanged(change: MembershipChange): void {
    // Fsync the change's commit index now, rather than with the next entry. If the survivor of a two-member cluster
    // were killed before that, it would request the removed member's vote forever. (etcd commits its database at once
    // instead.) A WAL sync error surfaces on the next append.
    this.#log.sync().catch(() => undefined);
    followMembership(this.#member, change);
  }

  compactionAccepted(job: CompactionJob): void {
    const { compactions, hub, logger, state } = this.#member;
    hub.announceProgress();
    compactions.run(job, state.backend).catch((error: unknown) => {
      if (state !== this.#member.state)
        logger.warn("Failed compaction", { revision: job.revision, error: reasonOf(error) });
      // The failure is fatal: later compactions wait for this one, so the database would grow without limit. A fatal
      // write error of the backend has already been reported.
      else if (state.backend.fatalError === undefined) this.#member.fail(error);
    });
  }

  firstCommitInTerm(term: number): void {
    const { clock, isLeader, node, reads } = this.#member;
    // DIVERGES: etcd also promotes its lessor on the first entry of an earlier leader's term, and then renews leases
    // whose revocation is later in the log.
    if (isLeader && term === node.basicStatus().hardState.term) this.promoteLessor();
    reads.firstCommitInTerm();
    clock.nextTurn(() => this.#versions.monitor());
  }

  promoteLessor(): void {
    const { clock, config, state } = this.#member;
    const { lessor } = state;
    const nowMs = this.#member.leaseClock.at(clock.now());
    lessor.promote(this.#fastElection.leaseExtensionMs, nowMs, config.keysPerStep * LEASES_PER_KEY);
    const order = (): void => {
      if (!lessor.orderSome()) clock.nextTurn(order);
    };
    order();
  }

  raiseNoSpace(then: () => void): void {
    raiseNoSpace(this.#member, then);
  }

  failed(error: Error): void {
    this.#member.fail(error);
  }

  snapshotForced(): void {
    this.#snapshots.force();
  }

  advanced(index: number): void {
    const { clock, onApplied, reads, state } = this.#member;
    reads.applied(index);
    this.#notifyAuthChange();
    const { version } = state.cluster;
    if (version !== this.#clusterVersion) {
      const before = this.#clusterVersion;
      // After a snapshot is installed, `version` is a new object even if its value is unchanged.
      if (version !== undefined && (before === undefined || !versionsEqual(version, before)))
        this.#versions.logClusterVersion(before, version);
      this.#clusterVersion = version;
      clock.nextTurn(() => this.#versions.updateStorageVersion());
    }
    for (const listener of onApplied) listener(index);
  }

  #notifyAuthChange(): void {
    // Notify only when a permission may have been revoked. Each notification rechecks every running watch, and users
    // and roles may be created by the thousand.
    const { permissionReductions: withdrawals } = this.#member.state.auth;
    if (withdrawals === this.#authWithdrawals) return;
    this.#authWithdrawals = withdrawals;
    for (const listener of this.#member.onAuthChange) listener();
  }

  applied(request: RaftRequestReader, payload: Uint8Array, tookMs: number, result: ApplyResult): void {
    const { metrics, slowRequests } = this.#member;
    const { error } = result;
    const success = error === undefined || error.kind === "Compacted";
    metrics.applySeconds.observe(request.field, success, tookMs / 1000);
    if (tookMs > slowRequests.limits.applyMs) slowRequests.applied(payload, tookMs, result.response, error);
    if (!success) slowRequests.failed(payload, tookMs, error);
    else if (request.field >= RequestField.AuthEnable) {
      const { appliedIndex, state } = this.#member;
      this.#authChanges.applied(request, payload, state.auth);
      // The applied index does not include this entry yet.
      if (request.field === RequestField.ClusterMemberAttrSet)
        state.samples.add(appliedIndex + 1, summarize(state, crc32c));
    }
  }

  responding(
    slot: PendingSlot,
    request: RaftRequestReader,
    payload: Uint8Array,
    nowMs: number,
    result: ApplyResult,
  ): void {
    const { metrics, slowRequests } = this.#member;
    const { field, start, end } = request;
    const tookMs = nowMs - slot.startMs;
    const type = REQUEST_TYPE_NAMES.get(field) ?? "Unknown";
    // Count the request as a success even if applying rejected it: a client's mistake is not a failure of the member.
    metrics.requestSeconds.observe(type, true, tookMs / 1000);
    if (tookMs <= slowRequests.limits.unaryMs) return;
    const { remoteAddress } = slot.request;
    if (remoteAddress === undefined) return;
    const outcome = { response: result.response, tookMs, remoteAddress };
    slowRequests.unary(`/etcdserverpb.KV/${type}`, payload.subarray(start, end), outcome);
  }
}
