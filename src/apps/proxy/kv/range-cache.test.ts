import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { RangeRequest } from "../../../base/proto/generated/rpc.ts";
import { RangeCache } from "./range-cache.ts";

const NO_END = new Uint8Array(0);
const read = (key: string, rangeEnd = "", revision = 0): RangeRequest =>
  RangeRequest.create({ key: utf8(key), rangeEnd: utf8(rangeEnd), revision, serializable: true });

function answer(cache: RangeCache, request: RangeRequest): string | undefined {
  const found = cache.get(request);
  return typeof found === "object" ? utf8Text(found) : found;
}

test("a linearizable read fills the cache for the serializable one", () => {
  const cache = new RangeCache(new HandClock());
  cache.add(RangeRequest.create({ key: utf8("a") }), utf8("reply"));
  assert.equal(answer(cache, read("a")), "reply");
  assert.equal(answer(cache, read("b")), undefined);
  assert.equal(cache.size, 1);
});

test("a cached response expires after a second", () => {
  const clock = new HandClock();
  const cache = new RangeCache(clock);
  cache.add(read("a"), utf8("x"));
  clock.advance(999);
  assert.equal(answer(cache, read("a")), "x");
  clock.advance(1);
  assert.equal(answer(cache, read("a")), undefined);
  assert.equal(cache.size, 0);
});

test("a write invalidates cached keys and ranges that contain its key, but not reads at past revisions", () => {
  const cache = new RangeCache(new HandClock());
  const kept = [read("a"), read("c"), read("b", "", 5), read("b\0")];
  const dropped = [read("b"), read("a", "c"), read("a", "\0"), read("b", "b\0")];
  for (const request of [...kept, ...dropped]) cache.add(request, utf8("x"));
  cache.invalidate(utf8("b"), NO_END);
  for (const request of kept) assert.equal(answer(cache, request), "x", utf8Text(request.key));
  for (const request of dropped) assert.equal(answer(cache, request), undefined, utf8Text(request.rangeEnd));
});

test("a deleted range drops every read that overlaps it", () => {
  const cache = new RangeCache(new HandClock());
  for (const request of [read("a"), read("m"), read("k", "n"), read("z")]) cache.add(request, utf8("x"));
  cache.invalidate(utf8("l"), utf8("\0"));
  assert.equal(answer(cache, read("a")), "x");
  for (const request of [read("m"), read("k", "n"), read("z")]) assert.equal(answer(cache, request), undefined);
});

test("after a compaction, older revisions are rejected and reads at the latest revision stay cached", () => {
  const cache = new RangeCache(new HandClock());
  cache.add(read("a", "", 3), utf8("old"));
  cache.compact(5);
  assert.equal(answer(cache, read("a", "", 3)), "compacted");
  assert.equal(answer(cache, read("b", "", 4)), "compacted");
  assert.equal(answer(cache, read("a", "", 5)), undefined);
  cache.add(read("a"), utf8("new"));
  assert.equal(answer(cache, read("a")), "new");
});

test("the least recently used entries are evicted first, by count and by bytes", () => {
  const byCount = new RangeCache(new HandClock(), 2);
  byCount.add(read("a"), utf8("1"));
  byCount.add(read("b"), utf8("2"));
  answer(byCount, read("a"));
  byCount.add(read("c"), utf8("3"));
  assert.deepEqual(
    ["a", "b", "c"].map((key) => answer(byCount, read(key))),
    ["1", undefined, "3"],
  );
  const byBytes = new RangeCache(new HandClock(), 100, 1000);
  const isKept = (key: string): boolean => byBytes.get(read(key)) !== undefined;
  byBytes.add(read("a"), new Uint8Array(600));
  byBytes.add(read("b"), new Uint8Array(600));
  byBytes.add(read("c"), new Uint8Array(1001));
  assert.deepEqual(["a", "b", "c"].map(isKept), [false, true, false]);
  const long = "d".repeat(200);
  byBytes.add(read(long), new Uint8Array(1));
  assert.deepEqual(["b", long].map(isKept), [false, true], "what was asked takes memory too, three times");
});

test("a cached response does not retain the buffer that it came from", () => {
  const cache = new RangeCache(new HandClock());
  cache.add(read("a"), new Uint8Array(65_536).subarray(0, 100));
  assert.equal((cache.get(read("a")) as Uint8Array).buffer.byteLength, 100);
});

test("random reads and writes match a naive list implementation", (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  let state = seed || 1;
  const dice = (bound: number): number => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
  const cache = new RangeCache(new HandClock(), 10_000);
  const naive = new Map<string, { readonly request: RangeRequest; readonly reply: string }>();
  const letter = (): string =>
    String.fromCharCode(97 + dice(6)) + (dice(2) === 0 ? "" : String.fromCharCode(97 + dice(3)));
  const holds = (request: RangeRequest, start: string, end: string | undefined): boolean => {
    const key = utf8Text(request.key);
    const rangeEnd = utf8Text(request.rangeEnd);
    const last = rangeEnd === "" ? `${key}\0` : rangeEnd === "\0" ? undefined : rangeEnd;
    return (
      (last === undefined || start < last) && (end === undefined || key < end) && (last === undefined || key < last)
    );
  };
  for (let step = 0; step < 3000; step++) {
    const key = letter();
    const rangeEnd = [" ", letter(), "\0"][dice(3)]!.trim();
    const request = read(key, rangeEnd);
    const id = `${key} ${rangeEnd}`;
    if (dice(3) > 0) {
      cache.add(request, utf8(String(step)));
      naive.set(id, { request, reply: String(step) });
    } else {
      const end = rangeEnd === "" ? `${key}\0` : rangeEnd === "\0" ? undefined : rangeEnd;
      cache.invalidate(request.key, request.rangeEnd);
      if (end === undefined || key < end)
        for (const [each, entry] of naive) if (holds(entry.request, key, end)) naive.delete(each);
    }
    const asked = read(letter(), ["", letter(), "\0"][dice(3)]!);
    const expected = naive.get(`${utf8Text(asked.key)} ${utf8Text(asked.rangeEnd)}`)?.reply;
    assert.equal(answer(cache, asked), expected, `step ${step}`);
  }
});

test("a read at a past revision also expires after a second", () => {
  const clock = new HandClock();
  const cache = new RangeCache(clock);
  cache.add(read("a", "", 5), utf8("x"));
  assert.equal(answer(cache, read("a", "", 5)), "x");
  clock.advance(1000);
  assert.equal(answer(cache, read("a", "", 5)), undefined);
});

test("a compaction is remembered for only a second, since the cluster may be restored", () => {
  const clock = new HandClock();
  const cache = new RangeCache(clock);
  cache.add(read("a", "", 3), utf8("old"));
  cache.compact(500);
  clock.advance(1000);
  assert.equal(answer(cache, read("a", "", 3)), undefined);
  cache.compact(5);
  assert.deepEqual([answer(cache, read("a", "", 4)), answer(cache, read("a", "", 6))], ["compacted", undefined]);
});

test("a write invalidates an entry even after another entry of the same range was removed", () => {
  const clock = new HandClock();
  const cache = new RangeCache(clock);
  cache.add(read("a"), utf8("x"));
  clock.advance(1000);
  cache.add({ ...read("a"), limit: 1 }, utf8("x"));
  assert.equal(answer(cache, read("a")), undefined);
  cache.invalidate(utf8("a"), NO_END);
  assert.equal(answer(cache, { ...read("a"), limit: 1 }), undefined);
});

test("a response that replaces another counts once against the byte limit", () => {
  const cache = new RangeCache(new HandClock(), 10, 100);
  for (let i = 0; i < 20; i++) cache.add(read("a"), utf8("reply"));
  assert.equal(answer(cache, read("a")), "reply");
});

test("a write blocks caching of older responses for at least half a minute, but not forever", () => {
  for (const writtenMs of [0, 29_999, 45_000, 500_000]) {
    const clock = new HandClock();
    const cache = new RangeCache(clock);
    const isKept = (key: string): boolean => {
      cache.add(read(key), utf8("reply"), 7);
      return answer(cache, read(key)) !== undefined;
    };
    clock.advance(writtenMs);
    // More writes than are tracked individually, so they block all keys.
    for (let revision = 1000; revision < 4000; revision++) cache.invalidate(utf8("a"), NO_END, revision);
    clock.advance(29_999);
    assert.deepEqual([isKept("a"), isKept("b")], [false, false]);
    // Writes go on in the restored cluster.
    for (const revision of [6, 7, 8]) {
      clock.advance(10_001);
      cache.invalidate(utf8("c"), NO_END, revision);
    }
    assert.deepEqual([isKept("a"), isKept("b"), isKept("c")], [true, true, false], `written at ${writtenMs} ms`);
  }
});

test("a pending read that one write has invalidated is not scanned by later writes", async () => {
  const cache = new RangeCache(new HandClock());
  const key = Uint8Array.of(1);
  await cache.reading(key, new Uint8Array(0), async (read) => {
    cache.invalidate(key, new Uint8Array(0));
    assert.equal(read.isOld, true);
    Object.defineProperty(read, "start", { get: () => assert.fail("looked at") });
    cache.invalidate(key, new Uint8Array(0));
  });
});

test("at most 1024 pending reads are tracked, and responses to further ones are not cached", async () => {
  const cache = new RangeCache(new HandClock());
  let looks = 0;
  const reads = Array.from({ length: 3000 }, (_, i) =>
    cache.reading(utf8(`r${i}`), NO_END, async (read) => {
      const { start } = read;
      Object.defineProperty(read, "start", {
        get() {
          looks++;
          return start;
        },
      });
      return read;
    }),
  );
  cache.invalidate(utf8("w"), NO_END);
  assert.equal(looks, 1024);
  assert.equal((await Promise.all(reads)).filter(({ isOld }) => !isOld).length, 1024);
  assert.equal(await cache.reading(utf8("r"), NO_END, async ({ isOld }) => isOld), false);
});
