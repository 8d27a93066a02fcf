/**
 * How long a history has been shipped, by monotonic clocks alone. Each segment carries the count to the next shipper.
 * Time without a shipper is not counted, so a difference of two counts never exceeds the time that really passed.
 */
import { assert } from "../../../base/assert.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { Tip } from "./history-tracker.ts";

export class RunningTime {
  readonly #parts: BackupParts;
  #count: { readonly tip: Tip; readonly runMs: number; readonly atMs: number } | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  /** Continues the count of this tip, unless this process wrote it or follows it already. */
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
