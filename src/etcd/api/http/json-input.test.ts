import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { FakeCall } from "../../../../test/support/fake-call.ts";
import { steppedClock } from "../../../../test/support/stepped-clock.ts";
import { utf8 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { LongJobs } from "../../../base/io/long-jobs.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { Semaphore } from "../../../base/io/semaphore.ts";
import { TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { MessageCodec } from "../../../base/proto/message-codec.ts";
import { Charge } from "../../../wire/socket/charge.ts";
import { JsonInput } from "./json-input.ts";

class CountingClock extends NodeClock {
  turns = 0;
  #nowMs = 0;

  /** Advances on every call, like a busy event loop, so that no idle iteration between two time slices is counted. */
  override now(): number {
    this.#nowMs += 10;
    return this.#nowMs;
  }

  override nextTurn(callback: () => void): void {
    this.turns++;
    super.nextTurn(callback);
  }
}

/** Returns the input of a client that sends `text` and then waits for a response. */
function openStream(text: string, chunkBytes: number, clock: Clock, jobs = new LongJobs(clock)): JsonInput {
  const source = (async function* () {
    for (let at = 0; at < text.length; at += chunkBytes) yield utf8(text.slice(at, at + chunkBytes));
    assert.fail("waits for more than was sent");
  })();
  return new JsonInput(
    { chunks: source, announcedBytes: 0, charge: new Charge(), caller: new FakeCall() },
    TxnRequest as MessageCodec<object>,
    { bytesMax: 1 << 20, clock, jobs, conversions: new Semaphore({ activeMax: 2 }) },
  );
}

test("a large stream message is returned as soon as its last chunk arrives", async () => {
  const text = JSON.stringify({ compare: [{ key: "AAAA".repeat(40_000) }] });
  const input = openStream(text + text, 16_384, new NodeClock());
  for (let i = 0; i < 2; i++) {
    const read = await input.next();
    assert.ok(read.kind === "message");
    assert.deepEqual(TxnRequest.decode(read.bytes).compare[0]!.key, new Uint8Array(120_000));
  }
});

test("the input yields to the event loop while a stream delivers many requests at once", async () => {
  const clock = new CountingClock();
  const input = openStream("{}".repeat(10_000), 65_536, clock);
  for (let i = 0; i < 10_000; i++) assert.equal((await input.next()).kind, "message");
  assert.ok(clock.turns >= 50 && clock.turns < 200, `${clock.turns}`);
});

test("the input yields to the event loop while it converts a request with many small messages", async () => {
  for (const [field, bytesEach] of [
    ["compare", 2],
    ["unknown", 0],
  ] as const) {
    const clock = new CountingClock();
    const body = utf8(`{"${field}":[${"{},".repeat(99_999)}{}]}`);
    const source = (async function* () {
      yield body;
    })();
    const input = new JsonInput(
      { chunks: source, announcedBytes: 0, charge: new Charge(), caller: new FakeCall() },
      TxnRequest as MessageCodec<object>,
      {
        bytesMax: 1 << 20,
        clock,
        jobs: new LongJobs(clock),
        conversions: new Semaphore({ activeMax: 2 }),
      },
    );
    const read = await input.next();
    assert.ok(read.kind === "message");
    assert.equal(read.bytes.length, 100_000 * bytesEach);
    // The iterations for scanning the value, plus those for converting it.
    assert.ok(clock.turns >= 4 + 17, `${clock.turns}`);
    assert.deepEqual(await input.next(), { kind: "end" });
  }
});

test("large requests share one time budget, and a small request does not wait for them", async () => {
  const { clock, nextTurn } = steppedClock();
  let nowMs = 0;
  // Each chunk fills one time slice.
  const jobs = new LongJobs({ ...clock, now: () => (nowMs += 10) });
  let read = 0;
  const large = JSON.stringify({ compare: [{ key: "AAAA".repeat(10_000) }] });
  for (let i = 0; i < 20; i++)
    void openStream(large, 65_536, clock, jobs)
      .next()
      .then(() => read++);
  await settled();
  assert.equal((await openStream("{}", 2, clock, jobs).next()).kind, "message");
  assert.equal(read, 0);
  for (let turn = 0; turn < 100; turn++) {
    const before: number = read;
    nextTurn();
    await settled();
    assert.ok(read <= before + 1);
  }
  assert.equal(read, 20);
});
