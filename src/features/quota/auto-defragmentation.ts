/**
 * Defragments this member's database when the policy in `features/quota/rules` calls for it and the disk has enough
 * free space. Members stagger their runs.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { SEGMENT_BYTES } from "../../etcd/disk/wal/wal-options.ts";
import type { Member } from "../../etcd/member/member.ts";
import { NONE } from "../../etcd/raft/types.ts";
import type { Limits } from "./limits.ts";
import { checksumNeed } from "./rules/checksum-policy.ts";
import { defragmentationNeed, isFileNearQuota, staggerRank, threatensReserve } from "./rules/space-policy.ts";
import { spaceUsage } from "./space-usage.ts";

/** The assumed size of the new file relative to the data in use, because writes continue during the copy. */
const COPY_GROWTH = 1.2;

type DefragmentationHost = Pick<
  Member,
  | "clock"
  | "logger"
  | "config"
  | "metrics"
  | "memberId"
  | "leader"
  | "state"
  | "peers"
  | "defragmentation"
  | "isStopping"
>;

export class AutoDefragmentation {
  readonly #member: DefragmentationHost;
  readonly #limits: Limits;
  readonly #freeDiskBytes: () => Promise<number>;
  #lastRunMs: number;
  #dueSinceMs: number | undefined;
  /** The state after the last run. Defragmenting an unchanged database again would gain nothing. */
  #last: { readonly compactRevision: number; readonly sizeBytes: number } = { compactRevision: -1, sizeBytes: 0 };
  #hasFailed = false;
  #isRunning = false;
  /** The smallest size of the file since the last run, whether or not that run succeeded. */
  #smallestBytes = 0;

  constructor(member: DefragmentationHost, limits: Limits, freeDiskBytes: () => Promise<number>) {
    this.#limits = limits;
    this.#member = member;
    this.#freeDiskBytes = freeDiskBytes;
    this.#lastRunMs = member.clock.now();
  }

  /**
   * Returns true if the file is about to outgrow the reserve, the extra space above the quota that the quota guard
   * allows.
   */
  isUrgent(): boolean {
    const { backend, quota } = this.#member.state;
    const { sizeBytes } = backend;
    this.#smallestBytes = Math.min(this.#smallestBytes, sizeBytes);
    if (this.#limits.guard?.isRestricting !== true) return false;
    const limits = { quotaBytes: quota.bytesMax, reserveBytes: this.#limits.guard.reserveBytes };
    return threatensReserve({ sizeBytes, smallestBytes: this.#smallestBytes }, limits);
  }

  /**
   * Starts an urgent defragmentation immediately: without the usual delay or staggering, and even during a compaction.
   * The regular run after that compaction still takes place.
   */
  startIfUrgent(): void {
    const member = this.#member;
    if (this.#isRunning || !this.isUrgent() || member.state.backend.defragmentsInFlight > 0) return;
    this.#run("the file is about to pass the quota guard's reserve").catch((error: unknown) => {
      if (member.isStopping) return;
      member.metrics.maintenance.failures++;
      member.logger.warn("automatic maintenance failed", { error: reasonOf(error) });
    });
  }

  async runIfDue(): Promise<void> {
    const member = this.#member;
    const { store, alarms, cluster, backend } = member.state;
    if (this.#isRunning || store.compaction !== undefined || backend.defragmentsInFlight > 0) return;
    const isCompactedSinceLastRun = store.compactRevision > this.#last.compactRevision;
    const isUnchanged = !isCompactedSinceLastRun && backend.sizeBytes === this.#last.sizeBytes;
    const { hasChecksums } = backend;
    if (isUnchanged && hasChecksums) return;
    const usage = spaceUsage(member.state, this.#limits.guard);
    const isHealthy = this.#isHealthy();
    const isAlarmed = alarms.isRaised(AlarmType.NOSPACE);
    const nowMs = member.clock.now();
    const need = [
      isUnchanged ? undefined : defragmentationNeed(usage, { isAlarmed, isCompactedSinceLastRun, isHealthy }),
      checksumNeed(usage, { hasChecksums, isHealthy, hasFailed: this.#hasFailed }),
    ].find((each) => each !== undefined && nowMs - this.#lastRunMs >= each.pauseMs);
    if (need === undefined) {
      this.#dueSinceMs = undefined;
      return;
    }
    this.#dueSinceMs ??= nowMs;
    if (nowMs - this.#dueSinceMs < need.staggerMs * staggerRank(cluster.memberIds(), member)) return;
    try {
      this.#hasFailed = true;
      const { compactRevision } = store;
      await this.#run(need.reason);
      this.#last = { compactRevision, sizeBytes: member.state.backend.sizeBytes };
      this.#hasFailed = false;
    } finally {
      this.#lastRunMs = member.clock.now();
      this.#dueSinceMs = undefined;
    }
  }

  /**
   * Returns how long the defragmentation rests relative to its working time. It slows down for client traffic, unless
   * the space is needed urgently.
   */
  #restRatio(): number {
    const { clock, metrics, state } = this.#member;
    const isPressing =
      state.alarms.isRaised(AlarmType.NOSPACE) || isFileNearQuota(spaceUsage(state, this.#limits.guard));
    return isPressing ? 0 : metrics.pace.restRatio(clock.now());
  }

  #isHealthy(): boolean {
    const { leader, memberId, peers, state } = this.#member;
    const voters = state.cluster.votingMembers();
    return leader !== NONE && voters.every(({ id }) => id === memberId || peers.activeSinceMs(id) !== undefined);
  }

  async #run(reason: string): Promise<void> {
    this.#isRunning = true;
    try {
      await this.#defragment(reason);
    } finally {
      this.#isRunning = false;
      this.#smallestBytes = this.#member.state.backend.sizeBytes;
    }
  }

  async #defragment(reason: string): Promise<void> {
    const { clock, config, logger, metrics, defragmentation, state } = this.#member;
    const before = spaceUsage(state, this.#limits.guard);
    const neededBytes = Math.ceil(COPY_GROWTH * before.inUseBytes) + (config.walSegmentBytes ?? SEGMENT_BYTES);
    const freeBytes = await this.#freeDiskBytes();
    if (freeBytes < neededBytes)
      throw new Error(
        `a defragmentation needs ${humanBytes(neededBytes)} of free disk space, but there is ${humanBytes(freeBytes)}`,
      );
    const startMs = clock.now();
    await defragmentation.run({ restRatio: () => this.#restRatio() });
    metrics.maintenance.count("defragment");
    logger.info("defragmented automatically", {
      reason,
      "previous-db-size-bytes": before.sizeBytes,
      "current-db-size-bytes": this.#member.state.backend.sizeBytes,
      took: `${(clock.now() - startMs).toFixed(3)}ms`,
    });
  }
}
