import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { MemoryBackend } from "../../../test/support/memory-backend.ts";
import { EMPTY_BYTES, utf8 } from "../../base/bytes.ts";
import { crc32c } from "../../codec/crc32c.ts";
import { decodeLeaseKeys } from "../../core/lease/lease-time.ts";
import { Lessor } from "../../core/lease/lessor.ts";
import { liveInRange } from "../../core/mvcc/live-entries.ts";
import { StagedWrite } from "../../core/mvcc/staged-write.ts";
import { Store } from "../../core/mvcc/store.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { LeaseLeasesResponse } from "../../proto/generated/rpc.ts";
import type { Member } from "../member.ts";
import { NO_PEER_REQUESTS } from "../peer-transport.ts";
import { MemberLeaseServer } from "./lease-server.ts";

test("a list of very many leases takes several turns", async () => {
  const lessor = new Lessor({ backend: new MemoryBackend(), minTtlSeconds: 1 });
  const ids = Array.from({ length: 12_000 }, (_, i) => BigInt(i + 1));
  for (const id of ids) lessor.grant(id, 60, 0);
  let turns = 1;
  const clock = {
    nextTurn(callback: () => void) {
      turns++;
      setImmediate(callback);
    },
  };
  const member = { clock, config: { keysPerStep: 500 }, state: { lessor, auth: { enabled: false } } };
  const server = new MemberLeaseServer(member as unknown as Member, NO_PEER_REQUESTS);
  const { leases } = LeaseLeasesResponse.decode(await server.leaseLeases(undefined));
  assert.deepEqual(
    leases.map(({ id }) => id),
    ids,
  );
  assert.ok(turns > 3);
});

test("a long deletion detaches its keys step by step, and their lease names them until its end", async (t) => {
  const backend = new MemoryBackend();
  const lessor = new Lessor({ backend, minTtlSeconds: 1 });
  const store = new Store({ backend, leases: lessor, crc32c });
  lessor.promote(0, 0, 100);
  lessor.grant(7n, 60, 0);
  const keys = [...Array.from({ length: 1000 }, (_, i) => `k${1000 + i}`), "stays"];
  store.beginWrite();
  for (const key of keys) store.put(key, utf8(key), EMPTY_BYTES, 7n);
  store.endWrite();
  const member = {
    clock: new NodeClock(),
    config: { electionTicks: 10, heartbeatIntervalMs: 100 },
    isLeader: true,
    appliedIndex: 0,
    node: { basicStatus: () => ({ hardState: { commit: 0 } }) },
    state: { lessor },
  };
  const server = new MemberLeaseServer(member as unknown as Member, NO_PEER_REQUESTS);
  const named = async (): Promise<string[]> => [
    ...decodeLeaseKeys((await server.timeToLive({ id: 7n, keys: true })).keys),
  ];
  const detached = t.mock.method(lessor, "detach").mock;
  const write = new StagedWrite(store);
  const deletion = write.delete(liveInRange(store.index, "k", "l", 100));
  while (!deletion.next().done) {
    assert.ok(detached.callCount() <= 100);
    detached.resetCalls();
    assert.deepEqual(await named(), keys);
  }
  write.finish();
  assert.equal(detached.callCount(), 0);
  assert.deepEqual(await named(), ["stays"]);
});

test("a follower that is asked for the time of many leases does not open a connection for each", async () => {
  let [open, mostOpen] = [0, 0];
  const leaseTimeToLive = async (_urls: unknown, id: bigint) => {
    mostOpen = Math.max(mostOpen, ++open);
    await new Promise((resolve) => setImmediate(resolve));
    open--;
    return { id, ttl: 1, grantedTTL: 2, keys: EMPTY_BYTES };
  };
  const member = {
    clock: new HandClock(),
    config: { electionTicks: 10, heartbeatIntervalMs: 100 },
    leader: 2n,
    onLeaderChange: new Set(),
    state: { cluster: { member: (id: bigint) => ({ id, peerURLs: ["http://leader:2380"] }) } },
  };
  const server = new MemberLeaseServer(member as unknown as Member, { ...NO_PEER_REQUESTS, leaseTimeToLive });
  const ids = Array.from({ length: 1000 }, (_, i) => BigInt(i + 1));
  const answered = await Promise.all(ids.map(async (id) => (await server.timeToLive({ id, keys: false })).id));
  assert.deepEqual(answered, ids);
  assert.equal(mostOpen, 16);
});
