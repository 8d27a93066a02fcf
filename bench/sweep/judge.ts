/** Decides which cells of the sweep are worse than etcd's, and which need another round. Pure. */

/** Milliseconds by the name of the figure, or why the workload failed. */
export type Outcome = { readonly figures: Readonly<Record<string, number>> } | { readonly failure: string };

/** One workload, measured on both servers. */
export interface Round {
  readonly etcd: Outcome;
  readonly ours: Outcome;
}

export interface Cell {
  readonly figure: string;
  /** Medians of the rounds. NaN if that server always failed. */
  readonly etcdMs: number;
  readonly oursMs: number;
  /** "suspect" needs another round. "failed" is a failure of etcd-ts in any round, whatever etcd did. */
  readonly verdict: "fine" | "suspect" | "worse" | "failed";
  /** The failure of etcd-ts if the verdict is "failed". Otherwise etcd's failure in the first round, if any. */
  readonly failure?: string | undefined;
}

const RATIO_MAX = 1.5;

/** Smaller differences are within the noise of a short run. */
export function floorMs(figure: string): number {
  if (/ p\d+$/.test(figure)) return 10;
  return figure === "CPU" || figure === "since the start" ? 500 : 100;
}

/** A figure is fine if its first round is. Otherwise the majority of three rounds decides. */
export function judge(rounds: readonly Round[]): Cell[] {
  const names = new Set(rounds.flatMap(({ ours }) => ("figures" in ours ? Object.keys(ours.figures) : [])));
  const cells = [...names].map((figure) => judgeFigure(figure, rounds));
  const failures = rounds.flatMap(({ ours }) => ("failure" in ours ? [ours.failure] : []));
  if (failures.length === 0) return cells;
  const etcdFailures = rounds.filter(({ etcd }) => "failure" in etcd).length;
  const failure = `failed in ${failures.length} of ${rounds.length} rounds (etcd in ${etcdFailures}): ${failures[0]}`;
  return [{ figure: "requests", etcdMs: Number.NaN, oursMs: Number.NaN, verdict: "failed", failure }, ...cells];
}

/** A failed round is repeated once, to see whether the failure is reproducible. It is reported either way. */
export function needsRound(rounds: readonly Round[]): boolean {
  if (rounds.length === 0) return true;
  const isOpen = ({ verdict }: Cell): boolean => verdict === "suspect" || (verdict === "failed" && rounds.length === 1);
  return rounds.length < 3 && judge(rounds).some(isOpen);
}

function judgeFigure(figure: string, rounds: readonly Round[]): Cell {
  const msOf = (outcome: Outcome): number => ("figures" in outcome ? outcome.figures[figure] : undefined) ?? Number.NaN;
  const pairs = rounds.map(({ etcd, ours }) => ({ etcd: msOf(etcd), ours: msOf(ours) }));
  const areWorse = pairs
    .filter(({ ours }) => !Number.isNaN(ours))
    .map(({ etcd, ours }) => ours > RATIO_MAX * etcd && ours - etcd > floorMs(figure));
  const worse = areWorse.filter(Boolean).length;
  const isCleared = areWorse[0] === false || areWorse.length - worse >= 2;
  return {
    figure,
    etcdMs: median(pairs.map(({ etcd }) => etcd)),
    oursMs: median(pairs.map(({ ours }) => ours)),
    verdict: worse >= 2 ? "worse" : isCleared ? "fine" : "suspect",
    failure: rounds.map(({ etcd }) => ("failure" in etcd ? etcd.failure : undefined))[0],
  };
}

/** For an even count, takes the lower of the middle values, because noise only adds time. */
function median(values: readonly number[]): number {
  const sorted = values.filter((value) => !Number.isNaN(value)).sort((a, b) => a - b);
  return sorted[(sorted.length - 1) >> 1] ?? Number.NaN;
}

/** One line of the output. */
export function cellText({ figure, etcdMs, oursMs, verdict, failure }: Cell): string {
  if (verdict === "failed") return failure!;
  const ms = (value: number): string => `${value.toFixed(value < 100 ? 1 : 0)} ms`;
  if (Number.isNaN(etcdMs)) return `${figure}: etcd-ts ${ms(oursMs)}, etcd failed: ${failure}`;
  const note = { fine: "", suspect: ", WORSE but not confirmed", worse: ", WORSE" }[verdict];
  return `${figure}: etcd ${ms(etcdMs)}, etcd-ts ${ms(oursMs)} (${(oursMs / etcdMs).toFixed(2)})${note}`;
}
