/**
 * Reads for walks over leaves that lie all over the file, as they do after some compactions (ADR 0049).
 *
 * Handing a short read to the thread pool costs ten times as much as copying its bytes from the system's cache, and takes a turn of the event loop. So the loop
 * makes such reads itself, in slices, while they are quick. Node cannot ask what the system has cached; a token bucket of milliseconds finds out.
 */
import type { Clock } from "../../io/clock.ts";
import type { File } from "../../io/file-system.ts";
import { Slices } from "../../io/slices.ts";

const SHORT_BYTES_MAX = 131072;
/** What a read on the loop earns: about what handing it over would have cost. */
const HANDOVER_MS = 0.05;
/** What one in the pool earns. Of reads that take the disk a millisecond, the loop then tries one in a hundred. */
const RETRY_MS = 0.01;
/** A quick read looks slow when the thread loses its core for some milliseconds. */
const CREDIT_MS_MAX = 20;

export class ScatteredReads {
  /** Called whenever reads turn out to wait for the disk. */
  onSlow: (() => void) | undefined;
  readonly #file: Pick<File, "read" | "readSync">;
  readonly #clock: Clock;
  /** One for all walks of the file. */
  readonly #slices: Slices;
  #nextSlice: Promise<void> | undefined;
  #creditMs: number;

  constructor(file: Pick<File, "read" | "readSync">, clock: Clock) {
    this.onSlow = undefined;
    this.#file = file;
    this.#clock = clock;
    this.#slices = new Slices(clock);
    this.#nextSlice = undefined;
    this.#creditMs = CREDIT_MS_MAX;
  }

  /** As `File.read`, but may resolve in this turn. */
  async read(into: Uint8Array, position: number): Promise<number> {
    if (into.length > SHORT_BYTES_MAX) return this.#file.read(into, position);
    while (this.#creditMs > 0 && this.#slices.isOver) await this.#pause();
    if (this.#creditMs <= 0) {
      this.#creditMs += RETRY_MS;
      return this.#file.read(into, position);
    }
    const startMs = this.#clock.now();
    const got = this.#file.readSync(into, position);
    const tookMs = this.#clock.now() - startMs;
    this.#creditMs = Math.min(CREDIT_MS_MAX, this.#creditMs + HANDOVER_MS - tookMs);
    if (this.#creditMs <= 0) this.onSlow?.();
    return got;
  }

  #pause(): Promise<void> {
    this.#nextSlice ??= this.#slices.next().then(() => {
      this.#nextSlice = undefined;
    });
    return this.#nextSlice;
  }
}
