/** Several leasing layers on one member, without proxies: how they request keys from each other, also under load. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { CallScope } from "../../../src/apps/proxy/call-scope.ts";
import { ClusterKv, type KvLayer } from "../../../src/apps/proxy/kv/kv-layer.ts";
import { LeasingKv } from "../../../src/apps/proxy/leasing/leasing-kv.ts";
import { Upstream } from "../../../src/apps/proxy/upstream.ts";
import { UpstreamWatches } from "../../../src/apps/proxy/watch/upstream-watches.ts";
import { utf8 } from "../../../src/base/bytes.ts";
import { SILENT_LOGGER } from "../../../src/base/io/logger.ts";
import { NodeClock } from "../../../src/base/io/node/clock.ts";
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  TxnRequest,
} from "../../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import { startEtcd } from "../../../src/start/index.ts";
import { freshSeed } from "../../support/seed.ts";
import { until } from "../../support/until.ts";

const etcd = await startEtcd();
const direct = new EtcdClient({ endpoints: etcd.clientUrl });
after(async () => {
  await direct.close();
  await etcd.close();
});

interface Layer {
  readonly kv: LeasingKv;
  readonly read: (key: string) => Promise<RangeResponse>;
  /** The number of requests sent to the cluster. */
  readonly asked: () => number;
  /** Advances the clock that times the backoff for released keys. */
  readonly skip: (ms: number) => void;
  readonly close: () => Promise<void>;
}

/**
 * A layer as a proxy has it. With a `backoffMs` of -1, it may own a released key again immediately. Each of its
 * transactions waits for `txnGate`.
 */
async function leasingLayer({ backoffMs = -1, txnGate = async (): Promise<void> => {} } = {}): Promise<Layer> {
  const clock = new NodeClock();
  let skippedMs = 0;
  const endpoint = etcd.clientUrl;
  const upstream = new Upstream({
    clock,
    logger: SILENT_LOGGER,
    endpoints: [endpoint],
    tls: undefined,
    keepalive: undefined,
    sendBytesMax: 1e6,
    receiveBytesMax: 1e9,
    syncIntervalMs: 0,
  });
  const watches = new UpstreamWatches(upstream);
  const client = new EtcdClient({ endpoints: endpoint });
  const bottom = new ClusterKv(upstream);
  let asked = 0;
  const counted = <R>(reply: Promise<R>): Promise<R> => {
    asked++;
    return reply;
  };
  const below: KvLayer = {
    range: (request, scope) => counted(bottom.range(request, scope)),
    put: (request, scope) => counted(bottom.put(request, scope)),
    deleteRange: (request, scope) => counted(bottom.deleteRange(request, scope)),
    txn: async (request, scope) => {
      await txnGate();
      return await counted(bottom.txn(request, scope));
    },
    compact: (request, scope) => bottom.compact(request, scope),
  };
  const kv = new LeasingKv({
    below,
    start: (options, listener) => watches.watch(options, listener),
    client,
    clock: Object.assign(new NodeClock(), { now: () => clock.now() + skippedMs }),
    logger: SILENT_LOGGER,
    prefix: "load/",
    backoffMs,
  });
  void kv.run();
  const close = async (): Promise<void> => {
    await client.close();
    upstream.close();
  };
  return {
    kv,
    read: (key) =>
      kv.range(RangeRequest.create({ key: utf8(key) }), new CallScope({ token: "", requireLeader: false })),
    asked: () => asked,
    skip: (ms) => {
      skippedMs += ms;
    },
    close,
  };
}

test("the owners of all keys in a range are asked to release them together before it is deleted", async () => {
  const names = Array.from({ length: 20 }, (_, i) => `many${i}`);
  // If the owners were asked one at a time, they would own the first keys again before the last was released.
  let asked = 0;
  const together = Promise.withResolvers<void>();
  const txnGate = async (): Promise<void> => {
    if (++asked === names.length) together.resolve();
    await together.promise;
  };
  const [owner, deleter] = await Promise.all([leasingLayer({ backoffMs: 60_000 }), leasingLayer({ txnGate })]);
  try {
    await until(async () => {
      for (const name of names) await owner.read(name);
      return (await direct.count({ prefix: "load/many" })) === names.length;
    }, "all are owned");
    const range = DeleteRangeRequest.create({ key: utf8("many"), rangeEnd: utf8("manz") });
    const deletion = deleter.kv.deleteRange(range, new CallScope({ token: "", requireLeader: false }));
    const inTime = await Promise.race([deletion.then(() => true), delay(20_000, false, { ref: false })]);
    together.resolve();
    await deletion;
    assert.ok(inTime);
  } finally {
    for (const { close } of [owner, deleter]) await close();
  }
});

test("the back-off before owning a key again grows if another writer keeps revoking it", async () => {
  const [owner, writer] = await Promise.all([leasingLayer({ backoffMs: 1e6 }), leasingLayer()]);
  const readIsOwned = async (): Promise<boolean> => {
    await owner.read("wanted");
    return (await direct.get("load/wanted")) !== undefined;
  };
  const write = (): Promise<unknown> =>
    writer.kv.put(PutRequest.create({ key: utf8("wanted") }), new CallScope({ token: "", requireLeader: false }));
  try {
    await until(readIsOwned, "it is owned");
    for (const factor of [1, 2, 4]) {
      await write();
      owner.skip(factor * 1e6 - 5e5);
      assert.equal(await readIsOwned(), false);
      owner.skip(6e5);
      assert.equal(await readIsOwned(), true);
    }
  } finally {
    for (const { close } of [owner, writer]) await close();
  }
});

test("under load every read is at least as new as the last write that was acknowledged before it", async (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  let state = seed || 1;
  const dice = (bound: number): number => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
  const layers = await Promise.all([leasingLayer(), leasingLayer(), leasingLayer()]);
  const scope = (): CallScope => new CallScope({ token: "", requireLeader: false });
  const acknowledged = new Map<string, number>();
  const note = (key: string, revision: number): void => {
    acknowledged.set(key, Math.max(acknowledged.get(key) ?? 0, revision));
  };
  let reads = 0;
  let writes = 0;
  const worker = async ({ kv }: (typeof layers)[number]): Promise<void> => {
    for (let i = 0; i < 200; i++) {
      const name = `load${dice(3)}`;
      const key = utf8(name);
      const what = dice(24);
      if (what < 3) {
        const put = PutRequest.create({ key, value: utf8(String(i)) });
        const request = RequestOp.create({ requestPut: put });
        const { header } =
          what === 0 ? await kv.txn(TxnRequest.create({ success: [request] }), scope()) : await kv.put(put, scope());
        note(name, header!.revision);
        writes++;
      } else if (what === 3) {
        const { header, deleted } = await kv.deleteRange(
          DeleteRangeRequest.create({ key, rangeEnd: utf8("load9") }),
          scope(),
        );
        if (deleted > 0) writes++;
        note(`deleted ${name}`, header!.revision);
      } else {
        const least = acknowledged.get(name) ?? 0;
        const { kvs, header } = await kv.range(RangeRequest.create({ key }), scope());
        reads++;
        // For a deleted key, the response's revision is used.
        const seen = kvs[0]?.modRevision ?? header!.revision;
        assert.ok(seen >= least, `${name}: read ${seen} after ${least} was acknowledged (step ${i})`);
      }
    }
  };
  try {
    // Waits until the layers' sessions are established.
    await until(async () => {
      for (const { kv } of layers) await kv.range(RangeRequest.create({ key: utf8("warm") }), scope());
      return (await direct.get("load/warm")) !== undefined;
    }, "sessions");
    const before = layers.reduce((sum, { asked }) => sum + asked(), 0);
    await Promise.all([...layers, ...layers, ...layers].map(worker));
    for (let i = 0; i < 3; i++) {
      const key = utf8(`load${i}`);
      const truth = (await direct.get(`load${i}`))?.modRevision;
      for (const { kv } of layers)
        assert.equal((await kv.range(RangeRequest.create({ key }), scope())).kvs[0]?.modRevision, truth);
    }
    const asked = layers.reduce((sum, layer) => sum + layer.asked(), 0) - before;
    t.diagnostic(`${reads} reads, ${writes} writes, ${asked} requests to the cluster`);
    assert.ok(writes > 100 && reads > 500);
    // Without further writes, a layer serves its reads from memory.
    const [{ kv, asked: askedByFirst }] = layers;
    const request = RangeRequest.create({ key: utf8("load0") });
    await kv.put(PutRequest.create({ key: utf8("load0"), value: utf8("last") }), scope());
    await kv.range(request, scope());
    const quiet = askedByFirst();
    for (let i = 0; i < 50; i++) assert.equal((await kv.range(request, scope())).kvs.length, 1);
    assert.equal(askedByFirst(), quiet);
  } finally {
    for (const { close } of layers) await close();
  }
});
