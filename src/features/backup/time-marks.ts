/**
 * Time marks, which record when Raft entries were applied. Entries carry no timestamp, so a point-in-time restore
 * depends on these marks.
 */
import type { Mark } from "../../recovery/backup/archive/envelope.ts";
import { isStepBack, nextTimeMs, type Point } from "../../recovery/backup/archive/object-names.ts";

/** Batches of entries that are applied within the same 10 ms share one mark. */
const RESOLUTION_MS = 10;
const MARKS_MAX = 50_000;

export class TimeMarks {
  #marks: Mark[] = [];

  get last(): Mark | undefined {
    return this.#marks.at(-1);
  }

  add(mark: Mark): void {
    const { last } = this;
    const tick = (each: Mark): number => Math.floor(each.timeMs / RESOLUTION_MS);
    if (last !== undefined && tick(last) === tick(mark) && last.isLate === mark.isLate && !last.isAfterJump)
      this.#marks.pop();
    if (this.#marks.length >= MARKS_MAX) this.#thinOut();
    this.#marks.push(mark);
  }

  /** Drops every other mark, so that a long outage of the backup store costs precision instead of memory. */
  #thinOut(): void {
    this.#marks = this.#marks.flatMap((mark, i, all): Mark[] => {
      if (i % 2 === 0) return [];
      const dropped = all[i - 1]!;
      const isInexact = dropped.isLate || dropped.isAfterJump || mark.timeMs - dropped.timeMs > 1000;
      return [isInexact ? { ...mark, isLate: true } : mark];
    });
  }

  /**
   * Returns the marks for a backup segment from `after` to `lastIndex`, which must not be beyond {@link last}. Their
   * times never decrease, and the final mark is normally at `lastIndex`. If the clock went backwards, the list stops
   * earlier. The first mark after the jump gets its own segment, so that the segment names show the times on both sides
   * of the jump.
   */
  between(after: Point, lastIndex: number): Mark[] {
    const marks: Mark[] = [];
    let previous = after;
    for (const mark of this.#marks) {
      if (previous.index === lastIndex) break;
      if (mark.index <= previous.index) continue;
      const times = { previousMs: previous.timeMs, timeMs: mark.timeMs };
      if (isStepBack(times) && marks.length > 0) break;
      const timeMs = nextTimeMs(times);
      marks.push(
        mark.index <= lastIndex
          ? { ...mark, timeMs }
          : { index: lastIndex, timeMs, revision: previous.revision, isLate: true },
      );
      if (isStepBack(times)) break;
      previous = marks.at(-1)!;
    }
    return marks;
  }

  /** Drops the marks before `index`, but always keeps the last mark. */
  dropBefore(index: number): void {
    this.#marks = this.#marks.slice(this.#marks.findIndex((mark) => mark.index >= index));
  }
}
