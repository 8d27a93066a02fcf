/**
 * Checks whether a sequence of calls to one key is linearizable. Uses Wing and Gong's search with Lowe's cache of
 * visited states ("Testing for linearizability", 2017; the algorithm of porcupine). It knows only the revisions that
 * the calls returned, so it is an independent check of the other checkers.
 *
 * A call takes effect at one instant between its start and its end. A call with an unknown outcome takes effect at any
 * time after its start, or never.
 *
 * Worked example: put(1) 0..10, get->none 5..6, get->1 7..8 is linearizable (get, put, get); with the gets exchanged it
 * is not.
 */

export type KeyCall =
  | { readonly kind: "put"; readonly value: string }
  | { readonly kind: "delete" }
  | { readonly kind: "get"; readonly result: string | undefined }
  /** Puts `value` if the key holds `expected`; `succeeded` is undefined when unknown. */
  | {
      readonly kind: "cas";
      readonly expected: string | undefined;
      readonly value: string;
      readonly succeeded: boolean | undefined;
    };

export interface TimedCall {
  readonly call: KeyCall;
  /** Order of events, each number used once. */
  readonly start: number;
  /** Infinity: no outcome is known. */
  readonly end: number;
}

const ABSENT = undefined;

/** The state after a call, or null when the call cannot have happened in this state. */
function apply(state: string | undefined, call: KeyCall): string | undefined | null {
  switch (call.kind) {
    case "put":
      return call.value;
    case "delete":
      return ABSENT;
    case "get":
      return call.result === state ? state : null;
    case "cas": {
      const matches = state === call.expected;
      if (call.succeeded !== undefined && call.succeeded !== matches) return null;
      return matches ? call.value : state;
    }
  }
}

/** `initial`: what the key held before. */
export function isLinearizable(history: readonly TimedCall[], initial: string | undefined = ABSENT): boolean {
  const needed = withoutIdle(history);
  if (hasOrder(needed, initial)) return true;
  // A write that no read observed may still explain why a compare-and-swap failed.
  const hasFailed = history.some(({ call }) => call.kind === "cas" && call.succeeded === false);
  return hasFailed && needed.length < history.length && hasOrder(history, initial);
}

function hasOrder(history: readonly TimedCall[], initial: string | undefined): boolean {
  // Reads without an outcome constrain nothing.
  const calls = history
    .filter(({ call, end }) => end !== Number.POSITIVE_INFINITY || call.kind !== "get")
    .sort((a, b) => a.start - b.start);
  const n = calls.length;
  const done = new Uint8Array(n);
  const seen = new Set<string>();
  interface Frame {
    readonly state: string | undefined;
    /** The call that was chosen last here; -1 at first. */
    chosen: number;
    /** No call before this one is open. */
    readonly first: number;
  }
  let left = calls.filter(({ end }) => end !== Number.POSITIVE_INFINITY).length;
  const stack: Frame[] = [{ state: initial, chosen: -1, first: 0 }];
  while (stack.length > 0) {
    if (left === 0) return true;
    const frame = stack.at(-1)!;
    if (frame.chosen >= 0) {
      done[frame.chosen] = 0;
      if (calls[frame.chosen]!.end !== Number.POSITIVE_INFINITY) left++;
    }
    const next = nextChoice(calls, done, frame.first, frame.chosen, frame.state);
    if (next === undefined) {
      stack.pop();
      continue;
    }
    frame.chosen = next.call;
    done[next.call] = 1;
    if (calls[next.call]!.end !== Number.POSITIVE_INFINITY) left--;
    let first = frame.first;
    while (first < n && done[first] === 1) first++;
    const memory = `${first}:${open(done, first)}:${next.state ?? ""}:${next.state === undefined}`;
    if (seen.has(memory)) continue;
    seen.add(memory);
    stack.push({ state: next.state, chosen: -1, first });
  }
  return left === 0;
}

/**
 * Drops the calls that need not have taken effect: their outcome is unknown, and no read observed their write. Each
 * would double the search.
 */
function withoutIdle(history: readonly TimedCall[]): TimedCall[] {
  const seen = new Set<string | undefined>();
  for (const { call } of history) {
    if (call.kind === "get") seen.add(call.result);
    if (call.kind === "cas") seen.add(call.expected);
  }
  return history.filter(
    ({ call, end }) =>
      end !== Number.POSITIVE_INFINITY ||
      (call.kind !== "get" && seen.has(call.kind === "delete" ? ABSENT : call.value)),
  );
}

/** Encodes as text which calls after the first open one are already linearized. */
function open(done: Uint8Array, first: number): string {
  let last = done.length;
  while (last > first && done[last - 1] === 0) last--;
  return done.subarray(first, last).join("");
}

/** The next call after `after` that can be linearized first among the remaining ones. */
function nextChoice(
  calls: readonly TimedCall[],
  done: Uint8Array,
  first: number,
  after: number,
  state: string | undefined,
): { readonly call: number; readonly state: string | undefined } | undefined {
  // A call may come first when it began before any open one ended.
  let earliestEnd = Number.POSITIVE_INFINITY;
  for (let i = first; i < calls.length; i++) {
    const { start, end } = calls[i]!;
    if (start > earliestEnd) break;
    if (done[i] === 0) earliestEnd = Math.min(earliestEnd, end);
  }
  for (let i = Math.max(first, after + 1); i < calls.length; i++) {
    const { start, call } = calls[i]!;
    if (start > earliestEnd) return undefined;
    if (done[i] === 1) continue;
    const result = apply(state, call);
    if (result !== null) return { call: i, state: result };
  }
  return undefined;
}
