/**
 * One member's continuous backup (docs/internals/backup-format.md). One member at a time, the shipper, uploads Raft
 * entries to the archive as segments. The others stand by to take over. `features/backup/rules/shipping-step.ts`
 * decides what to do next, and this file performs the I/O.
 *
 * `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments.
 */

import type { Timer } from "../../base/io/clock.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { Pauses } from "../../base/io/pauses.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Entry } from "../../etcd/raft/types.ts";
import { isStepBack, memberOfWriter, newWriterId } from "../../recovery/backup/archive/object-names.ts";
import type { ArchiveWriter } from "../../recovery/backup/writer/archive-writer.ts";
import { type BackupHost, type BackupParts, FailureLog } from "./backup-parts.ts";
import { type BackupTuning, tuningOf } from "./backup-tuning.ts";
import { BaseKeeper } from "./base-keeper.ts";
import { HistoryTracker, type Tip } from "./history-tracker.ts";
import { LineageKeeper } from "./lineage-keeper.ts";
import { LocalLog } from "./local-log.ts";
import { MergeKeeper } from "./merge-keeper.ts";
import { Backlog } from "./rules/backlog.ts";
import {
  isPollDue,
  nextShippingState,
  roundMs,
  SHIPPING_START,
  type ShippingEvent,
  type ShippingState,
  type ShippingView,
  shippingStep,
  undisturbedMs,
} from "./rules/shipping-step.ts";
import { RunningTime } from "./running-time.ts";
import { SegmentShipper } from "./segment-shipper.ts";

/** A gap of this many `intervalMs` between two rounds of the backup loop counts as a stall of this member. */
const STALL = 3;
/** A round that takes this many `intervalMs` is reported as a failure. */
const SLOW_STEP = 15;

export interface BackupSetup {
  readonly writer: ArchiveWriter;
  readonly tuning?: Partial<BackupTuning>;
}

export class ContinuousBackup implements Feature {
  readonly #parts: BackupParts;
  readonly #tracker: HistoryTracker;
  readonly #bases: BaseKeeper;
  readonly #segments: SegmentShipper;
  readonly #merges: MergeKeeper;
  readonly #recipients: RecipientCheck;
  readonly #lineage: LineageKeeper;
  readonly #runningTime: RunningTime;
  #timer: Timer | undefined;
  #step: { readonly startMs: number; readonly ended: Promise<void> } | undefined;
  /** The newest restorable time in the archive, and the monotonic time at which this member first saw it. */
  #restorable: { readonly timeMs: number; readonly seenMs: number } | undefined;
  readonly #backlog: Backlog = new Backlog();
  #state: ShippingState = SHIPPING_START;
  #roundStartMs = 0;

  constructor(member: BackupHost, fileSystem: FileSystem, setup: BackupSetup) {
    const tuning = tuningOf(member.config, setup.tuning);
    this.#parts = {
      member,
      tuning,
      log: new LocalLog(member, fileSystem, tuning),
      writer: setup.writer,
      writerId: newWriterId(member.memberId, member.random),
      failures: new FailureLog(member),
    };
    this.#tracker = new HistoryTracker(this.#parts);
    this.#recipients = new RecipientCheck(this.#parts);
    this.#lineage = new LineageKeeper(this.#parts, this.#tracker, fileSystem);
    this.#runningTime = new RunningTime(this.#parts);
    this.#bases = new BaseKeeper(this.#parts, this.#runningTime, () => {
      this.#lineage.checkSoon();
      this.#tick();
    });
    this.#merges = new MergeKeeper(this.#parts, this.#bases);
    this.#segments = new SegmentShipper(this.#parts, {
      tracker: this.#tracker,
      bases: this.#bases,
      lineage: this.#lineage,
      runningTime: this.#runningTime,
    });
  }

  /**
   * The newest restorable time that this member has seen in the archive, in Unix milliseconds, or 0 if it has seen
   * none. A time in the future would hide a stale backup, so it is replaced by the time at which it was first seen.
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

  /**
   * The ID of the backup history that holds this member's Raft log, and the IDs of its rivals: other backup histories
   * that nothing supersedes and that this one does not continue.
   */
  get lineage(): { readonly history: string | undefined; readonly rivals: readonly string[] } {
    return { history: this.#tracker.tip?.history, rivals: this.#lineage.rivals };
  }

  get isShipping(): boolean {
    return this.#state.role === "shipping";
  }

  get lacksRecipient(): boolean {
    return this.#recipients.isLacking;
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

  /** How long this member has been failing to upload segments, or a base that is due. */
  get failingMs(): number {
    const { failures } = this.#parts;
    return Math.max(failures.failingMs("ship the log"), this.isShipping ? failures.failingMs("upload a base") : 0);
  }

  start(): void {
    const { member, tuning } = this.#parts;
    this.#timer = member.clock.setRepeating(roundMs(tuning), () => this.#tick());
    member.onLeaderChange.add(() => this.#record({ kind: "disturbed" }));
    void member.ready.then(() => this.#tick());
  }

  /** Uploads the last entries and closes the archive. Gives up if the backup store is too slow. */
  onEntries(entries: readonly Entry[]): void {
    this.#parts.log.onEntries(entries);
  }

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

  /**
   * Uploads the remaining entries. A member that is not the shipper does so too, because the shipper may have just
   * stopped.
   */
  async #flush(): Promise<void> {
    const { log, failures } = this.#parts;
    const tracker = this.#tracker;
    const isBehind = (): boolean => tracker.tip !== undefined && tracker.tip.index < log.lastIndex;
    if (tracker.tip?.isRestorable === true) this.#bases.cancel("the member stops");
    await this.#step?.ended;
    if (isBehind() && !this.#holdsStaleCopy)
      await failures.attempt("ship the log", async () => {
        await this.#poll();
        if (!isBehind() || !(this.isShipping || (await tracker.compare(tracker.knownTip)) === "same")) return;
        await this.#bases.refresh(tracker.knownTip, !this.isShipping);
        await this.#segments.shipEntries();
      });
    await this.#bases.idle;
  }

  #tick(): void {
    const { member, log, failures } = this.#parts;
    log.wallClock.read();
    if (!member.isPublished || member.isStopping) return;
    if (this.#step === undefined) this.#step = { startMs: member.clock.now(), ended: this.#runStep() };
    else if (this.#hasPassed(SLOW_STEP, this.#step.startMs)) failures.report("ship the log", "the store is too slow");
  }

  async #runStep(): Promise<void> {
    const { member, failures } = this.#parts;
    if (this.#hasPassed(STALL, this.#roundStartMs)) this.#record({ kind: "disturbed" });
    this.#roundStartMs = member.clock.now();
    const succeeded = await failures.attempt("ship the log", async () => {
      await this.#lineage.origin();
      if (isPollDue(this.#state, this.#view())) await this.#poll();
      if (this.#holdsStaleCopy) return;
      await this.#recipients.check(this.#tracker.tip);
      const step = shippingStep(this.#state, this.#view());
      if (step.kind === "takeOver") await this.#takeOver(step.mayLeaveGap);
      await this.#lineage.maintain(this.#state.role === "following");
      if (this.isShipping) await this.#ship(this.#tracker.knownTip);
    });
    if (!succeeded) this.#record({ kind: "failed" });
    this.#noteRestorable();
    this.#step = undefined;
  }

  /**
   * True if this member runs with --follow, has lost contact with its source cluster, and has archived all its
   * revisions. Further uploads would carry the current time, and so claim that the source is still unchanged, and
   * retention would eventually remove the last good backup history.
   */
  get #holdsStaleCopy(): boolean {
    const { features, state } = this.#parts.member;
    const { tip } = this.#tracker;
    return features.source?.isCurrent === false && tip?.isRestorable === true && tip.revision >= state.store.revision;
  }

  #view(): ShippingView {
    const { member, log, tuning } = this.#parts;
    const { tip } = this.#tracker;
    const nowMs = member.clock.now();
    const writerId = tip === undefined ? 0n : memberOfWriter(tip.writer);
    return {
      nowMs,
      times: tuning,
      memberId: member.memberId,
      memberIds: member.state.cluster.members().map(({ id }) => id),
      tip: tip && { writerId, connectedSinceMs: member.peers.activeSinceMs(writerId), isRestorable: tip.isRestorable },
      backlogMs: this.#backlog.ageMs({ shippedIndex: tip?.index ?? 0, lastIndex: log.lastIndex }, nowMs),
      isUrgent: tip !== undefined && this.#isUrgent(tip),
    };
  }

  #isUrgent(tip: Tip): boolean {
    const { log } = this.#parts;
    if (tip.index < log.lastIndex && log.isQueueFilling) return true;
    return (
      this.#segments.isClockOff || tip.isRestorable !== this.#bases.leadsTo(tip, Math.max(tip.index, log.lastIndex))
    );
  }

  #record(event: ShippingEvent): void {
    const wasShipping = this.isShipping;
    this.#state = nextShippingState(this.#state, event, this.#view());
    if (this.isShipping === wasShipping) return;
    const message = wasShipping ? "this member no longer ships the backup" : "this member now ships the backup";
    this.#parts.member.logger.info(message, { history: this.#tracker.tip?.history });
  }

  async #poll(): Promise<void> {
    const hasOtherAdvanced = await this.#tracker.poll(undisturbedMs(this.#state, this.#parts.member.clock.now()));
    this.#record({ kind: "polled", hasOtherAdvanced });
  }

  async #takeOver(mayLeaveGap: boolean): Promise<void> {
    const { tip, hasUndecided } = this.#tracker;
    const comparison = tip && (await this.#tracker.compare(tip));
    if (comparison === "different") return this.#tracker.abandon();
    if (tip === undefined || comparison !== "same" || !(await this.#hasEntryAfter(tip))) {
      if ((tip !== undefined || hasUndecided) && !mayLeaveGap) return;
      await this.#segments.startFromCurrentState();
    }
    await this.#lineage.confirm(this.#tracker.knownTip.history);
    await this.#bases.refresh(this.#tracker.knownTip, true);
    this.#record({ kind: "tookOver" });
    this.#bases.tookOver();
    this.#merges.tookOver();
  }

  async #hasEntryAfter({ index }: Tip): Promise<boolean> {
    const { log } = this.#parts;
    return index >= log.lastIndex || (await log.read(index + 1, 1)).length > 0;
  }

  async #ship(tip: Tip): Promise<void> {
    await this.#bases.refresh(tip, false);
    await this.#runningTime.follow(tip);
    // Do this before uploading entries, so that retention can free space in a full backup store.
    this.#bases.maintain(tip);
    const { kind } = shippingStep(this.#state, this.#view());
    if (kind === "heartbeat") await this.#segments.heartbeat();
    const lacksEntries = kind === "shipEntries" && !(await this.#segments.shipEntries());
    if (this.#tracker.tip !== tip) {
      this.#record({ kind: "shipped", startMs: this.#roundStartMs });
      this.#merges.shipped();
    }
    this.#merges.maintain(tip.history);
    if (lacksEntries) this.#record({ kind: "lacksEntries" });
  }

  #hasPassed(intervals: number, sinceMs: number): boolean {
    const { member, tuning } = this.#parts;
    return member.clock.now() - sinceMs >= intervals * tuning.intervalMs;
  }
}

/**
 * Warns if the backup history is encrypted but this member has no --backup-recipient, even while it is not the shipper.
 * `StoreWriter` refuses its uploads.
 */
class RecipientCheck {
  isLacking = false;
  readonly #parts: BackupParts;
  #checkedWriter: string | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  /** Checks whether the newest segment is encrypted. Reads the archive only once for each other shipping process. */
  async check(tip: Tip | undefined): Promise<void> {
    const { member, writer, writerId } = this.#parts;
    if (this.isLacking || member.config.backupRecipients.length > 0) return;
    if (tip === undefined || tip.writer === writerId || tip.writer === this.#checkedWriter) return;
    const { history } = tip;
    this.isLacking = await writer.isEncryptedAt(history, tip);
    this.#checkedWriter = tip.writer;
    if (this.isLacking)
      member.logger.warn("the backup is encrypted, but this member has no --backup-recipient and uploads nothing", {
        history,
      });
  }
}
