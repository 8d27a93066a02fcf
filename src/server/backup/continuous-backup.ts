/**
 * Continuous backup of one member (docs/internals/backup-format.md): decides when this member ships.
 *
 * Members coordinate through the archive alone, because the leader may be a stock etcd. One ships and the others stand
 * by. A standby takes over when the archive stops advancing, after a delay that grows with its rank, and a shipper
 * steps back when it finds a newer segment than its own. Two shippers at once only write redundant objects.
 */
import { isStepBack, newWriterId } from "../../backup/archive/object-names.ts";
import type { ArchiveWriter } from "../../backup/writer/archive-writer.ts";
import type { Timer } from "../../io/clock.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { Pauses } from "../../io/pauses.ts";
import type { Member } from "../member.ts";
import type { Job } from "../upkeep/job.ts";
import { type BackupParts, FailureLog } from "./backup-parts.ts";
import { BACKUP_TUNING, type BackupTuning } from "./backup-tuning.ts";
import { BaseKeeper } from "./base-keeper.ts";
import { HistoryTracker } from "./history-tracker.ts";
import { LineageKeeper } from "./lineage-keeper.ts";
import { LocalLog } from "./local-log.ts";
import { RunningTime } from "./running-time.ts";
import { SegmentShipper } from "./segment-shipper.ts";

/** In intervals. */
const SHIPPER_POLL = 5;
const TAKEOVER = 3;
const TAKEOVER_PER_RANK = 2;
const SLOW_STEP = 15;

export interface BackupSetup {
  readonly writer: ArchiveWriter;
  readonly tuning?: Partial<BackupTuning>;
}

export class ContinuousBackup implements Job {
  isShipping = false;
  readonly #parts: BackupParts;
  readonly #tracker: HistoryTracker;
  readonly #bases: BaseKeeper;
  readonly #segments: SegmentShipper;
  readonly #lineage: LineageKeeper;
  readonly #runningTime: RunningTime;
  #timer: Timer | undefined;
  #step: { readonly startMs: number; readonly ended: Promise<void> } | undefined;
  /** The newest restorable time, and when it was first seen, by the monotonic clock. */
  #restorable: { readonly timeMs: number; readonly seenMs: number } | undefined;
  #polledMs = Number.NEGATIVE_INFINITY;
  /** When the archive was last seen to advance. */
  #advancedMs = 0;
  /** Since when a standby has had work for a reachable archive that does not advance. */
  #waitingSinceMs: number | undefined;

  constructor(member: Member, fileSystem: FileSystem, setup: BackupSetup) {
    // The cache size follows the container's memory limit.
    const queueBytes = Math.min(BACKUP_TUNING.queueBytes, member.config.backendCacheBytes / 4);
    const tuning = { ...BACKUP_TUNING, queueBytes, ...setup.tuning };
    this.#parts = {
      member,
      tuning,
      log: new LocalLog(member, fileSystem, tuning),
      writer: setup.writer,
      writerId: newWriterId(member.memberId, member.random),
      failures: new FailureLog(member),
    };
    this.#tracker = new HistoryTracker(this.#parts);
    this.#lineage = new LineageKeeper(this.#parts, this.#tracker, fileSystem);
    this.#runningTime = new RunningTime(this.#parts);
    this.#bases = new BaseKeeper(this.#parts, this.#runningTime, () => {
      this.#lineage.checkSoon();
      this.#tick();
    });
    this.#segments = new SegmentShipper(this.#parts, {
      tracker: this.#tracker,
      bases: this.#bases,
      lineage: this.#lineage,
      runningTime: this.#runningTime,
    });
  }

  /**
   * The newest restorable time that this member has seen in the archive, in Unix milliseconds; 0 before any. A time in
   * the future would hide a stale backup, so the time at which it was first seen stands in for it.
   */
  get restorableMs(): number {
    this.#noteRestorable();
    if (this.#restorable === undefined) return 0;
    const { clock } = this.#parts.member;
    const { timeMs, seenMs } = this.#restorable;
    const seenAtMs = Math.floor(clock.wallNow() - (clock.now() - seenMs));
    return isStepBack({ previousMs: timeMs, timeMs: seenAtMs }) ? seenAtMs : timeMs;
  }

  #noteRestorable(): void {
    const { tip } = this.#tracker;
    if (tip?.isRestorable === true && tip.timeMs !== this.#restorable?.timeMs)
      this.#restorable = { timeMs: tip.timeMs, seenMs: this.#parts.member.clock.now() };
  }

  /** The history that holds this member's log, and the heads of the archive that it does not continue. */
  get lineage(): { readonly history: string | undefined; readonly rivals: readonly string[] } {
    return { history: this.#tracker.tip?.history, rivals: this.#lineage.rivals };
  }

  get url(): string {
    return this.#parts.member.config.backupUrl;
  }

  get clockJumpsTotal(): number {
    return this.#parts.log.wallClock.jumpsTotal;
  }

  get failuresTotal(): number {
    return this.#parts.failures.total;
  }

  start(): void {
    const { member, tuning } = this.#parts;
    this.#timer = member.clock.setRepeating(tuning.intervalMs, () => this.#tick());
    void member.ready.then(() => this.#tick());
  }

  /** Ships the last entries, unless the store takes too long. */
  async stop(): Promise<void> {
    const { member, tuning, writer } = this.#parts;
    this.#timer?.cancel();
    const pauses = new Pauses(member.clock);
    const isInTime = await Promise.race([this.#flush().then(() => true), pauses.wait(tuning.stopMs)]);
    pauses.end();
    if (isInTime !== true) member.logger.warn("stopping without waiting for the backup store any longer");
    this.#bases.cancel("the member stops");
    await writer.close();
  }

  /** A standby ships too: the shipper may have stopped just before it. */
  async #flush(): Promise<void> {
    const { log, failures } = this.#parts;
    const tracker = this.#tracker;
    const isBehind = (): boolean => tracker.tip !== undefined && tracker.tip.index < log.lastIndex;
    if (tracker.tip?.isRestorable === true) this.#bases.cancel("the member stops");
    await this.#step?.ended;
    if (isBehind())
      await failures.attempt("ship the log", async () => {
        await this.#poll();
        if (!isBehind() || !(this.isShipping || (await tracker.compare(tracker.tip!)) === "same")) return;
        await this.#bases.refresh(tracker.tip!, !this.isShipping);
        await this.#segments.shipEntries();
      });
    await this.#bases.idle;
  }

  #tick(): void {
    const { member, log, failures } = this.#parts;
    log.wallClock.read();
    if (!member.isPublished || member.isStopping) return;
    this.#bases.protectQuota();
    if (this.#step === undefined) this.#step = { startMs: member.clock.now(), ended: this.#runStep() };
    else if (this.#hasPassed(SLOW_STEP, this.#step.startMs)) failures.report("ship the log", "the store is too slow");
  }

  async #runStep(): Promise<void> {
    const succeeded = await this.#parts.failures.attempt("ship the log", async () => {
      await this.#lineage.origin();
      if (this.isShipping && this.#hasPassed(SHIPPER_POLL, this.#polledMs)) await this.#poll();
      if (!this.isShipping) await this.#standBy();
      await this.#lineage.maintain();
      if (this.isShipping) await this.#ship();
    });
    if (!succeeded) this.#polledMs = Number.NEGATIVE_INFINITY;
    this.#noteRestorable();
    this.#step = undefined;
  }

  async #poll(): Promise<void> {
    const { clock } = this.#parts.member;
    const waitingSinceMs = this.#waitingSinceMs;
    // An outage restarts the delay, or all members would take over at once when it ends.
    this.#waitingSinceMs = undefined;
    if (await this.#tracker.poll()) {
      this.#advancedMs = clock.now();
      this.#setShipping(false);
    } else this.#waitingSinceMs = waitingSinceMs;
    this.#polledMs = clock.now();
  }

  async #standBy(): Promise<void> {
    if (!this.#hasWork() && this.#tracker.tip?.isRestorable === true) return;
    await this.#poll();
    if (!this.#hasWork()) return;
    this.#waitingSinceMs ??= this.#parts.member.clock.now();
    if (!this.#isTurn(false)) return;
    const { tip } = this.#tracker;
    const comparison = tip === undefined ? undefined : await this.#tracker.compare(tip);
    if (comparison === "different") return this.#tracker.abandon();
    if (comparison !== "same" || !(await this.#hasNextEntry())) {
      if ((tip !== undefined || this.#tracker.hasUndecided) && !this.#isTurn(true)) return;
      await this.#segments.startAnew();
    }
    await this.#bases.refresh(this.#tracker.tip!, true);
    this.#setShipping(true);
  }

  #hasWork(): boolean {
    const { member, log, tuning } = this.#parts;
    const { tip } = this.#tracker;
    return (
      tip === undefined || tip.index < log.lastIndex || member.clock.now() - this.#advancedMs >= tuning.heartbeatMs
    );
  }

  async #hasNextEntry(): Promise<boolean> {
    const { log } = this.#parts;
    const { index } = this.#tracker.tip!;
    return index >= log.lastIndex || (await log.read(index + 1, 1)).length > 0;
  }

  /** A member that would leave a gap waits until all others have had their turn. */
  #isTurn(leavesGap: boolean): boolean {
    const { memberId, state } = this.#parts.member;
    const { tip } = this.#tracker;
    const members = state.cluster.members();
    const wasShipping = tip?.writer.startsWith(`${memberId.toString(16)}.`) === true;
    if (members.length === 1 || (wasShipping && !leavesGap)) return true;
    const rank = members.filter(({ id }) => id < memberId).length + (leavesGap ? members.length : 0);
    return this.#hasPassed(
      (tip === undefined && !leavesGap ? 0 : TAKEOVER) + TAKEOVER_PER_RANK * rank,
      this.#waitingSinceMs!,
    );
  }

  async #ship(): Promise<void> {
    const { member, log } = this.#parts;
    const tip = this.#tracker.tip!;
    await this.#bases.refresh(tip, false);
    await this.#runningTime.follow(tip);
    // Before the log, so that retention can make room in a full store.
    this.#bases.maintain(tip);
    if (tip.index < log.lastIndex) this.#setShipping(await this.#segments.shipEntries());
    else if (this.#hasWork() || this.#segments.isClockOff || tip.isRestorable !== this.#bases.leadsTo(tip, tip.index))
      await this.#segments.heartbeat();
    if (this.#tracker.tip !== tip) this.#advancedMs = member.clock.now();
  }

  #setShipping(isShipping: boolean): void {
    if (isShipping === this.isShipping) return;
    this.isShipping = isShipping;
    this.#waitingSinceMs = undefined;
    const message = isShipping ? "this member now ships the backup" : "this member no longer ships the backup";
    this.#parts.member.logger.info(message, { history: this.#tracker.tip?.history });
  }

  #hasPassed(intervals: number, sinceMs: number): boolean {
    const { member, tuning } = this.#parts;
    return member.clock.now() - sinceMs >= intervals * tuning.intervalMs;
  }
}
