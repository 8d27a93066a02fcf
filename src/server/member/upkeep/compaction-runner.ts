/**
 * Runs the steps of compactions one after another beside everything else: a batch, a commit, a pause (etcd
 * server/storage/mvcc/kvstore_compaction.go).
 *
 * DIVERGES: etcd commits after each batch, with two syncs, though most entries of a Kubernetes cluster stay. Here
 * deletions go with the backend's regular commits until they would fill a batch, and beside busy writers for longer:
 * waiting for their large commits made a compaction slower than they are.
 */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { exponentialBounds, Histogram } from "../../../base/histogram.ts";
import { Bucket } from "../../../core/mvcc/backend.ts";
import { type CompactionJob, CompactionStep } from "../../../core/mvcc/compaction.ts";
import type { WatchHub } from "../../../core/watch/watch-hub.ts";
import type { Clock } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";
import { Pauses } from "../../../io/pauses.ts";
import { Slices } from "../../../io/slices.ts";
import type { BoltBackend } from "../../../storage/bolt/backend.ts";
import { BackendOutOfSpaceError } from "../../../storage/bolt/errors.ts";
import type { MemberConfig } from "../../config/member-config.ts";

/** Time to wait when it is not the job's turn. */
const WAIT_MS = 10;
const OUT_OF_SPACE_RETRY_MS = 1000;
/** How long one reader is kept: pages that become free are not used again while it may need them. */
const READER_MS_MAX = 1000;
/** So many may go with the commit of each put. On a full disk, where only small commits may fit, there are no puts. */
const DELETIONS_PER_PUT = 8;

/** The database as a compaction sees it. */
export type CompactedBackend = Pick<BoltBackend, "commit" | "pinCommitted" | "sizeBytes" | "sizeInUseBytes">;

export class CompactionRunner {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #batchLimit: number;
  readonly #sleepMs: number;
  readonly #makeRoom: () => Promise<boolean>;
  readonly #watchers: LaggingWatchers | undefined;
  /** etcd_debugging_mvcc_db_compaction_*. */
  readonly pauseMs: Histogram;
  readonly totalMs: Histogram;
  /** etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds. */
  readonly indexPauseMs: Histogram;
  keysTotal: number;
  lastUnixSeconds: number;
  /** Asked before each span, when all deletions so far are committed and no reader is pinned. */
  mustWait: () => boolean = () => false;
  /** Clients that wait for the end of a compaction. Changed by them. */
  awaiting: number = 0;
  #stopped: boolean;
  /** The database in use: jobs on another one end. */
  #backend: CompactedBackend | undefined;
  readonly #pauses: Pauses;
  #running: Promise<void>;
  /** Weak: a job keeps its store, which a snapshot may replace. */
  readonly #ends: WeakMap<CompactionJob, Promise<void>>;

  constructor(options: {
    clock: Clock;
    logger: Logger;
    config: Pick<MemberConfig, "compactionBatchLimit" | "compactionSleepIntervalMs">;
    /** The disk is full. True when something was removed from it. */
    makeRoom(): Promise<boolean>;
    watchers?: LaggingWatchers;
  }) {
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#batchLimit = options.config.compactionBatchLimit;
    this.#sleepMs = options.config.compactionSleepIntervalMs;
    this.#makeRoom = options.makeRoom;
    this.#watchers = options.watchers;
    this.pauseMs = new Histogram(exponentialBounds(1, 2, 13));
    this.totalMs = new Histogram(exponentialBounds(100, 2, 14));
    this.indexPauseMs = new Histogram(exponentialBounds(0.5, 2, 14));
    this.keysTotal = 0;
    this.lastUnixSeconds = 0;
    this.#stopped = false;
    this.#backend = undefined;
    this.#pauses = new Pauses(options.clock);
    this.#running = Promise.resolve();
    this.#ends = new WeakMap();
  }

  /** This database took the place of the one before. */
  moveTo(backend: CompactedBackend): void {
    if (this.#backend === backend) return;
    this.#backend = backend;
    this.#pauses.end();
  }

  /**
   * Resolves when the job's deletions are done (not yet necessarily durable); rejects when the runner stops before, or
   * the database is replaced. A job may be given again.
   */
  run(job: CompactionJob, backend: CompactedBackend): Promise<void> {
    this.moveTo(backend);
    const known = this.#ends.get(job);
    if (known !== undefined) return known;
    const done = this.#running.then(() => this.#steps(job, backend));
    this.#ends.set(job, done);
    this.#running = done.catch(() => undefined);
    return done;
  }

  stop(): Promise<void> {
    this.#stopped = true;
    this.#pauses.end();
    return this.#running;
  }

  #isOver(backend: CompactedBackend): boolean {
    return this.#stopped || this.#backend !== backend;
  }

  /** The pauses may be hours long (--compaction-sleep-interval): stopping ends them. */
  #pause(backend: CompactedBackend, ms: number): Promise<void> {
    return this.#isOver(backend) ? Promise.resolve() : this.#pauses.wait(ms);
  }

  /** On a full disk the deletions stay buffered, and more of them wait until there is room. */
  async #commit(backend: CompactedBackend): Promise<void> {
    while (!this.#isOver(backend)) {
      try {
        await backend.commit();
        return;
      } catch (error) {
        if (!(error instanceof BackendOutOfSpaceError)) throw error;
        if (!(await this.#makeRoom())) await this.#pause(backend, OUT_OF_SPACE_RETRY_MS);
      }
    }
  }

  /**
   * All entries are read, those that stay too, for the hash. So they come past the cache, and are read ahead in slices:
   * hundreds of megabytes in this way take neither what others read nor the loop.
   */
  async #deleteEntries(job: CompactionJob, backend: CompactedBackend): Promise<void> {
    let next: Uint8Array | undefined = EMPTY_BYTES;
    while (next !== undefined) {
      await this.#commit(backend);
      while (!this.#isOver(backend) && this.mustWait()) await this.#pause(backend, WAIT_MS);
      if (this.#isOver(backend)) return;
      const reader = backend.pinCommitted();
      const endMs = this.#clock.now() + READER_MS_MAX;
      let isOld = false;
      let ownDeletions = 0;
      let puts = job.storePuts;
      const from: Uint8Array = next;
      next = undefined;
      job.beginSpan();
      const visit = (key: Uint8Array, value: Uint8Array): boolean => {
        if (this.#isOver(backend)) return false;
        isOld ||= job.isSpanFull;
        if (isOld) next = key.slice();
        else job.add(key, value);
        return !isOld;
      };
      const pause = (): Promise<void> | undefined => {
        if (job.batchEntries < this.#batchLimit) return undefined;
        const deletedBefore = job.deletedEntries;
        this.#deleteBatch(job, false);
        isOld = this.#clock.now() + this.#sleepMs >= endMs;
        if (isOld) return undefined;
        const carried = DELETIONS_PER_PUT * (job.storePuts - puts);
        puts = job.storePuts;
        ownDeletions += Math.max(0, job.deletedEntries - deletedBefore - carried);
        if (ownDeletions < this.#batchLimit) return this.#pause(backend, this.#sleepMs);
        ownDeletions = 0;
        return this.#commit(backend).then(() => this.#pause(backend, this.#sleepMs));
      };
      let doomed = job.doomedEntries;
      // The next commit copies what stays of such a leaf. Reading and verifying it again took a tenth of the CPU.
      const isLeafRewritten = (entries: number): boolean => {
        const lost = job.doomedEntries - doomed;
        doomed += lost;
        return lost > 0 && lost < entries;
      };
      try {
        await reader.scanSlices(Bucket.Key, from, job.end, visit, pause, isLeafRewritten);
      } finally {
        reader.release();
      }
      if (next !== undefined && job.isSpanFull && !this.#isOver(backend)) this.#deleteBatch(job, false);
      // The scan asks for pauses between pages, so a batch that is full in the last one has not had its own.
      if (next !== undefined || job.batchEntries >= this.#batchLimit) await this.#pause(backend, this.#sleepMs);
    }
    if (!this.#isOver(backend)) this.#deleteBatch(job, true);
  }

  #deleteBatch(job: CompactionJob, isLast: boolean): void {
    const startMs = this.#clock.now();
    job.deleteBatch(isLast);
    this.pauseMs.observe(this.#clock.now() - startMs);
  }

  /** As many steps on the index as fit; returns what is to be done next. */
  #slice(job: CompactionJob, slices: Slices): CompactionStep {
    const startMs = this.#clock.now();
    let step = job.step();
    if (step !== CompactionStep.Again) return step;
    while (step === CompactionStep.Again && !slices.isOver) step = job.step();
    this.indexPauseMs.observe(this.#clock.now() - startMs);
    return step;
  }

  async #steps(job: CompactionJob, backend: CompactedBackend): Promise<void> {
    const grace = this.#watchers && new WatcherGrace(this.#watchers, this.#clock.now());
    const waits = (): boolean =>
      grace?.lasts({ revision: job.revision, isAwaited: this.awaiting > 0 }, this.#clock.now()) === true;
    while (!this.#isOver(backend) && waits()) await this.#pause(backend, WAIT_MS);
    const startMs = this.#clock.now();
    const slices = new Slices(this.#clock);
    for (;;) {
      if (this.#isOver(backend))
        throw new Error("compaction interrupted: the member stops, or its database was replaced");
      const step = this.#slice(job, slices);
      if (step === CompactionStep.Done) break;
      if (step === CompactionStep.Waiting) await this.#pause(backend, WAIT_MS);
      else if (step === CompactionStep.Again) await slices.next();
      else await this.#deleteEntries(job, backend);
    }
    const tookMs = this.#clock.now() - startMs;
    this.totalMs.observe(tookMs);
    this.keysTotal += job.deletedEntries;
    this.lastUnixSeconds = Math.floor(this.#clock.wallNow() / 1000);
    this.#logger.info("finished scheduled compaction", {
      "compact-revision": job.revision,
      took: `${tookMs.toFixed(3)}ms`,
      hash: job.hash?.hash ?? 0,
      "current-db-size-bytes": backend.sizeBytes,
      "current-db-size-in-use-bytes": backend.sizeInUseBytes,
    });
  }
}

/** Without any catching up: their clients do not read. */
const IDLE_MS_MAX = 2000;
/** A client that is slower than the writers never catches up. */
const WAIT_MS_MAX = 15_000;
/** While a client waits for the deletions: etcdctl gives up after 5 s. */
const AWAITED_MS_MAX = 2000;

type LaggingWatchers = Pick<WatchHub, "needsHistoryBelow" | "catchUpSteps">;

/**
 * Delays the deletions of a compaction for watchers that this member made catch up: their stream's queue was full, or a
 * write had too many events. etcd has up to 128 responses of any size in memory for them, out of a compaction's reach.
 * Reads and new watches below the revision are refused at once all the same (ADR 0043).
 */
export class WatcherGrace {
  readonly #hub: LaggingWatchers;
  readonly #startMs: number;
  #steps: number;
  #movedMs: number;

  constructor(hub: LaggingWatchers, nowMs: number) {
    this.#hub = hub;
    this.#startMs = nowMs;
    this.#steps = hub.catchUpSteps;
    this.#movedMs = nowMs;
  }

  lasts({ revision, isAwaited }: { readonly revision: number; readonly isAwaited: boolean }, nowMs: number): boolean {
    const { catchUpSteps } = this.#hub;
    if (catchUpSteps !== this.#steps) this.#movedMs = nowMs;
    this.#steps = catchUpSteps;
    if (nowMs - this.#movedMs >= IDLE_MS_MAX) return false;
    if (nowMs - this.#startMs >= (isAwaited ? AWAITED_MS_MAX : WAIT_MS_MAX)) return false;
    return this.#hub.needsHistoryBelow(revision);
  }
}
