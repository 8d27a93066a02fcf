/**
 * Reads for tree walks whose leaves are scattered across the file, as they are after some compactions (ADR 0049).
 *
 * Handing a short read to the thread pool costs ten times as much as copying its bytes from the OS page cache, and
 * takes a turn. So such reads are made synchronously, with regular yields to the event loop, as long as they are fast.
 * Node cannot ask what the OS has cached, so a token bucket of milliseconds (the credit) detects slow reads: each read
 * earns a fixed credit, and pays its duration.
 */
import type { Clock } from "../../../../base/io/clock.ts";
import type { File } from "../../../../base/io/file-system.ts";
import { Slices } from "../../../../base/io/slices.ts";

const SHORT_BYTES_MAX = 131072;
/** The credit that each synchronous read earns: about the cost of a handoff to the thread pool. */
const HANDOVER_MS = 0.05;
/** The credit limit. It absorbs fast reads that look slow because the thread was descheduled for a few milliseconds. */
const CREDIT_MS_MAX = 20;
/**
 * When the credit is used up, all reads go to the thread pool for this long. Synchronous reads then resume with a small
 * credit.
 */
const BACKOFF_MS = 10_000;
const RETRY_CREDIT_MS = 0.5;
/**
 * A cgroup CPU quota can stop the whole process for the rest of one or two 100 ms periods. Reads with a duration in
 * this range cost no credit, as long as they are rare.
 */
const OUTLIER_MS_MIN = 10;
const OUTLIER_MS_MAX = 200;
const OUTLIERS_PER_READ = 1 / 1000;
const OUTLIERS_MAX = 3;

export class ScatteredReads {
  /** Called whenever reads turn out to wait for the disk. */
  onSlow: (() => void) | undefined;
  readonly #file: Pick<File, "read" | "readSync">;
  readonly #clock: Clock;
  /** Decides when to yield to the event loop. All walks of the file share this one time budget. */
  readonly #slices: Slices;
  #nextSlice: Promise<void> | undefined;
  #creditMs: number = CREDIT_MS_MAX;
  #retryAtMs = Number.NEGATIVE_INFINITY;
  #outliersLeft = 1;

  constructor(file: Pick<File, "read" | "readSync">, clock: Clock) {
    this.#file = file;
    this.#clock = clock;
    this.#slices = new Slices(clock);
  }

  /** Like `File.read`, but may resolve within the current turn. */
  async read(into: Uint8Array, position: number): Promise<number> {
    while (into.length <= SHORT_BYTES_MAX && this.#clock.now() >= this.#retryAtMs) {
      if (!this.#slices.isOver) return this.#readOnLoop(into, position);
      await this.#pause();
    }
    return this.#file.read(into, position);
  }

  #readOnLoop(into: Uint8Array, position: number): number {
    const startMs = this.#clock.now();
    const got = this.#file.readSync(into, position);
    this.#charge(startMs, this.#clock.now());
    return got;
  }

  #charge(startMs: number, endMs: number): void {
    const tookMs = endMs - startMs;
    this.#outliersLeft = Math.min(OUTLIERS_MAX, this.#outliersLeft + OUTLIERS_PER_READ);
    if (tookMs >= OUTLIER_MS_MIN && tookMs <= OUTLIER_MS_MAX && this.#outliersLeft >= 1) {
      this.#outliersLeft--;
      return;
    }
    this.#creditMs = Math.min(CREDIT_MS_MAX, this.#creditMs + HANDOVER_MS - tookMs);
    if (this.#creditMs <= 0) {
      this.#creditMs = RETRY_CREDIT_MS;
      this.#retryAtMs = endMs + BACKOFF_MS;
      this.onSlow?.();
    }
  }

  #pause(): Promise<void> {
    this.#nextSlice ??= this.#slices.next().then(() => {
      this.#nextSlice = undefined;
    });
    return this.#nextSlice;
  }
}
