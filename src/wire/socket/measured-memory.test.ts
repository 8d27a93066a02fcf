import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { ClientMemory, UNLIMITED } from "./client-memory.ts";
import type { MemoryAccount } from "./memory-account.ts";

const MIB = 2 ** 20;
const LIMIT_BYTES = 256 * MIB;

/** A process whose only limit is the measurement. Each counted long-lived byte really takes `cost` bytes. */
class FakeProcess {
  readonly limitBytes = LIMIT_BYTES;
  readonly clock = new HandClock();
  readonly memory = new ClientMemory(
    { ...UNLIMITED, transitBytesMin: 6 * MIB },
    { clock: this.clock, logger: SILENT_LOGGER },
  );
  readonly evicted: string[] = [];
  heapLimitBytes = 4096 * MIB;
  ownBytes = 40 * MIB;
  garbageBytes = 0;
  cost = 1;
  readings = 0;
  reclaims = 0;
  reclaimMs = 0;

  constructor(state: Partial<Pick<FakeProcess, "heapLimitBytes" | "ownBytes" | "cost" | "reclaimMs">> = {}) {
    Object.assign(this, state);
    this.memory.measureWith(this);
  }

  get sizeBytes(): number {
    return this.ownBytes + this.garbageBytes + this.cost * this.memory.lastingBytes + this.memory.transitBytes;
  }

  heldBytes(): number {
    this.readings++;
    return this.sizeBytes;
  }

  heapBytes(): number {
    return this.garbageBytes + this.cost * this.memory.lastingBytes;
  }

  reclaim(): void {
    this.reclaims++;
    this.garbageBytes = 0;
    if (this.reclaimMs > 0) this.clock.advance(this.reclaimMs);
  }

  open(name: string, movedBytes = 0): MemoryAccount {
    const evict = (): void => void this.evicted.push(name);
    return this.memory.open({ remoteAddress: name, evict, progress: () => ({ movedBytes, waitingBytes: 0 }) });
  }

  /** Opens watches until one is refused, and returns their counted MiB. */
  fill(account: MemoryAccount): number {
    while (account.admits() && this.sizeBytes < LIMIT_BYTES) account.addLasting("watches", 1000);
    return account.lastingBytes / MIB;
  }
}

for (const cost of [1, 3, 10, 30])
  test(`watches that cost ${cost} times what is counted are refused before the process reaches its limit`, () => {
    const process = new FakeProcess({ cost });
    process.fill(process.open("watcher"));
    process.clock.settle();
    assert.ok(process.sizeBytes > LIMIT_BYTES / 2 && process.sizeBytes < LIMIT_BYTES - 8 * MIB, `${process.sizeBytes}`);
    assert.deepEqual(process.evicted, []);
  });

test("watches are refused before they fill V8's heap, and not because of its garbage", () => {
  const process = new FakeProcess({ heapLimitBytes: 64 * MIB, cost: 10 });
  process.garbageBytes = 40 * MIB;
  process.fill(process.open("watcher"));
  assert.equal(process.garbageBytes, 0);
  assert.ok(process.heapBytes() > 48 * MIB && process.heapBytes() < 57 * MIB, `${process.heapBytes()}`);
});

test("garbage is reclaimed before a client is refused or closed because of it", () => {
  const [clean, littered] = [new FakeProcess(), new FakeProcess()];
  littered.garbageBytes = 140 * MIB;
  assert.ok(Math.abs(littered.fill(littered.open("a")) - clean.fill(clean.open("a"))) < 1);

  littered.garbageBytes = 70 * MIB;
  littered.open("b").add(20 * MIB);
  littered.clock.settle();
  assert.deepEqual([littered.evicted, littered.memory.isTight], [[], false]);
});

test("a refused client is admitted as soon as the process has shrunk", () => {
  const process = new FakeProcess({ ownBytes: 200 * MIB });
  const account = process.open("a");
  assert.ok(process.fill(account) < 30);
  process.ownBytes = 40 * MIB;
  process.clock.advance(101);
  assert.ok(process.fill(account) > 100);
});

test("a process that its data fills keeps serving a few clients and the largest request, and stops reclaiming", () => {
  const process = new FakeProcess({ ownBytes: 245 * MIB });
  const account = process.open("a", MIB);
  assert.ok(process.fill(account) > 3);
  account.add(3 * MIB);
  process.memory.measure();
  assert.equal(process.memory.isTight, false);
  account.add(-3 * MIB);
  const { reclaims } = process;
  for (let i = 0; i < 100; i++) {
    process.clock.advance(1000);
    process.memory.measure();
  }
  assert.deepEqual([process.evicted, process.reclaims], [[], reclaims]);
});

test("clients that keep being refused cause reclaims for at most 2% of the time", () => {
  const process = new FakeProcess({ reclaimMs: 100 });
  const account = process.open("a");
  process.fill(account);
  const { reclaims } = process;
  for (const endMs = process.clock.now() + 100_000; process.clock.now() < endMs; process.clock.advance(10))
    process.fill(account);
  assert.ok(process.reclaims > reclaims && process.reclaims - reclaims <= 20, `${process.reclaims - reclaims}`);
});

test("with free memory, a thousand small calls share one measurement, and nothing is reclaimed", () => {
  const process = new FakeProcess();
  const account = process.open("a");
  for (let i = 0; i < 100_000; i++) for (const bytes of [2048, -2048]) account.add(bytes);
  assert.ok(process.readings < 100, `${process.readings}`);
  assert.equal(process.reclaims, 0);
});

test("a process that grows into its margin closes the connections most likely to hold the memory, and no others", () => {
  const process = new FakeProcess();
  process.open("idle");
  process.open("busy", 100 * MIB);
  process.open("large").addLasting("watches", 60 * MIB);
  process.open("medium").addLasting("watches", 20 * MIB);
  const evictedAt = (ownMiB: number): string[] => {
    process.ownBytes = ownMiB * MIB;
    process.memory.measure();
    process.clock.settle();
    return process.evicted;
  };
  assert.deepEqual(evictedAt(158), []);
  assert.deepEqual(evictedAt(165), ["large"]);
});
