/**
 * Uploads bases to the backup archive and removes expired objects. Both run in the background, so that they do not
 * delay the upload of log segments.
 *
 * A tip is the newest segment of a backup history.
 */

import { AlarmType } from "../../base/proto/generated/rpc.ts";
import type { BoltSnapshot } from "../../etcd/disk/bolt/snapshot.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { loadConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { readCompactionMarks } from "../../etcd/state/mvcc/compaction-marks.ts";
import { StoredRevisions } from "../../etcd/state/mvcc/stored-revisions.ts";
import { SERVER_VERSION_TEXT } from "../../etcd/state/version/server-version.ts";
import type { BaseManifest } from "../../recovery/backup/archive/envelope.ts";
import { nextTimeMs } from "../../recovery/backup/archive/object-names.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { Tip } from "./history-tracker.ts";
import { KeyRotation } from "./key-rotation.ts";
import type { RunningTime } from "./running-time.ts";

/** The retry delay after a failed base upload doubles, up to this multiple of `intervalMs`. */
const RETRY_INTERVALS_MAX = 256;

export class BaseKeeper {
  /** The bytes of Raft entries that this member has uploaded since its last base. */
  logBytes = 0;
  readonly #parts: BackupParts;
  readonly #runningTime: RunningTime;
  readonly #onBase: () => void;
  readonly #rotation: KeyRotation;
  #newest: { readonly history: string; readonly base: BaseManifest | undefined; readonly seenMs: number } | undefined;
  #upload: Promise<void> | undefined;
  #pinned: { readonly snapshot: BoltSnapshot; cancelled?: string } | undefined;
  #retryIntervals = 1;
  #retryMs = Number.NEGATIVE_INFINITY;
  #expiryMs = Number.NEGATIVE_INFINITY;
  #logCheckMs = Number.NEGATIVE_INFINITY;
  /** For each backup history, the highest Raft index that is known to be in a lost or damaged archive object. */
  readonly #damagedIndexes: Map<string, number> = new Map();

  constructor(parts: BackupParts, runningTime: RunningTime, onBase: () => void) {
    this.#parts = parts;
    this.#runningTime = runningTime;
    this.#onBase = onBase;
    this.#rotation = new KeyRotation(parts);
  }

  /** Resolves when no base upload is in progress. */
  get idle(): Promise<void> {
    return this.#upload ?? Promise.resolve();
  }

  /**
   * Returns true if the state at `index` can be restored from a base plus the gap-free run of segments that includes
   * `tip`.
   */
  leadsTo(tip: Tip, index: number): boolean {
    const base = this.#baseOf(tip);
    return base !== undefined && !this.#isCutOff(tip, base) && (tip.isRestorable || base.index <= index);
  }

  /**
   * Records that the archived entry at `index` is lost or damaged. A restore cannot replay past it, so later states
   * need a base that includes it.
   */
  noteDamage(history: string, index: number): void {
    this.#damagedIndexes.set(history, Math.max(index, this.#damagedIndexes.get(history) ?? 0));
  }

  #isCutOff({ history }: Tip, base: BaseManifest): boolean {
    return base.index < (this.#damagedIndexes.get(history) ?? 0);
  }

  #baseOf({ history, startIndex }: Tip): BaseManifest | undefined {
    const base = this.#newest?.history === history ? this.#newest.base : undefined;
    return base !== undefined && base.index >= startIndex ? base : undefined;
  }

  /**
   * Looks up the newest base in the archive, unless that was done recently. Another member may have added a base, or a
   * user may have deleted one.
   */
  async refresh({ history }: Tip, force: boolean): Promise<void> {
    const { member, writer, tuning } = this.#parts;
    const known = this.#newest;
    if (!force && known?.history === history && member.clock.now() - known.seenMs < 2 * tuning.surveyMs) return;
    const base = await writer.newestBase(history);
    if (this.#newest === known) this.#newest = { history, base, seenMs: member.clock.now() };
  }

  /**
   * Called when this member becomes the shipper. Another member may have uploaded with other encryption keys meanwhile.
   */
  tookOver(): void {
    this.#rotation.checkSoon();
  }

  /**
   * Starts any due base upload, retention run or check in the background. `RunningTime.follow()` must have been called
   * with this tip.
   */
  maintain(tip: Tip): void {
    const nowMs = this.#parts.member.clock.now();
    if (!this.#isDue(tip)) this.#parts.failures.endStreak("upload a base");
    else if (this.#upload === undefined && nowMs >= this.#retryMs) this.#upload = this.#attemptBase(tip);
    this.#rotation.maintain(tip.history, this.#baseOf(tip));
    if (nowMs >= this.#expiryMs) void this.#expire(tip.history);
    if (nowMs >= this.#logCheckMs) void this.#checkLog(tip);
  }

  #isDue(tip: Tip): boolean {
    const { member, tuning } = this.#parts;
    const base = this.#baseOf(tip);
    if (base === undefined) return true;
    // Upload no base that may be corrupt. Such bases would eventually replace the good ones.
    if (member.damage.isOutvoted || member.state.alarms.isRaised(AlarmType.CORRUPT)) return false;
    if (this.#isCutOff(tip, base) || this.#rotation.isBaseDue(base)) return true;
    // Also measure the age in monotonic running time. A base stamped by a clock that was ahead would otherwise never
    // age.
    const ageMs = Math.max(tip.timeMs - base.timeMs, this.#runningTime.ms - (base.runMs ?? 0));
    const isOld = ageMs >= Math.min(tuning.baseMs, member.config.backupRetentionMs || tuning.baseMs);
    return isOld || tip.index - base.index >= tuning.baseEntries || this.logBytes >= tuning.baseLogBytes;
  }

  /**
   * Cancels the base upload. The pinned database snapshot is released immediately, and the upload fails at its next
   * step.
   */
  cancel(reason: string): void {
    if (this.#pinned === undefined) return;
    this.#pinned.cancelled = reason;
    this.#pinned.snapshot.close();
  }

  async #attemptBase(tip: Tip): Promise<void> {
    const { member, writer, failures, tuning } = this.#parts;
    if (await failures.attempt("upload a base", () => this.#uploadBase(tip))) {
      this.#retryIntervals = 1;
      this.#onBase();
    } else {
      // Ignore a failure to abort. It would have the same cause as the upload failure, which is already reported.
      await writer.abortBase().catch(() => undefined);
      this.#retryIntervals = Math.min(2 * this.#retryIntervals, RETRY_INTERVALS_MAX);
      this.#retryMs = member.clock.now() + this.#retryIntervals * tuning.intervalMs;
    }
    this.#upload = undefined;
  }

  /**
   * Uploads a base. Its index and revision are read from the pinned snapshot, because the member keeps applying entries
   * while the snapshot is being taken.
   */
  async #uploadBase(tip: Tip): Promise<void> {
    const { history } = tip;
    const { member, log, writer, writerId } = this.#parts;
    const { backend } = member.state;
    const snapshot = await backend.snapshot();
    this.#pinned = { snapshot };
    try {
      // On a full disk, the snapshot includes writes that are not committed, and that the WAL may lack.
      await backend.whenLogged;
      const { index } = loadConsistentIndex(snapshot.reader);
      const { scheduled = 0, finished = 0 } = readCompactionMarks(snapshot.reader);
      const times = { previousMs: tip.timeMs, timeMs: log.wallClock.logTimeMs() };
      const timeMs = index > tip.index ? nextTimeMs(times) : Math.max(times.timeMs, times.previousMs);
      const runMs = this.#runningTime.ms;
      const anchor = await log.anchorAt(index);
      const revisions = new StoredRevisions();
      await writer.beginBase(history, { index, timeMs, writer: writerId, databaseBytes: snapshot.sizeBytes });
      for await (const chunk of snapshot.chunks(entryCheck(backend.path, revisions))) await writer.appendBase(chunk);
      if (this.#pinned.cancelled !== undefined) throw new Error(`cancelled: ${this.#pinned.cancelled}`);
      const revision = Math.max(revisions.main, scheduled, finished);
      const base = await writer.finishBase({ revision, anchor, etcdVersion: SERVER_VERSION_TEXT, runMs });
      this.#newest = { history, base, seenMs: member.clock.now() };
      this.logBytes = 0;
      this.#rotation.baseUploaded();
      member.logger.info("uploaded a backup base", { history, index, revision, bytes: base.bytes });
    } finally {
      this.#pinned = undefined;
      snapshot.close();
    }
  }

  async #checkLog(tip: Tip): Promise<void> {
    const { member, writer, failures, tuning } = this.#parts;
    const base = this.#baseOf(tip);
    this.#logCheckMs = Number.POSITIVE_INFINITY;
    if (base !== undefined)
      await failures.attempt("check the log", async () => {
        const loss = await writer.lastLoss(tip.history, base).catch((error: unknown) => {
          // Ignore errors during shutdown, which closes the archive.
          if (!member.isStopping) throw error;
        });
        if (loss === undefined) return;
        this.noteDamage(tip.history, loss.index);
        throw new Error(loss.problem);
      });
    this.#logCheckMs = member.clock.now() + tuning.retentionCheckMs;
  }

  async #expire(history: string): Promise<void> {
    const { member, writer, failures, tuning } = this.#parts;
    const { clock, config, logger } = member;
    this.#expiryMs = Number.POSITIVE_INFINITY;
    if (config.backupRetentionMs === 0) return;
    await failures.attempt("remove expired objects", async () => {
      const window = { retentionMs: config.backupRetentionMs, runMs: this.#runningTime.ms };
      const { removedObjects, problems } = await writer.expire(history, clock.wallNow() - window.retentionMs, window);
      if (removedObjects > 0) logger.info("removed expired backup objects", { history, objects: removedObjects });
      if (problems.length > 0) throw new Error(problems.join("; "));
    });
    this.#expiryMs = clock.now() + Math.min(tuning.retentionCheckMs, config.backupRetentionMs);
  }
}
