/** Compares the lessor with a naive reference through random steps. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { wholeJob } from "../../../../test/support/whole-job.ts";
import type { Lease } from "./lease.ts";
import { Lessor } from "./lessor.ts";

const listed = (lessor: Lessor, perSlice = 1000): Lease[] => wholeJob(lessor.list(perSlice));

const byId = (a: bigint, b: bigint): number => Number(a - b);
const id = fc.integer({ min: 1, max: 8 }).map(BigInt);
const key = fc.constantFrom("a", "b", "c", "d");
const step = fc.oneof(
  fc.record({ do: fc.constant("grant" as const), id, ttl: fc.integer({ min: -1, max: 12 }) }),
  fc.record({ do: fc.constant("revoke" as const), id }),
  fc.record({ do: fc.constant("renew" as const), id }),
  fc.record({ do: fc.constant("attach" as const), id, key }),
  fc.record({ do: fc.constant("remaining" as const), id, rest: fc.integer({ min: 0, max: 4 }) }),
  { weight: 3, arbitrary: fc.record({ do: fc.constant("time" as const), ms: fc.integer({ min: 0, max: 4000 }) }) },
  fc.record({ do: fc.constant("leader" as const), on: fc.boolean() }),
  fc.record({ do: fc.constant("reopen" as const) }),
);

test("the lessor agrees with a naive list of leases", async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 120 }), (steps) => {
      const backend = new MemoryBackend();
      let lessor = new Lessor({ backend, minTtlSeconds: 2 });
      let twin: { id: bigint; ttl: number; rest: number; expiry: number; named: number }[] = [];
      const items = new Map<string, bigint>();
      let primary = false;
      let extendedUntil = 0;
      let now = 0;
      let waiting = 0;
      for (const s of steps) {
        const lease = "id" in s ? twin.find((l) => l.id === s.id) : undefined;
        const length = lease === undefined ? 0 : (lease.rest || lease.ttl) * 1000;
        switch (s.do) {
          case "grant":
            if (lease !== undefined) {
              assert.throws(() => lessor.grant(s.id, s.ttl, now), { kind: "LeaseExist" });
            } else {
              const ttl = Math.max(2, s.ttl);
              lessor.grant(s.id, s.ttl, now);
              twin.push({
                id: s.id,
                ttl,
                rest: 0,
                expiry: primary ? now + ttl * 1000 : Number.POSITIVE_INFINITY,
                named: 0,
              });
            }
            break;
          case "revoke":
            if (lease === undefined) {
              assert.throws(() => lessor.revoke(s.id), { kind: "LeaseNotFound" });
            } else {
              const keys = [...lessor.revoke(s.id)].sort();
              assert.deepEqual(
                keys,
                [...items]
                  .filter(([, l]) => l === s.id)
                  .map(([k]) => k)
                  .sort(),
              );
              for (const k of keys) {
                lessor.detach(lessor.leaseOf(k), k);
                items.delete(k);
              }
              twin = twin.filter((l) => l !== lease);
            }
            break;
          case "renew": {
            const result = lessor.renew(s.id, now);
            const expected: string = !primary
              ? "notPrimary"
              : lease === undefined
                ? "notFound"
                : lease.expiry <= now
                  ? "expired"
                  : lease.rest > 0
                    ? "checkpointed"
                    : "renewed";
            assert.equal(result.kind, expected);
            if (result.kind === "renewed") lease!.expiry = Math.max(now, extendedUntil) + length;
            if (result.kind === "expired") {
              waiting++;
              lessor.awaitRevocation(s.id, { settled: () => void waiting-- });
            }
            break;
          }
          case "attach": {
            const old = lessor.leaseOf(s.key);
            assert.equal(old, items.get(s.key) ?? 0n);
            if (lease === undefined) {
              assert.equal(lessor.attach(s.id, s.key), false);
            } else {
              if (old !== 0n) lessor.detach(old, s.key);
              assert.equal(lessor.attach(s.id, s.key), true);
              items.set(s.key, s.id);
            }
            break;
          }
          case "remaining":
            lessor.checkpoint(s.id, s.rest, now);
            if (lease !== undefined) lease.rest = s.rest;
            break;
          case "time":
            while (!lessor.orderSome());
            now += s.ms;
            break;
          case "leader":
            primary = s.on;
            if (s.on) lessor.promote(700, now, 1);
            else lessor.demote();
            if (s.on) extendedUntil = now + 700;
            for (const l of twin) {
              l.expiry = primary ? now + 700 + (l.rest || l.ttl) * 1000 : Number.POSITIVE_INFINITY;
              l.named = 0;
            }
            break;
          case "reopen":
            lessor.demote();
            lessor = new Lessor({ backend, minTtlSeconds: 2 });
            wholeJob(lessor.load(2));
            for (const [k, l] of items) assert.equal(lessor.attach(l, k), true);
            primary = false;
            for (const l of twin) l.expiry = Number.POSITIVE_INFINITY;
            break;
        }
        lessor.orderSome();
        const named = lessor.tick(now).sort(byId);
        const due: typeof twin = twin.filter((l) => l.expiry <= now && now >= l.named);
        for (const l of due) l.named = now + 3000;
        assert.deepEqual(named, due.map((l) => l.id).sort(byId));
        const all = listed(lessor, 1);
        assert.deepEqual(
          all.map((l) => l.expiryMs),
          twin.map((l) => l.expiry).sort((a, b) => (a < b ? -1 : a > b ? 1 : 0)),
        );
        for (const l of twin) {
          const found = all.find((other) => other.id === l.id);
          assert.deepEqual([found?.expiryMs, found?.ttlSeconds, found?.remainingTtlSeconds], [l.expiry, l.ttl, l.rest]);
        }
        assert.ok(waiting >= 0 && (primary || waiting === 0));
      }
      for (const l of twin) lessor.revoke(l.id);
      assert.equal(waiting, 0);
    }),
    { numRuns: 400 },
  );
});
