/**
 * Decides whether two endpoints are replicas of one Raft log, from samples that doctor took in consecutive rounds
 * (comparison-survey.ts). Writes go on meanwhile, so no two samples need to be at the same Raft index. Instead, if one
 * member's state is the same in the first and the last round, it is the state at every index in between, and the other
 * member must have it there.
 */
import type { Difference } from "./survey.ts";

/** Parts of a member's state by name, each as a set of texts. A part that could not be read is undefined. */
export type Parts = Readonly<Record<string, readonly string[] | undefined>>;

export interface StateSample {
  /** True if a linearizable read succeeded just before the sample. */
  readonly isCurrent: boolean;
  /** The applied index before the state was read, and the commit index afterwards. The state is from in between. */
  readonly fromIndex: number;
  readonly toIndex: number;
  readonly term: number;
  readonly leaderId: string | undefined;
  /** What all members at one Raft index share. */
  readonly replicated: Parts;
  /** What one process reports at each of its addresses. */
  readonly own: Parts;
}

export interface SampledEndpoint {
  readonly url: string;
  readonly memberId: string;
  /** One sample for each round. A round starts after the previous one has ended on all endpoints. */
  readonly samples: readonly StateSample[];
}

export const ROUNDS = 3;
const TEXTS_SHOWN_MAX = 3;

/** True if the latest samples leave nothing to explain, so that no further round is needed. */
export function isAlike(a: SampledEndpoint, b: SampledEndpoint): boolean {
  const [x, y] = [a.samples.at(-1), b.samples.at(-1)];
  if (x === undefined || y === undefined) return false;
  const kinds = a.memberId === b.memberId ? (["replicated", "own"] as const) : (["replicated"] as const);
  return x.leaderId === y.leaderId && kinds.every((kind) => differingParts([x[kind]], [y[kind]]).length === 0);
}

/** Returns how two endpoints differ, or undefined if the samples prove no difference. */
export function differenceOf(a: SampledEndpoint, b: SampledEndpoint): Difference | undefined {
  if (a.samples.length < ROUNDS || b.samples.length < ROUNDS) return isAlike(a, b) ? undefined : found("unknown", []);
  function found(kind: Difference["kind"], evidence: readonly string[]): Difference {
    return { kind, ends: [a, b].map(({ url, memberId }) => ({ url, memberId })), evidence };
  }
  const parts = (kind: "own" | "replicated"): string[] =>
    differingParts(
      a.samples.map((sample) => sample[kind]),
      b.samples.map((sample) => sample[kind]),
    ).map(({ name, texts }) => `${name}: ${texts[0]} at ${a.url}, but ${texts[1]} at ${b.url}`);
  const separation = [...twoLeaders(a, b), ...missedEntries(a, b), ...missedEntries(b, a)];
  if (a.memberId === b.memberId) {
    const evidence = [...parts("own"), ...parts("replicated"), ...separation];
    return evidence.length > 0 ? found("copies", evidence) : undefined;
  }
  if (separation.length > 0) return found("split", [...separation, ...parts("replicated")]);
  if (!encloses(a, b) || !encloses(b, a)) return isAlike(a, b) ? undefined : found("unknown", []);
  const evidence = parts("replicated");
  return evidence.length > 0 ? found("state", evidence) : undefined;
}

/** True if the middle sample of `inner` lies between the first and the last sample of `outer` in the Raft log. */
function encloses(outer: SampledEndpoint, inner: SampledEndpoint): boolean {
  const middle = inner.samples[1]!;
  return outer.samples[0]!.toIndex <= middle.fromIndex && middle.toIndex <= outer.samples.at(-1)!.fromIndex;
}

/** Raft elects at most one leader in a term. */
function twoLeaders(a: SampledEndpoint, b: SampledEndpoint): string[] {
  const isDisputed = a.samples.every(({ term, leaderId }, at) => {
    const other = b.samples[at]!;
    return term === other.term && leaderId !== undefined && other.leaderId !== undefined && leaderId !== other.leaderId;
  });
  const [x, y] = [a.samples[0]!, b.samples[0]!];
  return isDisputed ? [`the leader of term ${x.term} is ${x.leaderId} at ${a.url}, but ${y.leaderId} at ${b.url}`] : [];
}

/** After a linearizable read, a member has every entry that any member of its cluster had applied before. */
function missedEntries(ahead: SampledEndpoint, behind: SampledEndpoint): string[] {
  const later = behind.samples.slice(1);
  if (!later.every(({ isCurrent, toIndex }, at) => isCurrent && toIndex < ahead.samples[at]!.fromIndex)) return [];
  const [reached, applied] = [later[0]!.toIndex, ahead.samples[0]!.fromIndex];
  return [
    `${behind.url} served a linearizable read at Raft index ${reached}, after ${ahead.url} had applied ${applied}`,
  ];
}

/** Returns the parts in which one side has a text in every round, and the other side in none. */
function differingParts(a: readonly Parts[], b: readonly Parts[]): { name: string; texts: string[] }[] {
  return Object.keys(a[0]!).flatMap((name) => {
    if ([...a, ...b].some((parts) => parts[name] === undefined)) return [];
    const [x, y] = [a.map((parts) => new Set(parts[name])), b.map((parts) => new Set(parts[name]))];
    const only = (has: Set<string>[], lacks: Set<string>[]): string[] =>
      [...has[0]!].filter((text) => has.every((set) => set.has(text)) && !lacks.some((set) => set.has(text)));
    const texts = [only(x, y), only(y, x)];
    return texts.some(({ length }) => length > 0) ? [{ name, texts: texts.map(listText) }] : [];
  });
}

function listText(texts: readonly string[]): string {
  if (texts.length === 0) return "not";
  const more = texts.length > TEXTS_SHOWN_MAX ? ` and ${texts.length - TEXTS_SHOWN_MAX} more` : "";
  return texts.slice(0, TEXTS_SHOWN_MAX).join(", ") + more;
}
