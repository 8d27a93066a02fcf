/**
 * Compares ranges run in tiny slices with the same ranges run synchronously. The requests are random and cover runs of
 * deleted keys, with writes and compactions between any two slices. Replay: SEED=<number>.
 */
import assert from "node:assert/strict";
import test from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { fuzzRounds } from "../../../../test/support/fuzz-rounds.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { concatBytes, EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  RequestOp,
  type SortOrder,
  type SortTarget,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import { ConditionalTxn } from "./conditional-txn.ts";
import { inOneBuffer } from "./encoded-chunks.ts";
import type { LargeResponse } from "./large-response.ts";
import { encodeRangeResponse, executeRange, type RangeSlice } from "./range.ts";
import { planRange } from "./range-plan.ts";
import { RangeStream } from "./range-stream.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { planReadonlyTxn } from "./txn.ts";

const header = new ResponseHeaderEncoder({ clusterId: 5n, memberId: 6n }, 7);
const TO_END = new Uint8Array(1);

class Run {
  readonly random: Prng;
  readonly store: Store;
  /** Number of keys, enough to fill more than one index block. */
  readonly keys: number;
  /** Number of transactions whose compares were evaluated in slices. */
  conditional = 0;

  constructor(random: Prng) {
    this.random = random;
    this.store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
    this.keys = 2 + random.integer(random.pick([10, 80, 600]));
    this.write(() => {
      for (let i = 0; i < this.keys; i++) if (random.chance(0.7)) this.put(i);
    });
    for (let i = random.integer(100); i > 0; i--) this.disturb();
  }

  key(i: number): string {
    return `k${String(i).padStart(3, "0")}`;
  }

  put(i: number): void {
    const size = this.random.integer(this.random.chance(0.9) ? 30 : 400);
    this.store.put(this.key(i), utf8(this.key(i)), new Uint8Array(size).fill(this.random.integer(4)), 0n);
  }

  write(changes: () => void): void {
    this.store.beginWrite();
    changes();
    this.store.endWrite();
    this.store.backend.endBatch();
  }

  /** Makes random changes, as may happen between two slices. */
  disturb(): void {
    const { random, store, keys } = this;
    if (random.chance(0.5)) {
      const from = random.integer(keys);
      const length = 1 + random.integer(keys / 2);
      this.write(() => {
        if (random.chance(0.15)) store.deleteRange(this.key(from), this.key(from + length));
        else for (let i = 0; i < 3; i++) this.put(random.integer(keys));
      });
    }
    if (random.chance(0.02) && store.revision > store.compactRevision) {
      store.scheduleCompaction(this.revision(store.compactRevision + 1));
      store.backend.endBatch();
    }
    if (random.chance(0.5)) compactionStep(store, 1 + random.integer(50));
  }

  revision(from = this.store.compactRevision): number {
    const low = Math.max(1, from);
    return low + this.random.integer(this.store.revision - low + 1);
  }

  slice(): RangeSlice {
    const { random } = this;
    return {
      keys: 1 + random.integer(20),
      bytes: random.integer(random.pick([1, 1000])),
      entries: 1 + random.integer(40),
    };
  }

  request(): RangeRequest {
    const { random, keys } = this;
    const from = random.integer(keys);
    const rangeEnd = random.chance(0.4) ? TO_END : utf8(this.key(from + 1 + random.integer(keys)));
    const request = RangeRequest.create({ key: utf8(this.key(from)), rangeEnd });
    if (random.chance(0.5)) request.revision = this.revision();
    if (random.chance(0.5)) request.limit = random.integer(random.pick([12, keys]));
    request.keysOnly = random.chance(0.25);
    request.countOnly = random.chance(0.1);
    return request;
  }

  sortAndFilter(request: RangeRequest): void {
    const { random } = this;
    const bound = (): number => (random.chance(0.15) ? this.revision() : 0);
    if (random.chance(0.5)) {
      request.sortOrder = random.integer(3) as SortOrder;
      request.sortTarget = random.integer(5) as SortTarget;
    }
    request.minModRevision = bound();
    request.maxModRevision = bound();
    request.minCreateRevision = bound();
    request.maxCreateRevision = bound();
  }

  /** Checks one range. Returns true if it ran in slices. */
  async range(request: RangeRequest): Promise<boolean> {
    const { store } = this;
    const expected = latin1(encodeRangeResponse(executeRange(store, request), header));
    const { result, large } = planRange(store, request, this.slice());
    if (large === undefined) {
      assert.equal(latin1(encodeRangeResponse(result!, header)), expected);
      return false;
    }
    assert.equal(await this.written(large), expected);
    return true;
  }

  async written(large: LargeResponse): Promise<string> {
    this.disturb();
    const reader = await this.store.backend.pin();
    while (!large.prepare(reader)) this.disturb();
    assert.ok(!this.store.isHeldBelow(Number.POSITIVE_INFINITY), "no compaction waits for who reads slowly");
    const bytes = large.messageBytes(header);
    const chunks: Uint8Array[] = [];
    while (!large.isWritten) {
      chunks.push(large.nextChunk(reader, header, 1 + this.random.integer(300))!);
      this.disturb();
    }
    large.close();
    reader.release();
    const message = concatBytes(chunks);
    assert.equal(message.length, bytes);
    return latin1(message);
  }

  /** Checks one transaction. Returns true if it ran in slices. */
  async txn(): Promise<boolean> {
    const { store, random, keys } = this;
    const opsOf = (length: number) =>
      Array.from({ length }, () => {
        const requestRange = this.request();
        this.sortAndFilter(requestRange);
        if (random.chance(0.2)) requestRange.rangeEnd = EMPTY_BYTES;
        return { requestRange };
      });
    // Random compares, which may succeed or fail.
    const compare = Array.from({ length: random.integer(4) }, () => {
      const from = random.integer(keys);
      const rangeEnd = random.chance(0.5) ? utf8(this.key(from + 1 + random.integer(keys))) : EMPTY_BYTES;
      const value = new Uint8Array(30).fill(3);
      return random.chance(0.5)
        ? { key: utf8(this.key(from)), rangeEnd, target: CompareTarget.VALUE, result: CompareResult.LESS, value }
        : {
            key: utf8(this.key(from)),
            rangeEnd,
            target: CompareTarget.VERSION,
            result: CompareResult.LESS,
            version: 4,
          };
    });
    const init = { compare, success: opsOf(random.integer(6)), failure: opsOf(random.integer(6)) };
    const request = TxnRequest.decode(TxnRequest.encode(init));
    const expected = latin1(inOneBuffer(applyTxn(store, request, header).response!));
    const { response, large } = planReadonlyTxn(store, request, header, this.slice());
    assert.equal(response === undefined ? await this.written(large!) : latin1(response), expected);
    if (large instanceof ConditionalTxn) this.conditional++;
    return response === undefined;
  }

  /** Checks one RangeStream. Returns false if a compaction aborted it. */
  stream(request: RangeRequest): boolean {
    const { store, random } = this;
    const expected = RangeResponse.decode(encodeRangeResponse(executeRange(store, request), header));
    const stream = new RangeStream(store, request, random.pick([1, 100, 1000, 100_000]), this.slice());
    const kvs: RangeResponse["kvs"] = [];
    let last: RangeResponse | undefined;
    const atRevision = request.revision || expected.header!.revision;
    while (!stream.isDone) {
      // While counting the keys after its last chunk, the stream holds its revision, so it runs to completion.
      if (store.compactRevision > atRevision && !store.isHeldBelow(atRevision + 1)) {
        assert.throws(
          () => stream.step(header),
          (error) => error instanceof EtcdError && error.kind === "Compacted",
        );
        return false;
      }
      const bytes = stream.step(header);
      if (bytes !== undefined) {
        last = RangeStreamResponse.decode(bytes).rangeResponse!;
        kvs.push(...last.kvs);
      }
      this.disturb();
    }
    assert.deepEqual({ ...last!, kvs }, expected);
    assert.equal(store.isHeldBelow(Number.POSITIVE_INFINITY), false);
    return true;
  }
}

test("a range run in slices returns the same as one run synchronously, despite concurrent deletions, writes and compactions", async (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  const random = new Prng(seed);
  const reached = { sliced: 0, streamed: 0, txns: 0, conditional: 0 };
  for (let round = fuzzRounds(80); round > 0; round--) {
    const run = new Run(random);
    for (let i = 0; i < 20; i++) {
      if (run.stream(run.request())) reached.streamed++;
      const request = run.request();
      run.sortAndFilter(request);
      if (await run.range(request)) reached.sliced++;
      if (await run.txn()) reached.txns++;
    }
    reached.conditional += run.conditional;
  }
  for (const times of Object.values(reached)) assert.ok(times > 200, JSON.stringify(reached));
});

test("no step of a transaction with large ranges and compares reads more than one slice", async () => {
  let reads = 0;
  class CountedBackend extends MemoryBackend {
    override get(...key: Parameters<MemoryBackend["get"]>): Uint8Array | undefined {
      reads++;
      return super.get(...key);
    }
  }
  const store = new Store({ backend: new CountedBackend(), leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 300; i++) store.put(`k${i}`, utf8(`k${i}`), EMPTY_BYTES, 0n);
  store.endWrite();
  store.backend.endBatch();

  const requestRange = RangeRequest.create({ key: utf8("k"), rangeEnd: TO_END });
  const condition = { key: utf8("k"), rangeEnd: TO_END, target: CompareTarget.VALUE, value: EMPTY_BYTES };
  const compare = Array.from({ length: 4 }, () => Compare.create(condition));
  const success = Array.from({ length: 20 }, () => RequestOp.create({ requestRange }));
  const request = TxnRequest.create({ compare, success });
  const { large } = planReadonlyTxn(store, request, header, { keys: 1000, bytes: 1e6, entries: 1e6 });
  assert.ok(reads <= 1010, `${reads} when it was planned`);
  const turn = (step: () => unknown): void => {
    reads = 0;
    step();
    assert.ok(reads <= 300, `${reads} in one turn`);
  };
  for (let isReady = false; !isReady;) turn(() => (isReady = large!.prepare(store.backend)));
  while (!large!.isWritten) turn(() => large!.nextChunk(store.backend, header, 1000));
  large!.close();
});
