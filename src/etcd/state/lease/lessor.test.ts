import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { type Command, runScript } from "../../../../test/support/command-script.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import { latin1 } from "../../../base/bytes.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { Bucket } from "../mvcc/backend.ts";
import type { Lease } from "./lease.ts";
import { CheckpointClearing } from "./lease-checkpoints.ts";
import { Lessor, REVOKES_PER_SECOND } from "./lessor.ts";

function promote(lessor: Lessor, extendMs: number, nowMs: number): void {
  lessor.promote(extendMs, nowMs, 1000);
  while (!lessor.orderSome());
}

const listed = (lessor: Lessor, perSlice = 1000): Lease[] => wholeJob(lessor.list(perSlice));

/**
 * Runs the commands in testdata. `at ms` sets the clock, and `wait id` waits for the revocation of an expired lease.
 */
class World {
  readonly backend = new MemoryBackend();
  #checkpointIntervalMs = Number.POSITIVE_INFINITY;
  #lessor: Lessor;
  #nowMs = 0;
  #log: string[] = [];
  /** The checkpoint clearings that renewals have proposed, oldest first. `checkpoint id remaining=0` applies one. */
  readonly #clearings: CheckpointClearing[] = [];

  constructor() {
    this.#lessor = this.#open();
  }

  #open(): Lessor {
    const lessor = new Lessor({
      backend: this.backend,
      minTtlSeconds: 2,
      checkpointIntervalMs: this.#checkpointIntervalMs,
    });
    wholeJob(lessor.load(1));
    return lessor;
  }

  run(command: Command): string {
    this.#log = [];
    try {
      this.#run(command);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.#log.push(error.message);
    }
    return this.#log.join("\n");
  }

  #run({ name, words, options }: Command): void {
    const lessor = this.#lessor;
    const now = this.#nowMs;
    const id = /^-?\d+$/.test(words[0] ?? "") ? BigInt(words[0]!) : 0n;
    const print = (text: string): void => void this.#log.push(text);
    switch (name) {
      case "checkpoints":
        this.#checkpointIntervalMs = 300_000;
        this.#lessor = this.#open();
        return;
      case "reopen":
        this.#lessor = this.#open();
        return;
      case "at":
        this.#nowMs = Number(words[0]);
        return;
      case "grant":
        print(`granted ${id} for ${lessor.grant(id, Number(options.get("ttl")), now).ttlSeconds} s`);
        return;
      case "revoke":
        print(`revoked, keys ${JSON.stringify([...lessor.revoke(id)].sort())}`);
        return;
      case "renew": {
        const result = lessor.renew(id, now);
        if (result.kind === "checkpointed") this.#clearings.push(new CheckpointClearing(lessor.lookup(id)!));
        print(result.kind === "renewed" ? `renewed for ${result.ttlSeconds} s` : result.kind);
        return;
      }
      case "wait":
        lessor.awaitRevocation(id, { settled: (outcome) => print(`waiter of ${id}: ${outcome}`) });
        return;
      case "promote":
        promote(lessor, Number(options.get("extend")), now);
        return;
      case "demote":
        lessor.demote();
        return;
      case "tick":
        print(`expired: ${lessor.tick(now).join(" ")}`);
        return;
      case "remaining": {
        const left = lessor.lookup(id)?.remainingSeconds(now);
        print(left === undefined ? "none" : left === Number.POSITIVE_INFINITY ? "demoted" : `${left} s`);
        return;
      }
      case "list":
        print(
          listed(lessor)
            .map((l) => `${l.id}:${l.ttlSeconds}`)
            .join(" "),
        );
        return;
      case "attach":
        if (!lessor.attach(id, words[1]!)) print("no such lease");
        return;
      case "detach":
        lessor.detach(id, words[1]!);
        return;
      case "leaseof":
        print(String(lessor.leaseOf(words[0]!)));
        return;
      case "keys":
        print(JSON.stringify([...(lessor.lookup(id)?.keys ?? [])].sort()));
        return;
      case "checkpoint":
        lessor.checkpoint(id, Number(options.get("remaining")), now);
        if (options.get("remaining") === "0") this.#clearings.shift()?.applied();
        return;
      case "checkpoints-due":
        print(
          `due: ${lessor.checkpoints
            .due(now)
            .map((c) => `${c.id}:${c.remainingTTL}`)
            .join(" ")}`,
        );
        return;
      default:
        throw new Error(`unknown command ${name}`);
    }
  }
}

const folder = join(fileURLToPath(import.meta.url), "..", "testdata");
for (const file of readdirSync(folder)) {
  test(`the lessor matches testdata/${file}`, () => {
    const world = new World();
    runScript(join(folder, file), (command) => world.run(command));
  });
}

test("a renewal gives the full TTL even if checkpoints were disabled after the last checkpoint", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  lessor.grant(1n, 600, 0);
  lessor.checkpoint(1n, 10, 0);
  promote(lessor, 0, 0);
  assert.deepEqual(lessor.renew(1n, 1000), { kind: "checkpointed" });
  lessor.checkpoint(1n, 0, 1000);
  assert.deepEqual(lessor.renew(1n, 1000), { kind: "renewed", ttlSeconds: 600 });
  assert.deepEqual(lessor.tick(600_000), []);
  assert.deepEqual(lessor.tick(601_000), [1n]);
});

test("a renewal keeps the extension that a promotion added, during which the previous leader may have renewed too", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  lessor.grant(1n, 4, 0);
  promote(lessor, 1000, 0);
  assert.deepEqual(lessor.renew(1n, 100), { kind: "renewed", ttlSeconds: 4 });
  assert.deepEqual(lessor.tick(4900), []);
  assert.deepEqual(lessor.tick(5000), [1n]);
});

test("leases are stored under the same keys and values as in etcd", () => {
  const backend = new MemoryBackend();
  const lessor = new Lessor({ backend, minTtlSeconds: 2 });
  lessor.grant(0x0102030405060708n, 300, 0);
  lessor.grant(-1n, 60, 0);
  lessor.checkpoint(-1n, 7, 0);
  const stored: string[] = [];
  backend.scan(Bucket.Lease, new Uint8Array(0), undefined, (key, value) => {
    stored.push(`${Buffer.from(key).toString("hex")} ${Buffer.from(value).toString("hex")}`);
  });
  assert.deepEqual(stored, [
    "0102030405060708 08888e98a8c0e0808101" + "10ac02",
    "ffffffffffffffff 08ffffffffffffffffff01" + "103c" + "1807",
  ]);
  assert.equal(latin1(new Uint8Array([0xff])), "\xff");
});

test("a promotion spreads leases with the same expiry so that no second exceeds the revocation rate", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  const total = 10_000;
  for (let i = 1; i <= total; i++) lessor.grant(BigInt(i), i % 3 === 0 ? 11 : 10, 0);
  promote(lessor, 1000, 5000);
  const perSecond = new Map<number, number>();
  for (const lease of listed(lessor)) {
    assert.ok(lease.expiryMs >= 5000 + 1000 + lease.ttlSeconds * 1000, "never shortened");
    const second = Math.floor(lease.expiryMs / 1000);
    perSecond.set(second, (perSecond.get(second) ?? 0) + 1);
  }
  for (const [second, count] of perSecond) assert.ok(count <= REVOKES_PER_SECOND, `${count} in second ${second}`);
  let revoked = 0;
  for (let now = 5000; revoked < total; now += 500) {
    assert.ok(now < 60_000, "all expire");
    for (const id of lessor.tick(now)) {
      lessor.revoke(id);
      revoked++;
    }
  }
  assert.equal(lessor.size, 0);
});

test("a lease that a promotion delayed expires after its own TTL once it is renewed", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  for (let i = 1; i <= 10_000; i++) lessor.grant(BigInt(i), 10, 0);
  promote(lessor, 1000, 0);
  const last = listed(lessor).at(-1)!;
  assert.ok(last.expiryMs > 20_000);
  lessor.renew(last.id, 5000);
  assert.equal(last.expiryMs, 15_000);
});

test("while a promotion schedules the timers, every lease has its TTL, and concurrent changes are not undone", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2, checkpointIntervalMs: 300_000 });
  for (let i = 1; i <= 5; i++) lessor.grant(BigInt(i), 10 * i, 0);
  lessor.promote(1000, 5000, 1);
  assert.deepEqual(
    listed(lessor).map((l) => l.remainingSeconds(5000)),
    [11, 21, 31, 41, 51],
  );
  assert.equal(lessor.orderSome(), false);
  lessor.revoke(1n);
  assert.equal(lessor.renew(2n, 20_000).kind, "renewed");
  lessor.checkpoint(3n, 5, 20_000);
  lessor.grant(6n, 2, 20_000);
  while (!lessor.orderSome());
  assert.deepEqual(
    listed(lessor).map((l) => [l.id, l.expiryMs]),
    [
      [6n, 22_000],
      [3n, 36_000],
      [2n, 40_000],
      [4n, 46_000],
      [5n, 56_000],
    ],
  );
  assert.deepEqual(lessor.tick(60_000), [6n, 3n, 2n, 4n, 5n]);
  lessor.promote(1000, 60_000, 1);
  lessor.orderSome();
  lessor.demote();
  assert.equal(lessor.orderSome(), true);
  assert.deepEqual(lessor.tick(1_000_000), []);
  assert.equal(lessor.lookup(2n)?.expiryMs, Number.POSITIVE_INFINITY);
});

test("a lease that was renewed while a promotion scheduled the timers gets checkpoints like any other", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2, checkpointIntervalMs: 10_000 });
  for (const id of [1n, 2n]) lessor.grant(id, 100, 0);
  lessor.promote(0, 0, 1);
  assert.equal(lessor.renew(2n, 0).kind, "renewed");
  while (!lessor.orderSome());
  assert.deepEqual(
    lessor.checkpoints.due(20_000).sort((a, b) => Number(a.id - b.id)),
    [
      { id: 1n, remainingTTL: 80 },
      { id: 2n, remainingTTL: 80 },
    ],
  );
});

/**
 * A lessor with leases 1 to `count`, all with the same TTL, and checkpoints every ten seconds. It is not promoted yet.
 */
function lessorWith(count: number, ttlSeconds: number): Lessor {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2, checkpointIntervalMs: 10_000 });
  for (let i = 1; i <= count; i++) lessor.grant(BigInt(i), ttlSeconds, 0);
  return lessor;
}

test("a promotion delays no lease if there are fewer than a thousand, and otherwise those beyond 750 per second", () => {
  for (const [count, moved] of [
    [999, 0],
    [1000, 250],
  ] as const) {
    const lessor = lessorWith(count, 10);
    promote(lessor, 1000, 0);
    assert.equal(listed(lessor).filter((lease) => lease.expiryMs !== 11_000).length, moved);
  }
});

test("a lease that is renewed while a promotion spreads the others keeps the expiry from its renewal", () => {
  const lessor = lessorWith(1000, 10);
  lessor.promote(0, 0, 1000);
  for (const { id } of listed(lessor)) lessor.renew(id, 5000);
  while (!lessor.orderSome());
  assert.ok(listed(lessor).every((lease) => lease.expiryMs === 15_000));
});

test("a member that becomes leader a second time proposes checkpoints again", () => {
  const lessor = lessorWith(2, 100);
  promote(lessor, 0, 0);
  lessor.demote();
  lessor.revoke(1n);
  promote(lessor, 0, 50_000);
  assert.deepEqual(lessor.checkpoints.due(60_000), [{ id: 2n, remainingTTL: 90 }]);
});

test("the next checkpoint is due an interval after the last one was applied", () => {
  const lessor = lessorWith(1, 100);
  promote(lessor, 0, 0);
  assert.equal(lessor.checkpoints.due(10_000).length, 1);
  lessor.checkpoint(1n, 90, 13_000);
  assert.deepEqual([lessor.checkpoints.due(22_999), lessor.checkpoints.due(23_000).length], [[], 1]);
});

test("an expired lease gets no checkpoint, because a remaining TTL of 0 would restore its full TTL under the next leader", () => {
  for (const nowMs of [15_000, 15_500, 20_000]) {
    const lessor = lessorWith(1, 15);
    promote(lessor, 0, 0);
    assert.deepEqual(lessor.checkpoints.due(nowMs), []);
  }
});

test("due checkpoints are returned a thousand at a time", () => {
  const lessor = lessorWith(1001, 100);
  promote(lessor, 0, 0);
  assert.deepEqual([lessor.checkpoints.due(10_000).length, lessor.checkpoints.due(10_000).length], [1000, 1]);
});

test("stored leases are loaded in slices, and raised to the current minimum TTL", () => {
  const backend = new MemoryBackend();
  const before = new Lessor({ backend, minTtlSeconds: 2 });
  for (let i = 2; i <= 6; i++) before.grant(BigInt(i), i, 0);
  const lessor = new Lessor({ backend, minTtlSeconds: 5 });
  assert.deepEqual(
    Array.from(lessor.load(2), () => lessor.size),
    [2, 4, 5],
  );
  assert.deepEqual([lessor.lookup(2n)?.ttlSeconds, lessor.lookup(6n)?.ttlSeconds], [5, 6]);
});

test("keys that a multi-step write has detached are listed with their lease until that write finishes", () => {
  const lessor = lessorWith(1, 100);
  const lease = lessor.lookup(1n)!;
  for (const key of "abc") lessor.attach(1n, key);
  for (const key of "ab") lessor.detachPending(1n, key);
  assert.deepEqual([[...lessor.visibleKeys(lease)], lessor.leaseOf("a")], [["a", "b", "c"], 0n]);
  lessor.commitDetached();
  assert.deepEqual([...lessor.visibleKeys(lease)], ["c"]);
  lessor.forget("c");
  assert.equal(lessor.leaseOf("c"), 0n);
});

test("tick() returns at most its limit of expired leases, and the rest on the next call", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2 });
  promote(lessor, 0, 0);
  for (let i = 1; i <= 1200; i++) lessor.grant(BigInt(i), 5, 0);
  assert.deepEqual(
    [lessor.tick(4999), lessor.tick(5000), lessor.tick(5500), lessor.tick(6000)].map((ids) => ids.length),
    [0, 500, 500, 200],
  );
});

test("list() sorts a large number of leases by expiry", () => {
  for (const spreadSeconds of [1, 1000, 9_000_000_000]) {
    const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
    for (let i = 1; i <= 5000; i++) lessor.grant(BigInt(i), 1 + ((i * 7919) % spreadSeconds), 0);
    promote(lessor, 0, 123.5);
    const expiries = listed(lessor).map((l) => l.expiryMs);
    assert.deepEqual(
      expiries,
      expiries.slice().sort((a, b) => a - b),
    );
    assert.equal(new Set(listed(lessor).map((l) => l.id)).size, 5000);
  }
});

test("after a demotion, a lease's timers keep no other lease in memory", () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 2, checkpointIntervalMs: 1000 });
  for (let id = 1n; id <= 9n; id++) lessor.grant(id, 60, 0);
  promote(lessor, 0, 0);
  lessor.demote();
  const { expiryTimer, checkpointTimer } = lessor.lookup(1n)!;
  assert.deepEqual([expiryTimer.heap?.size, checkpointTimer?.heap?.size], [0, 0]);
});

test("the shortest TTL follows grants and revocations, and survives a restart", () => {
  const options = { backend: new MemoryBackend(), minTtlSeconds: 2 };
  const lessor = new Lessor(options);
  assert.equal(lessor.shortestTtlSeconds, Number.POSITIVE_INFINITY);
  for (const [at, ttlSeconds] of [10, 10, 60].entries()) lessor.grant(BigInt(at + 1), ttlSeconds, 0);
  lessor.revoke(1n);
  const restarted = new Lessor(options);
  wholeJob(restarted.load(1));
  assert.deepEqual([lessor.shortestTtlSeconds, restarted.shortestTtlSeconds], [10, 10]);
  lessor.revoke(2n);
  assert.equal(lessor.shortestTtlSeconds, 60);
});
