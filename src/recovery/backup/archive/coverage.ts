/**
 * Computes the restorable periods of a backup history from its object names. Memory use grows with the number of gaps,
 * not with the number of segments.
 */
import {
  announcesOutage,
  comparePositions,
  isMerged,
  isStepBack,
  nextTimeMs,
  type Point,
  pointOf,
  type SegmentName,
} from "./object-names.ts";

export interface Period {
  readonly from: Point;
  readonly to: Point;
}

/** A sequence of segments that covers the entries after `afterIndex` without a gap. */
interface Run {
  readonly afterIndex: number;
  /** The index at which the run started, according to the name of its first segment. */
  readonly startIndex: number;
  /**
   * The end index of the first segment whose name says that a base for it already existed. Infinity if there is none.
   */
  readonly restorableIndex: number;
  readonly end: Point;
}

export class Coverage {
  /** The backward steps of the clock, each from the last point before the step to the first point after it. */
  readonly clockSteps: Period[] = [];
  readonly outageStarts: Point[] = [];
  readonly #runs: Run[] = [];

  /** Adds a segment. Segments must be added in key order, and may overlap. */
  add(segment: SegmentName): void {
    let { afterIndex, startIndex, timeMs, revision } = segment;
    const { end } = this;
    if (end !== undefined && announcesOutage(segment, end)) this.outageStarts.push(pointOf(segment));
    // A merged segment (several segments in one object) never spans a clock step. Drop apparent steps within its range,
    // which come from another writer's delayed upload.
    while (isMerged(segment) && (this.clockSteps.at(-1)?.to.index ?? -1) > afterIndex) this.clockSteps.pop();
    const hasStepped = end !== undefined && !isMerged(segment) && isStepBack({ previousMs: end.timeMs, timeMs });
    if (hasStepped) this.clockSteps.push({ from: end, to: pointOf(segment) });
    let restorableIndex = segment.isRestorable ? segment.index : Number.POSITIVE_INFINITY;
    while ((this.#runs.at(-1)?.end.index ?? -1) >= afterIndex) {
      const run = this.#runs.pop()!;
      if (run.afterIndex <= afterIndex) ({ afterIndex, startIndex } = run);
      restorableIndex = Math.min(restorableIndex, run.restorableIndex);
      if (!hasStepped) timeMs = nextTimeMs({ previousMs: run.end.timeMs, timeMs });
      revision = Math.max(revision, run.end.revision);
    }
    this.#runs.push({ afterIndex, startIndex, restorableIndex, end: { index: segment.index, timeMs, revision } });
  }

  /** The end of the archived log, restorable or not. */
  get end(): Point | undefined {
    return this.#runs.at(-1)?.end;
  }

  /**
   * Returns the restorable periods. Each runs from a base to the end of the gapless log after it. `bases` must be in
   * key order.
   */
  periods(bases: readonly Point[]): Period[] {
    const periods: Period[] = [];
    let previousRun: Run | undefined;
    for (const base of bases) {
      const run = this.#runs.find((each) => covers(each, base));
      const from = run !== undefined && run === previousRun ? periods.pop()!.from : pointOf(base);
      const end = run !== undefined && comparePositions(run.end, base) > 0 ? run.end : base;
      const to = {
        index: end.index,
        timeMs: nextTimeMs({ previousMs: base.timeMs, timeMs: end.timeMs }),
        revision: Math.max(end.revision, base.revision),
      };
      periods.push({ from, to });
      previousRun = run;
    }
    return periods;
  }

  /**
   * Returns the segments and bases that were written but are missing. A gap before a run's `startIndex` is not a loss,
   * because those entries were never uploaded.
   */
  losses(bases: readonly { readonly index: number }[], floorIndex: number): { index: number; problem: string }[] {
    return this.#runs.flatMap((run, i) => {
      const expected = Math.max(run.startIndex, floorIndex, this.#runs[i - 1]?.end.index ?? 0);
      if (run.afterIndex > expected)
        return {
          index: run.afterIndex,
          problem: `missing log segment with entries ${expected + 1} to ${run.afterIndex}`,
        };
      const index = run.restorableIndex;
      if (index >= (bases.find((base) => covers(run, base))?.index ?? Number.POSITIVE_INFINITY)) return [];
      return { index, problem: `missing base manifest for the log from entry ${index} on` };
    });
  }
}

function covers(run: Run, { index }: { readonly index: number }): boolean {
  return run.afterIndex <= index && index <= run.end.index;
}

/** Splits a period at each backward step of the clock. Within each part, times do not decrease. */
export function monotonicSpans(period: Period, clockSteps: readonly Period[]): Period[] {
  const spans: Period[] = [];
  let { from } = period;
  for (const step of clockSteps) {
    if (step.to.index <= period.from.index || step.to.index > period.to.index) continue;
    spans.push({ from, to: comparePositions(step.from, from) > 0 ? step.from : from });
    from = step.to;
  }
  return [...spans, { from, to: period.to }];
}
