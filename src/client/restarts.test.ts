/**
 * Restarts a server repeatedly under a client with a writer, watchers, a lease and a contended lock. No acknowledged
 * write may be lost, no event repeated or skipped, the lock never has two holders, and no handle stays open.
 */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freePort } from "../../test/support/free-port.ts";
import { until } from "../../test/support/until.ts";
import { type Etcd, startEtcd } from "../start/index.ts";
import type { Lock } from "./concurrency/lock.ts";
import { EtcdError } from "./errors.ts";
import { EtcdClient } from "./etcd-client.ts";

const RESTARTS = 10;
const WRITES_BETWEEN = 40;

/** The handles that keep the process alive, by kind. */
function openHandles(): string[] {
  return process
    .getActiveResourcesInfo()
    .filter((kind) => /TCP|Pipe|Timeout/.test(kind))
    .sort();
}

test("restarts of the server leave no gap, no duplicate, no lost write and no open handle", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-restarts-"));
  const before = openHandles();
  let etcd: Etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port } = etcd;
  const client = new EtcdClient({ endpoints: etcd.clientUrl });
  try {
    const lease = await client.lease(30);
    await client.put("leased", "stays", { lease });
    const lock = await client.lock("door", { ttlSeconds: 30 });
    let second: Lock | undefined;
    const waiting = client.lock("door", { ttlSeconds: 30 }).then((held) => {
      second = held;
    });

    const told: string[] = [];
    const revisions: number[] = [];
    let disconnects = 0;
    const watcher = client.watch({ prefix: "w/" }, { progressNotify: true });
    watcher.on("disconnected", () => disconnects++);
    watcher.on("put", ({ kv }) => {
      told.push(kv.key);
      revisions.push(kv.modRevision);
    });
    await watcher.established;
    const iterated: string[] = [];
    const iterating = (async () => {
      for await (const event of client.watch({ prefix: "w/" }, { startRevision: watcher.nextRevision })) {
        iterated.push(event.kv.key);
        if (event.kv.key === "w/last") break;
      }
    })();

    const acknowledged: string[] = [];
    const unknown: string[] = [];
    let stopping = false;
    let written = 0;
    const writing = (async () => {
      for (; !stopping; written++) {
        const key = `w/${String(written).padStart(6, "0")}`;
        try {
          await client.put(key, "x");
          acknowledged.push(key);
        } catch (error) {
          // The connection broke during the write, so it may or may not have taken effect.
          assert.ok(error instanceof EtcdError, String(error));
          assert.ok(error.kind === "ConnectionLost" || error.kind === "Stopped", `${error.kind}: ${error.message}`);
          unknown.push(key);
        }
      }
    })();

    for (let restart = 0; restart < RESTARTS; restart++) {
      const goal = acknowledged.length + WRITES_BETWEEN;
      await until(() => acknowledged.length >= goal, "writes go on");
      await etcd.close();
      etcd = await startEtcd({ dataDir, port });
      assert.equal((await client.get("leased"))?.value, "stays");
      assert.equal(second, undefined, "the lock has two holders");
      assert.ok(!lock.lease.isEnded && !lease.isEnded);
    }
    stopping = true;
    await writing;
    await client.put("w/last", "x");
    await until(() => told.at(-1) === "w/last", "the last event arrives");
    await iterating;

    const stored: string[] = [];
    for await (const kv of client.entries({ prefix: "w/" })) {
      stored.push(kv.key);
      assert.equal(kv.version, 1, `${kv.key} was written more than once`);
    }
    assert.deepEqual(told, stored, "the watch differs from what was written");
    assert.deepEqual(iterated, stored);
    assert.deepEqual(
      revisions,
      revisions.toSorted((a, b) => a - b),
    );
    const kept = new Set(stored);
    assert.deepEqual(
      acknowledged.filter((key) => !kept.has(key)),
      [],
      "acknowledged and lost",
    );
    assert.ok(acknowledged.length >= RESTARTS * WRITES_BETWEEN);
    assert.ok(disconnects >= RESTARTS, `${disconnects} disconnects`);

    assert.ok(lock.isHeld);
    await lock.release();
    await waiting;
    assert.ok(second !== undefined && (second as Lock).revision > lock.revision);
    await (second as Lock).release();
    assert.equal((await client.leases.timeToLive(lease.id, { keys: true })).keys.length, 1);
    await lease.revoke();
    assert.equal(await client.get("leased"), undefined);
    await watcher.cancel();
  } finally {
    await client.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
  await until(() => openHandles().length <= before.length, "all handles are closed");
});

test("keepAliveOnce() waits for a member that is down, up to the client's timeout", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-restarts-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port, clientUrl } = etcd;
  const client = new EtcdClient({ endpoints: clientUrl });
  const hasty = new EtcdClient({ endpoints: clientUrl, timeoutMs: 100 });
  try {
    const lease = await client.lease(30);
    await etcd.close();
    const renewed = lease.keepAliveOnce();
    await assert.rejects(hasty.leases.keepAliveOnce(lease.id), { kind: "CallTimeout" });
    etcd = await startEtcd({ dataDir, port });
    assert.equal(await renewed, 30);
  } finally {
    await client.close();
    await hasty.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});

test("a snapshot waits for a member that is down, until its signal fires or the client's timeout passes", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-restarts-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port, clientUrl } = etcd;
  const client = new EtcdClient({ endpoints: clientUrl });
  const hasty = new EtcdClient({ endpoints: clientUrl, timeoutMs: 100 });
  const sizeOf = async (chunks: AsyncIterable<Uint8Array>): Promise<number> => {
    let bytes = 0;
    for await (const piece of chunks) bytes += piece.length;
    return bytes;
  };
  try {
    await etcd.close();
    const size = sizeOf(client.maintenance.snapshot());
    const givenUp = client.maintenance.snapshot({ signal: AbortSignal.timeout(100) });
    await assert.rejects(sizeOf(givenUp), { kind: "Aborted" });
    await assert.rejects(sizeOf(hasty.maintenance.snapshot()), { kind: "CallTimeout" });
    etcd = await startEtcd({ dataDir, port });
    assert.equal((await size) % 512, 32);
  } finally {
    await client.close();
    await hasty.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});

function isLate(error: unknown): false {
  assert.ok(error instanceof EtcdError && error.kind === "CallTimeout", String(error));
  return false;
}

test("a lock or leadership that could not be released during an outage can be released afterwards", async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "etcd-ts-restarts-"));
  let etcd = await startEtcd({ dataDir, port: await freePort() });
  const { port, clientUrl } = etcd;
  const client = new EtcdClient({ endpoints: clientUrl });
  const hasty = new EtcdClient({ endpoints: clientUrl, timeoutMs: 3000 });
  try {
    const lease = await client.lease(60);
    const lock = await hasty.lock("door", { lease });
    const ownLock = await hasty.lock("gate");
    const leadership = await hasty.election("office").campaign("one", { lease });
    await etcd.close();
    const ends = [() => lock.release(), () => ownLock.release(), () => leadership.resign()];
    await Promise.all(ends.map((end) => assert.rejects(end(), { kind: "CallTimeout" })));
    assert.ok(!lock.isHeld);
    etcd = await startEtcd({ dataDir, port });
    // Reconnecting may take longer than one call's timeout.
    for (const end of ends) for (let done = false; !done;) done = await end().then(() => true, isLate);
    assert.equal(await client.count({ prefix: "" }), 0);
  } finally {
    await client.close();
    await hasty.close();
    await etcd.close();
    await rm(dataDir, { recursive: true, force: true });
  }
});
