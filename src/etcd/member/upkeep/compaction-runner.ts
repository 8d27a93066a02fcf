/**
 * Runs MVCC compactions in the background, one at a time, in steps: delete a batch, commit, pause (etcd
 * server/storage/mvcc/kvstore_compaction.go). A "span" is a key range of the database that is scanned with one pinned
 * reader.
 *
 * DIVERGES: etcd commits after each batch that it scans, with two fsyncs, although in a Kubernetes cluster most scanned
 * entries are kept. Here deletions are written by the backend's regular commits. The compaction forces a commit only
 * once its deletions would fill a batch, and less often under heavy writes: waiting for their large commits made
 * compaction slower than the writers.
 */

import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { exponentialBounds, Histogram } from "../../../base/histogram.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { Pauses } from "../../../base/io/pauses.ts";
import { Slices } from "../../../base/io/slices.ts";
import type { BoltBackend } from "../../disk/bolt/backend.ts";
import { BackendOutOfSpaceError } from "../../disk/bolt/errors.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { type CompactionJob, CompactionStep } from "../../state/mvcc/compaction.ts";
import type { WatchHub } from "../../state/watch/watch-hub.ts";
import type { MemberConfig } from "../config/member-config.ts";

/** The polling interval while a compaction has to wait. */
const WAIT_MS = 10;
const OUT_OF_SPACE_RETRY_MS = 1000;
/** How long one pinned reader is kept. Freed pages cannot be reused while a reader may still need them. */
const READER_MS_MAX = 1000;
/**
 * For each put that clients make during a compaction, this many deletions are left to the backend's regular commits,
 * and do not count towards a forced commit. On a full disk, where only small commits may fit, there are no puts, so all
 * deletions count.
 */
const DELETIONS_PER_PUT = 8;

/** The part of the backend that a compaction uses. */
export type CompactedBackend = Pick<BoltBackend, "commit" | "pinCommitted" | "sizeBytes" | "sizeInUseBytes">;

export class CompactionRunner {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #batchLimit: number;
  readonly #sleepMs: number;
  readonly #freeDiskSpace: () => Promise<boolean>;
  readonly #mustWait: (() => boolean) | undefined;
  readonly #watchers: LaggingWatchers | undefined;
  /** The histogram etcd_debugging_mvcc_db_compaction_pause_duration_milliseconds. */
  readonly pauseMs: Histogram = new Histogram(exponentialBounds(1, 2, 13));
  /** The histogram etcd_debugging_mvcc_db_compaction_total_duration_milliseconds. */
  readonly totalMs: Histogram = new Histogram(exponentialBounds(100, 2, 14));
  /** The histogram etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds. */
  readonly indexPauseMs: Histogram = new Histogram(exponentialBounds(0.5, 2, 14));
  keysTotal = 0;
  lastUnixSeconds = 0;
  /** The number of clients that wait for a compaction to finish. The Compact handler updates it. */
  awaiting: number = 0;
  #stopped = false;
  /** The current database. Compactions of any other database are aborted. */
  #backend: CompactedBackend | undefined;
  readonly #pauses: Pauses;
  #running = Promise.resolve();
  /**
   * The completion promise of each job. The map is weak because a job references its store, which a snapshot may
   * replace.
   */
  readonly #completions = new WeakMap<CompactionJob, Promise<void>>();

  constructor(options: {
    clock: Clock;
    logger: Logger;
    config: Pick<MemberConfig, "compactionBatchLimit" | "compactionSleepIntervalMs">;
    /** Called when the disk is full, to free space. Resolves to true if any file was removed. */
    freeDiskSpace(): Promise<boolean>;
    watchers?: LaggingWatchers;
    /** The compaction pauses while this returns true. See `SpacePolicy.pausesCompaction()`. */
    mustWait?: () => boolean;
  }) {
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#batchLimit = options.config.compactionBatchLimit;
    this.#sleepMs = options.config.compactionSleepIntervalMs;
    this.#freeDiskSpace = options.freeDiskSpace;
    this.#mustWait = options.mustWait;
    this.#watchers = options.watchers;
    this.#pauses = new Pauses(options.clock);
  }

  /** Switches to a new database, which aborts the compactions of the previous one. */
  moveTo(backend: CompactedBackend): void {
    if (this.#backend === backend) return;
    this.#backend = backend;
    this.#pauses.end();
  }

  /**
   * Queues a compaction. Resolves when its deletions are done, though not necessarily durable. Rejects if the runner
   * stops or the database is replaced first. Passing the same job again returns the same promise.
   */
  run(job: CompactionJob, backend: CompactedBackend): Promise<void> {
    this.moveTo(backend);
    const known = this.#completions.get(job);
    if (known !== undefined) return known;
    const done = this.#running.then(() => this.#steps(job, backend));
    this.#completions.set(job, done);
    this.#running = done.catch(() => undefined);
    return done;
  }

  stop(): Promise<void> {
    this.#stopped = true;
    this.#pauses.end();
    return this.#running;
  }

  #isAborted(backend: CompactedBackend): boolean {
    return this.#stopped || this.#backend !== backend;
  }

  /**
   * Sleeps for `ms`. A pause may last for hours (--compaction-sleep-interval), so stopping the runner interrupts it.
   */
  #pause(backend: CompactedBackend, ms: number): Promise<void> {
    return this.#isAborted(backend) ? Promise.resolve() : this.#pauses.wait(ms);
  }

  /** Commits the backend. On a full disk the deletions stay buffered, and this retries until there is space. */
  async #commit(backend: CompactedBackend): Promise<void> {
    while (!this.#isAborted(backend)) {
      try {
        await backend.commit();
        return;
      } catch (error) {
        if (!(error instanceof BackendOutOfSpaceError)) throw error;
        if (!(await this.#freeDiskSpace())) await this.#pause(backend, OUT_OF_SPACE_RETRY_MS);
      }
    }
  }

  /**
   * Scans the key bucket and deletes the compacted entries. Entries that are kept are read too, for the hash. The scan
   * bypasses the page cache and reads ahead in short time slices, so hundreds of megabytes neither evict the pages of
   * other readers nor block the event loop.
   */
  async #deleteEntries(job: CompactionJob, backend: CompactedBackend): Promise<void> {
    let next: Uint8Array | undefined = EMPTY_BYTES;
    while (next !== undefined) {
      await this.#commit(backend);
      while (!this.#isAborted(backend) && this.#mustWait?.()) await this.#pause(backend, WAIT_MS);
      if (this.#isAborted(backend)) return;
      const reader = backend.pinCommitted();
      const endMs = this.#clock.now() + READER_MS_MAX;
      let isOld = false;
      let ownDeletions = 0;
      let puts = job.storePuts;
      const from: Uint8Array = next;
      next = undefined;
      job.beginSpan();
      const visit = (key: Uint8Array, value: Uint8Array): boolean => {
        if (this.#isAborted(backend)) return false;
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
      let doomed = job.markedEntries;
      // True for a leaf page that loses some but not all entries. Such a page is cached, because the next commit copies
      // its remaining entries. Reading and verifying those pages again took a tenth of the CPU time.
      const isLeafRewritten = (entries: number): boolean => {
        const lost = job.markedEntries - doomed;
        doomed += lost;
        return lost > 0 && lost < entries;
      };
      try {
        await reader.scanSlices(Bucket.Key, from, job.end, visit, pause, isLeafRewritten);
      } finally {
        reader.release();
      }
      if (next !== undefined && job.isSpanFull && !this.#isAborted(backend)) this.#deleteBatch(job, false);
      // The scan only pauses between pages, so a batch that became full in the last page has not had its pause yet.
      if (next !== undefined || job.batchEntries >= this.#batchLimit) await this.#pause(backend, this.#sleepMs);
    }
    if (!this.#isAborted(backend)) this.#deleteBatch(job, true);
  }

  #deleteBatch(job: CompactionJob, isLast: boolean): void {
    const startMs = this.#clock.now();
    job.deleteBatch(isLast);
    this.pauseMs.observe(this.#clock.now() - startMs);
  }

  /** Runs as many steps of the key index compaction as fit into one time slice, and returns what to do next. */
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
    while (!this.#isAborted(backend) && waits()) await this.#pause(backend, WAIT_MS);
    const startMs = this.#clock.now();
    const slices = new Slices(this.#clock);
    for (;;) {
      if (this.#isAborted(backend))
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

/**
 * A compaction stops waiting for lagging watchers after this long without progress, which means that their clients do
 * not read.
 */
const IDLE_MS_MAX = 2000;
/** The longest total wait for lagging watchers. A client that is slower than the writers never catches up. */
const WAIT_MS_MAX = 15_000;
/**
 * The longest wait for lagging watchers while a client waits for the compaction to finish. etcdctl times out after 5 s.
 */
const AWAITED_MS_MAX = 2000;

type LaggingWatchers = Pick<WatchHub, "needsHistoryBelow" | "catchUpSteps">;

/**
 * Delays the deletions of one compaction while watchers are still catching up from the store. Watchers fall behind when
 * their stream's queue is full, or when a write has too many events. etcd instead buffers up to 128 responses of any
 * size for them, which a compaction cannot affect. Reads and new watches below the compacted revision are still
 * rejected at once (ADR 0043).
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
