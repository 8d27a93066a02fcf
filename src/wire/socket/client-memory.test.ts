import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { liveBytes } from "../../../test/support/garbage.ts";
import { type LogFields, SILENT_LOGGER } from "../../base/io/logger.ts";
import { Charge } from "./charge.ts";
import { ClientMemory, UNLIMITED } from "./client-memory.ts";
import { FIRST_BYTES, type MemoryAccount, type Progress } from "./memory-account.ts";

const STANDSTILL: Progress = { movedBytes: 0, waitingBytes: 0 };

/** A memory budget of a million bytes, plus eight million for the largest response. */
function world(): {
  memory: ClientMemory;
  clock: HandClock;
  evicted: string[];
  warned: (LogFields | undefined)[];
  open(name: string, progress?: () => Progress): MemoryAccount;
} {
  const clock = new HandClock();
  const evicted: string[] = [];
  const warned: (LogFields | undefined)[] = [];
  const logger = { ...SILENT_LOGGER, warn: (_: string, fields?: LogFields) => void warned.push(fields) };
  const limits = {
    lastingBytesMax: 32_000_000,
    transitBytesMax: () => 1_000_000,
    transitBytesMin: 0,
    exemptResponseBytesMax: 8_000_000,
  };
  const memory = new ClientMemory(limits, { clock, logger });
  const open = (name: string, progress = () => STANDSTILL): MemoryAccount =>
    memory.open({
      remoteAddress: name,
      evict: () => void evicted.push(name),
      progress,
    });
  return { memory, clock, evicted, warned, open };
}

test("the connections that hold the most are evicted in the next event-loop iteration, and no more than needed", () => {
  const { memory, clock, evicted, warned, open } = world();
  for (const [name, bytes] of Object.entries({ a: 300_000, b: 600_000, c: 100, d: 500_000, e: 400_000 }))
    open(name).add(bytes);
  assert.deepEqual(evicted, []);
  clock.settle();
  assert.deepEqual([evicted, memory.transitBytes, memory.evictions], [["b", "d"], 700_100, 2]);
  assert.deepEqual(
    warned.map((fields) => [fields?.["remote-addr"], fields?.["connection-bytes"]]),
    [["b", 600_000]],
  );
});

test("a connection that has held much since the last eviction is evicted before one that briefly holds a little more", () => {
  const { clock, evicted, open } = world();
  for (let i = 0; i < 11; i++) open("hoarder").add(100_000);
  clock.settle();
  open("reader").add(150_000);
  clock.settle();
  assert.deepEqual(evicted, ["hoarder", "hoarder", "hoarder"]);
});

test("watches cause no evictions: at their limit the largest client is refused first, and a client's first watches never", () => {
  const { memory, clock, evicted, open } = world();
  const [large, modest] = [new Charge(open("large")), new Charge(open("modest"))];
  modest.set("watches", FIRST_BYTES);
  const admittedAt = (bytes: number): boolean[] => {
    large.set("watches", bytes - FIRST_BYTES);
    clock.advance(10_000);
    return [large.admits(), modest.admits(), memory.admits("connection", "")];
  };
  assert.deepEqual(admittedAt(29_999_999), [true, true, true]);
  assert.deepEqual(admittedAt(30_000_000), [false, true, true]);
  assert.deepEqual(admittedAt(31_999_999), [false, true, true]);
  assert.deepEqual(admittedAt(32_000_000), [false, false, false]);
  assert.deepEqual(admittedAt(99_000_000), [false, false, false]);
  assert.equal(open("without watches").admits(), true);
  modest.end();
  large.end();
  assert.deepEqual([evicted, memory.lastingBytes, modest.admits()], [[], 0, true]);
});

test("when memory is tight, a stalled client is closed, but not a slow one or one that waits for the server", () => {
  const { memory, clock, evicted, open } = world();
  open("slow", () => ({ movedBytes: 5 * clock.now(), waitingBytes: 0 })).add(300_000);
  open("waiting", () => ({ movedBytes: 0, waitingBytes: 300_000 })).add(300_000);
  open("stalled").add(20_000);
  clock.advance(60_000);
  assert.deepEqual([evicted, memory.isTight], [[], false]);
  open("waiting", () => ({ movedBytes: 0, waitingBytes: 200_000 })).add(200_000);
  clock.advance(1000);
  assert.deepEqual(evicted, []);
  for (let i = 0; i < 20; i++) clock.advance(500);
  assert.deepEqual(evicted, ["stalled"]);
});

test("reads wait while memory is tight and resume one by one, and none waits forever", () => {
  const { memory, clock, open } = world();
  const account = open("a", () => ({ movedBytes: 0, waitingBytes: account.bytes }));
  account.add(700_000);
  let served = 0;
  for (let i = 0; i < 5; i++)
    memory.whenNotTight(() => {
      served++;
      account.add(100_000);
    });
  clock.advance(1000);
  assert.equal(served, 0);
  account.add(-200_000);
  clock.settle();
  assert.equal(served, 2);
  clock.advance(500);
  assert.equal(served, 3);
});

test("requests that no handler has seen have a higher limit, and count in full once they are handled", () => {
  const { memory, clock, evicted, open } = world();
  const transit = { transitBytesMax: () => 1_000_000, arrivingBytesMax: () => 2_000_000 };
  memory.resize({ ...UNLIMITED, ...transit });
  const account = open("a");
  const stateAfter = (bytes: number): boolean[] => {
    account.add(bytes);
    account.markArriving(bytes);
    clock.settle();
    return [memory.isTight, memory.isFull];
  };
  assert.deepEqual(stateAfter(1_250_000), [false, false]);
  assert.deepEqual(stateAfter(500_000), [true, false]);
  assert.deepEqual([stateAfter(250_000), evicted], [[true, true], []]);
  account.markArriving(-2);
  clock.settle();
  assert.deepEqual(evicted, ["a"]);
  open("b").add(700_000);
  assert.equal(memory.isTight, true);
});

test("memory released within the same event-loop iteration causes no eviction", () => {
  const { clock, evicted, open } = world();
  const account = open("a");
  account.add(2_000_000);
  account.add(-1_500_000);
  clock.settle();
  assert.deepEqual(evicted, []);
});

test("a buffer queued for many clients counts once, until the last has released it", () => {
  const { memory, clock, evicted, open } = world();
  const part = new Uint8Array(400_000);
  const accounts = Array.from({ length: 10 }, (_, i) => open(`${i}`));
  for (const account of accounts) account.retain(part, part.length);
  clock.settle();
  const once = memory.transitBytes;
  assert.ok(once >= part.length && once < part.length + 1000);
  for (const account of accounts.slice(1)) account.release(part);
  assert.deepEqual([memory.transitBytes, evicted], [once, []]);
  accounts[0]!.close();
  accounts[0]!.release(part);
  assert.equal(memory.transitBytes, 0);
});

test("a shared message counts until it is released or its account closes, which may be before its socket closes", () => {
  const { memory, open } = world();
  const part = new Uint8Array(1000);
  const evicted = open("evicted");
  const late = new Charge(evicted);
  const unshareEvicted = late.share([part], 0);
  const once = memory.transitBytes;
  const unshareOther = new Charge(open("other")).share([part], 0);
  assert.ok(once > 1000 && memory.transitBytes === once);
  unshareOther();
  assert.equal(memory.transitBytes, once);
  evicted.close();
  late.share([part], 0);
  assert.equal(memory.transitBytes, 0);
  unshareEvicted();
  assert.equal(memory.transitBytes, 0);
});

test("the largest response is exempt from the budget while it is held, up to its own limit", () => {
  const { memory, clock, evicted, open } = world();
  const first = new Charge(open("first"));
  first.set("list", 5_000_000);
  open("small").add(600_000);
  clock.settle();
  assert.deepEqual([evicted, memory.isTight], [[], false]);
  new Charge(open("second")).set("unsent", 6_000_000);
  clock.settle();
  assert.deepEqual(evicted, ["second"]);
  first.end();
  new Charge(open("watcher")).set("replies", 3_000_000);
  clock.settle();
  assert.deepEqual(evicted, ["second", "watcher"]);
  new Charge(open("endless")).set("list", 8_500_000);
  clock.settle();
  assert.deepEqual(evicted, ["second", "watcher", "endless"]);
});

test("a charge replaces its amounts by kind, and counts nothing after it has ended or its account has closed", () => {
  const { memory, open } = world();
  const account = open("a");
  const [charge, other] = [new Charge(account), new Charge(account)];
  charge.set("request", 500);
  charge.set("request", 200);
  charge.set("replies", 30);
  other.set("frames", 4);
  assert.equal(memory.transitBytes, 234);
  charge.end();
  charge.set("request", 900);
  assert.equal(memory.transitBytes, 4);
  account.close();
  other.end();
  account.close();
  assert.equal(memory.transitBytes, 0);
});

test("short buffers count for about their real heap usage", () => {
  const memory = new ClientMemory(UNLIMITED, { clock: new HandClock(), logger: SILENT_LOGGER });
  const account = memory.open({ remoteAddress: "", evict: () => undefined, progress: () => STANDSTILL });
  const before = liveBytes();
  for (let i = 0; i < 20_000; i++) account.retain(new Uint8Array(45), 45);
  const kept = liveBytes() - before;
  assert.ok(kept < 1.2 * memory.transitBytes, `${kept} bytes are kept, and ${memory.transitBytes} counted`);
});
