/**
 * What the key index costs with keys of several shapes, and its longest single steps. Run:
 *
 *     node --import tsx bench/key-index.ts [keys]
 *
 * The longest steps include garbage collections.
 */
import { latin1, utf8 } from "../src/base/bytes.ts";
import { KeyEntry } from "../src/core/mvcc/key-entry.ts";
import { KeyIndex } from "../src/core/mvcc/key-index.ts";
import { FROM_KEY } from "../src/core/mvcc/ordered-keys.ts";
import { scattered } from "./scattered.ts";

const KEYS = Number(process.argv[2] ?? 1_000_000);
const SLICE_ENTRIES = 20_000;

const SHAPES: Readonly<Record<string, (i: number) => string>> = {
  ascending: (i) => `/queue/${String(i).padStart(10, "0")}`,
  pods: (i) => `/registry/pods/namespace-${i % 100}/web-${scattered(i)}`,
  "one suffix": (i) => `/services/${scattered(i)}/status`,
};

/** Calls `step` until it returns true. Milliseconds of all steps and of the longest. */
function timed(step: () => boolean): string {
  const startMs = performance.now();
  let longestMs = 0;
  for (let isDone = false, beforeMs = startMs; !isDone; ) {
    isDone = step();
    const nowMs = performance.now();
    longestMs = Math.max(longestMs, nowMs - beforeMs);
    beforeMs = nowMs;
  }
  return `${(performance.now() - startMs).toFixed(0)} / ${longestMs.toFixed(0)}`.padStart(14);
}

function fill(index: KeyIndex, keys: readonly string[]): string {
  let i = 0;
  return timed(() => {
    const key = keys[i++]!;
    if (index.get(key) === undefined) index.create(new KeyEntry(key, i, 0, i, 1, 100));
    return i === keys.length;
  });
}

function list(index: KeyIndex): string {
  let next: string | undefined = "";
  return timed(() => {
    next = index.collect(next!, FROM_KEY, KEYS, 0, { add: () => undefined }, SLICE_ENTRIES);
    return next === undefined;
  });
}

console.log(`${KEYS} keys, ms in all / of the longest step, node ${process.version}`);
console.log("".padEnd(12) + ["create", "first list", "second list"].map((name) => name.padStart(14)).join(""));
for (const [name, keyOf] of Object.entries(SHAPES)) {
  // Flat strings, as those made of a request's bytes.
  const keys = Array.from({ length: KEYS }, (_, i) => latin1(utf8(keyOf(i))));
  const index = new KeyIndex();
  const results = [fill(index, keys), list(index), list(index)];
  console.log(name.padEnd(12) + results.join(""));
}
