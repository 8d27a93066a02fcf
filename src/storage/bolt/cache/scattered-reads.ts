/**
 * Reads for walks over leaves that lie all over the file, as they do after some compactions (ADR 0049).
 *
 * Handing a short read to the thread pool costs ten times as much as copying its bytes from the system's cache, and
 * takes a turn of the event loop. So the loop makes such reads itself, in slices, while they are quick. Node cannot ask
 * what the system has cached; a token bucket of milliseconds finds out.
 */
import type { Clock } from "../../../io/clock.ts";
import type { File } from "../../../io/file-system.ts";
import { Slices } from "../../../io/slices.ts";

const SHORT_BYTES_MAX = 131072;
/** What a read on the loop earns: about what handing it over would have cost. */
const HANDOVER_MS = 0.05;
/** A quick read looks slow when the thread loses its core for some milliseconds. */
const CREDIT_MS_MAX = 20;
/** When the credit is used up, all reads go to the pool for so long. Then the loop tries again, with little credit. */
const BACKOFF_MS = 10_000;
const RETRY_CREDIT_MS = 0.5;
/**
 * A CPU quota stops the whole process for the rest of its period of 100 ms, or of two. Reads of such a length cost no
 * credit while they are rare.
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
  /** One for all walks of the file. */
  readonly #slices: Slices;
  #nextSlice: Promise<void> | undefined;
  #creditMs: number;
  #retryAtMs: number;
  #outliersLeft: number;

  constructor(file: Pick<File, "read" | "readSync">, clock: Clock) {
    this.onSlow = undefined;
    this.#file = file;
    this.#clock = clock;
    this.#slices = new Slices(clock);
    this.#nextSlice = undefined;
    this.#creditMs = CREDIT_MS_MAX;
    this.#retryAtMs = Number.NEGATIVE_INFINITY;
    this.#outliersLeft = 1;
  }

  /** As `File.read`, but may resolve in this turn. */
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
