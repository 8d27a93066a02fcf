/**
 * Buffers writes and commits them together. A commit takes the whole buffer and merges it into the file, yielding to
 * the event loop regularly, while new writes go to the next buffer. It starts only after `endBatch()`, which the caller
 * calls after the last write of a turn, so it never splits the writes of one turn. (The options `batchLimit`,
 * `batchBytes` and `batchIntervalMs` apply to the whole buffer, as in etcd.)
 *
 *   write -> [ buffer ] --commit--> [ committing ] --merge, write, sync--> file
 *
 * Invariants: one commit runs at a time. Every write is in `buffer`, in `committing` or in the file, so a reader that
 * checks them in this order misses nothing. A disk failure is fatal: `onFatal` is called once and nothing more is
 * written. A full disk is not fatal: the commit is rolled back, its writes stay buffered, `onOutOfSpace` is called, and
 * the commit is retried. A commit touches the file only after its {@link CommitGate} has opened.
 */

import { assert } from "../../../../base/assert.ts";
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { type Timer, yieldTurn } from "../../../../base/io/clock.ts";
import type { SortedEntries } from "../../../state/mvcc/backend.ts";
import { type BackendOptions, type CommitGate, WRITE_OVERHEAD_BYTES } from "../backend-options.ts";
import type { BoltFile } from "../bolt-file.ts";
import { BackendClosedError, BackendFatalError, BackendOutOfSpaceError } from "../errors.ts";
import { type BatchIntervals, commitDelayMs } from "./commit-delay.ts";
import { WriteBuffer } from "./write-buffer.ts";

const BATCH_INTERVAL_MS = 100;
const BATCH_LIMIT = 10000;
const BATCH_BYTES = 16 << 20;
const OUT_OF_SPACE_RETRY_MS = 1000;
/** How often a commit that waits for the WAL checks whether the disk is full. */
const GATE_CHECK_MS = 100;
/** A commit that takes longer than this indicates a slow or busy disk. */
const SLOW_COMMIT_MS = 1000;

/** Callers that wait for a buffer to become durable. */
class Waiters {
  readonly promise: Promise<void>;
  bothMetaPages = false;
  resolve!: () => void;
  reject!: (error: Error) => void;

  constructor() {
    this.promise = new Promise((resolve, reject) => {
      this.resolve = resolve;
      this.reject = reject;
    });
  }
}

export class GroupCommit {
  /** The number of commits that have changed the file. */
  count = 0;
  /** Undefined if the writes come from no WAL, or from one that is durable already. */
  gate: CommitGate | undefined;
  readonly #options: BackendOptions;
  readonly #intervals: BatchIntervals;
  readonly #batchLimit: number;
  readonly #batchBytes: number;
  readonly #onCommitted: (buffer: WriteBuffer) => void;
  #file: BoltFile;
  #buffer = new WriteBuffer();
  #committing: WriteBuffer | undefined;
  /** The callers waiting for the commit of `#buffer`. */
  #waiters: Waiters | undefined;
  /** The time at which the commit of `#committing` started. */
  #committingSinceMs = 0;
  /** The running commit loop, if any. Never rejects. */
  #running: Promise<void> | undefined;
  #wanted = false;
  #batchOpen = false;
  #lastWriteMs = Number.NEGATIVE_INFINITY;
  #streamSinceMs = 0;
  #timer: Timer | undefined;
  /** True while {@link switchFile} replaces the file. No commit starts during that time. */
  #held = false;
  #outOfSpace = false;
  #fatal: BackendFatalError | undefined;
  /** True if `#fatal` is a failure of the WAL, which the WAL's owner reports. */
  #hasLogFailed = false;
  #closed = false;

  /** `onCommitted` is called with each buffer that has been committed to the file. It must not keep the buffer. */
  constructor(file: BoltFile, options: BackendOptions, onCommitted: (buffer: WriteBuffer) => void) {
    this.#options = options;
    const intervalMs = options.batchIntervalMs ?? BATCH_INTERVAL_MS;
    this.#intervals = { intervalMs, intervalMaxMs: options.batchIntervalMaxMs ?? intervalMs };
    this.#batchLimit = options.batchLimit ?? BATCH_LIMIT;
    this.#batchBytes = options.batchBytes ?? BATCH_BYTES;
    this.#onCommitted = onCommitted;
    this.#file = file;
  }

  /** The file with the committed data. {@link switchFile} replaces it. */
  get file(): BoltFile {
    return this.#file;
  }

  /** The newest writes. */
  get buffer(): WriteBuffer {
    return this.#buffer;
  }

  /** The older writes that are being committed, if any. */
  get committing(): WriteBuffer | undefined {
    return this.#committing;
  }

  /** True if the last commit failed because the disk is full. Its writes are still buffered. */
  get outOfSpace(): boolean {
    return this.#outOfSpace;
  }

  get fatalError(): BackendFatalError | undefined {
    return this.#fatal;
  }

  /**
   * True if the disk cannot keep up with the writers: a full buffer is waiting for a slow commit to finish. While the
   * WAL is behind too, the buffer may first use the gate's spare memory.
   */
  get isBehind(): boolean {
    if (!this.#isOverdue) return false;
    return this.gate?.pending === undefined || this.borrowedBytes >= this.gate.spareBytes;
  }

  /** The memory that the buffers use beyond their usual limits during a slow commit, up to the gate's spare memory. */
  get borrowedBytes(): number {
    if (this.gate === undefined || !this.#isOverdue) return 0;
    const { waitingWritesMax = Number.POSITIVE_INFINITY } = this.#options;
    const excessOf = ({ bytes, writes }: WriteBuffer): number =>
      Math.max(0, bytes - this.#batchBytes) + Math.max(0, writes - waitingWritesMax) * WRITE_OVERHEAD_BYTES;
    return Math.min(excessOf(this.#buffer) + excessOf(this.#committing!), this.gate.spareBytes);
  }

  /** True while a commit has been running for a while, and the WAL is behind. */
  get isWaitingForLog(): boolean {
    if (this.#committing === undefined || this.gate?.pending === undefined) return false;
    return this.#options.clock.now() - this.#committingSinceMs > GATE_CHECK_MS;
  }

  get #isOverdue(): boolean {
    if (this.#committing === undefined || this.#outOfSpace) return false;
    const { clock, waitingWritesMax = Number.POSITIVE_INFINITY } = this.#options;
    if (this.#buffer.bytes < this.#batchBytes && this.#buffer.writes < waitingWritesMax) return false;
    return this.isWaitingForLog || clock.now() - this.#committingSinceMs > SLOW_COMMIT_MS;
  }

  /** Buffers a put, or a delete if `value` is null. Throws if the backend is closed or has failed. */
  write(bucket: string, key: Uint8Array, value: Uint8Array | null): void {
    if (this.#fatal !== undefined || this.#closed) this.#refuse();
    this.#batchOpen = true;
    this.#buffer.set(bucket, key, value);
  }

  /** Like {@link write}, for many new keys that sort after all existing ones. */
  append(bucket: string, entries: SortedEntries): void {
    if (this.#fatal !== undefined || this.#closed) this.#refuse();
    this.#batchOpen = true;
    this.#buffer.append(bucket, entries);
  }

  #refuse(): never {
    throw this.#fatal ?? new BackendClosedError(this.#options.path);
  }

  /** Starts or schedules a commit. Call after the last write of a turn. */
  endBatch(): void {
    if (this.#batchOpen) {
      const nowMs = this.#options.clock.now();
      if (nowMs - this.#lastWriteMs > this.#intervals.intervalMaxMs) this.#streamSinceMs = nowMs;
      this.#lastWriteMs = nowMs;
    }
    this.#batchOpen = false;
    // On a full disk, only the retry timer or an explicit `commit()` starts another attempt.
    if (this.#outOfSpace && !this.#wanted) return;
    if (this.#wanted || this.#buffer.writes >= this.#batchLimit || this.#buffer.bytes >= this.#batchBytes)
      this.#start();
    else if (this.#timer === undefined && this.#running === undefined && !this.#buffer.isEmpty) this.#arm();
  }

  /** See `BoltBackend.commit`. */
  commit(bothMetaPages: boolean): Promise<void> {
    if (this.#fatal !== undefined) return Promise.reject(this.#fatal);
    if (this.#closed) return Promise.reject(new BackendClosedError(this.#options.path));
    return this.#commitAll(bothMetaPages);
  }

  #commitAll(bothMetaPages: boolean): Promise<void> {
    if (this.#buffer.isEmpty && this.#waiters === undefined) {
      if (this.#committing === undefined && (!bothMetaPages || this.#file.isInBothMetaPages)) return Promise.resolve();
      // Fall through and wait: the running commit may run out of space, which returns its writes to the buffer.
    }
    this.#waiters ??= new Waiters();
    this.#waiters.bothMetaPages ||= bothMetaPages;
    const { promise } = this.#waiters;
    this.#wanted = true;
    if (!this.#batchOpen) this.#start();
    return promise;
  }

  #arm(delayMs = this.#intervals.intervalMs, sinceMs = this.#options.clock.now()): void {
    this.#timer?.cancel();
    this.#timer = this.#options.clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      const nowMs = this.#options.clock.now();
      const { bytes, writes } = this.#buffer;
      const streamAgeMs = nowMs - this.#streamSinceMs;
      const batch = { bytes, writes, ageMs: nowMs - sinceMs, idleMs: nowMs - this.#lastWriteMs, streamAgeMs };
      const moreMs = this.#outOfSpace ? 0 : commitDelayMs(batch, this.#intervals);
      if (moreMs > 0) this.#arm(moreMs, sinceMs);
      // Timers run in their own callback, so no caller is between a write and its `endBatch()` here.
      else this.#start();
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #start(): void {
    this.#wanted = true;
    if (this.#running !== undefined || this.#held || this.#fatal !== undefined) return;
    this.#disarm();
    this.#running = this.#run();
  }

  /** Runs commits until no further commit is requested. Never rejects. */
  async #run(): Promise<void> {
    while (this.#wanted && !this.#held && this.#fatal === undefined) {
      // Wait for the next turn, by which time the caller has called `endBatch()`.
      await yieldTurn(this.#options.clock);
      if (this.#fatal !== undefined) break;
      assert(!this.#batchOpen, "endBatch() is called before control returns to the event loop");
      this.#wanted = false;
      const buffer = this.#buffer;
      const waiters = this.#waiters;
      this.#waiters = undefined;
      const bothMetaPages = waiters?.bothMetaPages === true && (!buffer.isEmpty || !this.#file.isInBothMetaPages);
      if (buffer.isEmpty && !bothMetaPages) {
        waiters?.resolve();
        continue;
      }
      this.#buffer = new WriteBuffer();
      this.#committing = buffer;
      this.#committingSinceMs = this.#options.clock.now();
      const error = await this.#commitBuffer(buffer, bothMetaPages);
      if (error === undefined) waiters?.resolve();
      else waiters?.reject(error);
      if (this.#outOfSpace) {
        this.#wanted = false;
        break;
      }
    }
    this.#running = undefined;
    if (this.#fatal !== undefined) return;
    if (this.#outOfSpace) this.#arm(OUT_OF_SPACE_RETRY_MS);
    else if (!this.#buffer.isEmpty && !this.#held) this.#arm();
  }

  async #commitBuffer(buffer: WriteBuffer, bothMetaPages: boolean): Promise<Error | undefined> {
    const observer = this.#options.observer;
    const bucketsBefore = this.#file.state.buckets;
    try {
      if (this.gate?.pending !== undefined) await this.#passGate(this.gate, this.gate.pending);
      const startMs = this.#options.clock.now();
      const times = await this.#file.commit(buffer.buckets, { bothMetaPages });
      this.#committing = undefined;
      this.#onCommitted(buffer);
      buffer.clear();
      this.count++;
      observer?.commit?.((this.#options.clock.now() - startMs) / 1000);
      observer?.spill?.(times.buildMs / 1000);
      observer?.write?.(times.writeMs / 1000);
      this.#setOutOfSpace(false);
      return undefined;
    } catch (cause) {
      if (cause instanceof BackendOutOfSpaceError) {
        this.#options.logger.warn("no space left to commit the backend, keeping the writes in memory", {
          path: this.#options.path,
        });
        // If only the write of the second meta page ran out of space, the file does have the writes. Pass them to
        // `onCommitted`, so that a running defragmentation does not copy just some of them.
        if (this.#file.state.buckets !== bucketsBefore) this.#onCommitted(buffer);
        this.#buffer.mergeUnder(buffer);
        this.#committing = undefined;
        // Enter the out-of-space state only if there are writes to retry. Only a successful commit clears that state,
        // and the member rejects new writes in it, so with an empty buffer it would never clear.
        this.#setOutOfSpace(!this.#buffer.isEmpty);
        return cause;
      }
      return this.fail(cause);
    }
  }

  /**
   * Waits until the WAL has the entries of the writes that are being committed. If the WAL waits for free space, the
   * commit fails as it would on a full disk, so that its callers use the buffered writes instead of waiting.
   */
  async #passGate(gate: CommitGate, pending: Promise<unknown>): Promise<void> {
    const { clock, path } = this.#options;
    const passed = Promise.withResolvers<void>();
    const timer = clock.setRepeating(GATE_CHECK_MS, () => {
      if (gate.isOutOfSpace) passed.reject(new BackendOutOfSpaceError(path, undefined));
    });
    pending.then(
      () => passed.resolve(),
      (cause: Error) => {
        this.#hasLogFailed ||= this.#fatal === undefined;
        passed.reject(cause);
      },
    );
    try {
      await passed.promise;
    } finally {
      timer.cancel();
    }
  }

  /** Stops all further writes because of `cause`, and returns the fatal error. */
  fail(cause: unknown): BackendFatalError {
    if (this.#fatal !== undefined) return this.#fatal;
    const error = new BackendFatalError(this.#options.path, cause);
    this.#fatal = error;
    this.#batchOpen = false;
    this.#waiters?.reject(error);
    this.#disarm();
    if (this.#hasLogFailed) return error;
    this.#options.logger.error("failed to commit tx", { path: this.#options.path, error: reasonOf(cause) });
    this.#options.onFatal?.(error);
    return error;
  }

  #setOutOfSpace(outOfSpace: boolean): void {
    if (this.#outOfSpace === outOfSpace) return;
    this.#outOfSpace = outOfSpace;
    this.#options.onOutOfSpace?.(outOfSpace);
  }

  /** Waits for the running commit, then directs later commits to the file that `replace` resolves to. */
  async switchFile(replace: () => Promise<BoltFile>): Promise<void> {
    this.#held = true;
    try {
      await this.#running;
      if (this.#fatal !== undefined) throw this.#fatal;
      this.#file = await replace();
    } finally {
      this.#held = false;
      if (this.#wanted) this.#start();
      else if (!this.#buffer.isEmpty) this.#arm();
    }
  }

  /** Rejects all further writes. */
  stop(): void {
    assert(!this.#batchOpen, "no batch is open when the backend is closed");
    this.#closed = true;
  }

  /**
   * Runs the final commit. Call after `stop`. Rejects if the commit fails. If the WAL has failed, the buffered writes
   * are dropped, and the next start applies their entries again.
   */
  async finish(): Promise<void> {
    try {
      if (this.#fatal === undefined) await this.#commitAll(false);
    } catch (error) {
      if (!this.#hasLogFailed) throw error;
    } finally {
      this.#disarm();
      await this.#running;
      this.#disarm();
    }
  }
}
