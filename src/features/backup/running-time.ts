/**
 * Measures how long a backup history has been uploaded to, using only monotonic clocks. Each segment stores the total,
 * so that the next uploading member can continue it. Time in which no member uploads is not counted, so the difference
 * between two totals never exceeds the real elapsed time.
 */
import { assert } from "../../base/assert.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { Tip } from "./history-tracker.ts";

export class RunningTime {
  readonly #parts: BackupParts;
  #count: { readonly tip: Tip; readonly runMs: number; readonly atMs: number } | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  /**
   * Continues from the total stored in the segment `tip`, unless this process wrote that segment or has already loaded
   * it.
   */
  async follow(tip: Tip): Promise<void> {
    const { member, writer, writerId } = this.#parts;
    const followed = this.#count?.tip;
    if (followed?.history === tip.history && (tip === followed || tip.writer === writerId)) return;
    const runMs = await writer.runMsAt(tip.history, { index: tip.index, timeMs: tip.timeMs });
    this.#count = { tip, runMs, atMs: member.clock.now() };
  }

  get ms(): number {
    assert(this.#count !== undefined, "a tip is followed");
    return Math.floor(this.#count.runMs + this.#parts.member.clock.now() - this.#count.atMs);
  }
}
