import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { LogIndex, type RecordPlace } from "./log-index.ts";

type Logged = RecordPlace & { index: number; term: number };
type Step = ["append" | "replace" | "ownSnapshot" | "receivedSnapshot" | "cut", ...number[]];

/** Adds records at successive offsets to the indexes, and models the resulting Raft log as a plain list. */
class Writer {
  log: Logged[] = [];
  #offset = 0;
  #segment = 0;
  #term = 1;
  #lastIndex = 0;
  /** One index for each segment. */
  parts = [new LogIndex()];
  whole = new LogIndex();

  get path() {
    return `${this.#segment}`.padStart(4, "0");
  }

  append(count: number, bytes: number) {
    for (let i = 0; i < count; i++) {
      const entry = { index: ++this.#lastIndex, term: this.#term };
      const place = { path: this.path, offset: this.#offset, crc: 0, end: this.#offset + bytes };
      this.#offset = place.end;
      this.log.push({ ...entry, ...place });
      for (const index of [this.whole, this.parts.at(-1)!]) index.noteEntry(entry, place);
    }
  }

  replace(count: number, bytes: number) {
    this.#term++;
    this.#lastIndex -= this.log.splice(Math.max(0, this.log.length - count)).length;
    this.append(1, bytes);
  }

  ownSnapshot(back: number) {
    const entry = this.log.at(-back);
    if (entry !== undefined) this.#snapshot(entry);
  }

  /** Adds a leader's snapshot, which lies after the end of the log or replaces its last entries. */
  receivedSnapshot(ahead: number) {
    this.#lastIndex += Math.max(ahead, 1 - this.log.length);
    this.log = [];
    this.#snapshot({ index: this.#lastIndex, term: ++this.#term });
  }

  #snapshot(id: { index: number; term: number }) {
    for (const index of [this.whole, this.parts.at(-1)!]) index.noteSnapshot(id, this.path);
  }

  cut() {
    this.#segment++;
    this.#offset = 0;
    this.parts.push(new LogIndex());
  }
}

function assertDescribes(index: LogIndex, log: Logged[]) {
  assert.equal(
    index.spans.reduce((sum, span) => sum + span.lastIndex - span.firstIndex + 1, 0),
    log.length,
  );
  for (const entry of log) {
    const span = index.spanOf(entry.index)!;
    assert.deepEqual([span.term, span.path], [entry.term, entry.path]);
    assert.ok(span.offset <= entry.offset && entry.end <= span.end);
    assert.equal(span.offset === entry.offset, span.firstIndex === entry.index);
  }
}

const count = fc.integer({ min: 1, max: 12 });
const bytes = fc.constantFrom(100, 300_000, 2_000_000);
const steps = fc.array(
  fc.oneof(
    { weight: 3, arbitrary: fc.tuple(fc.constant("append" as const), count, bytes) },
    fc.tuple(fc.constant("replace" as const), count, bytes),
    fc.tuple(fc.constant("ownSnapshot" as const), count),
    fc.tuple(fc.constant("receivedSnapshot" as const), fc.integer({ min: -5, max: 5 })),
    fc.tuple(fc.constant("cut" as const)),
  ),
  { maxLength: 25, size: "max" },
);

function written(list: Step[]) {
  const writer = new Writer();
  for (const [name, ...args] of list) writer[name](args[0]!, args[1]!);
  return writer;
}

test("LogIndex describes the Raft log, whether it is built in one pass or from the newest segment backwards", async () => {
  const property = fc.property(steps, (list) => {
    const { whole, parts, log } = written([...list, ["append", 1, 100]]);
    assertDescribes(whole, log);
    const backwards = parts.pop()!;
    while (parts.length > 0 && !backwards.isCut) {
      for (const { firstIndex, term } of backwards.spans) assert.equal(whole.spanOf(firstIndex)?.term, term);
      backwards.prepend(parts.pop()!);
    }
    assertDescribes(backwards, log);
  });
  await fc.assert(property, { seed: 1, numRuns: 1000 });
});

test("forgetThrough() leaves the entries of later segments", async () => {
  const property = fc.property(steps, fc.constantFrom("0000", "0001"), (list, path) => {
    const { whole, log } = written([...list, ["append", 1, 100]]);
    whole.forgetThrough(path);
    assertDescribes(
      whole,
      log.filter((entry) => entry.path > path),
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 1000 });
});

test("a span holds at most a mebibyte or 4096 entries, or a single larger entry", () => {
  const lengths = (...list: Step[]) => written(list).whole.spans.map((span) => span.lastIndex - span.firstIndex + 1);
  assert.deepEqual(lengths(["append", 5000, 100]), [4096, 904]);
  assert.deepEqual(lengths(["append", 7, 300_000], ["append", 2, 2_000_000]), [3, 3, 1, 1, 1]);
});

test("bytesFrom() counts whole spans up to the end", () => {
  const { whole } = written([["append", 7, 300_000]]);
  assert.deepEqual(
    [0, 1, 3, 4, 7, 8].map((index) => whole.bytesFrom(index)),
    [undefined, 2_100_000, 2_100_000, 1_200_000, 300_000, undefined],
  );
});

test("termBefore() knows the term of the snapshot that the log follows", () => {
  const { whole } = written([
    ["append", 3, 100],
    ["receivedSnapshot", 7],
    ["replace", 0, 100],
    ["append", 1, 100],
  ]);
  assert.deepEqual(
    [3, 10, 11, 12, 13].map((index) => whole.termBefore(index)),
    [undefined, undefined, 2, 3, undefined],
  );
});

test("lastIndexUpToTerm() skips whole terms, and stops where the index begins", () => {
  const { whole } = written([
    ["receivedSnapshot", 10],
    ["append", 10, 300_000],
    ["replace", 2, 100],
    ["append", 5, 100],
  ]);
  assert.deepEqual(
    [3, 2, 1].map((term) => whole.lastIndexUpToTerm(22, term)),
    [22, 18, 10],
  );
  assert.equal(whole.lastIndexUpToTerm(5, 1), 5);
});
