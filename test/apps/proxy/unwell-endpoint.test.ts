/**
 * The gRPC proxy when one of its endpoints is connected and does not serve: it stops, or is cut off from the others.
 */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { etcdError } from "../../../src/base/errors/etcd-error.ts";
import { KVService, WatchResponse, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../src/base/set-callbacks.ts";
import { EtcdClient } from "../../../src/client/etcd-client.ts";
import type { GrpcMethod, ServerCall } from "../../../src/wire/grpc/server-call.ts";
import { echoTransport } from "../../support/echo-transport.ts";
import { startLocalProxy } from "../../support/local-proxy.ts";

type Member = (call: ServerCall) => void;

const EMPTY = new Uint8Array(0);
const serves: Member = (call) => call.reply(EMPTY);
const stops: Member = (call) => call.fail(etcdError("Stopped"));

/**
 * A client without retries, for a proxy that is connected to all these fake members. They serve the given methods, and
 * a default Range.
 */
async function clientOf(t: TestContext, members: readonly Member[], paths: readonly string[]): Promise<EtcdClient> {
  const asked = new Set<number>();
  const endpoints: string[] = [];
  for (const [at, member] of members.entries()) {
    const handle = (call: ServerCall): void => {
      asked.add(at);
      serves(call);
    };
    const router = new Map<string, GrpcMethod>([
      [KVService.deleteRange.path, { kind: "unary", handle }],
      [KVService.range.path, { kind: "unary", handle: serves }],
      ...paths.map((path): [string, GrpcMethod] => [path, { kind: "stream", clientStreams: true, open: member }]),
    ]);
    const { transport, port } = await echoTransport({ router });
    t.after(() => transport.close(0));
    endpoints.push(`127.0.0.1:${port}`);
  }
  const proxy = await startLocalProxy(endpoints);
  const client = new EtcdClient({ endpoints: `127.0.0.1:${proxy.port}`, attemptsMax: 1, requireLeader: false });
  t.after(() => Promise.all([client.close(), proxy.close()]));
  while (asked.size < members.length) await client.delete("k");
  return client;
}

test("a read that a stopping member fails is retried at the next member, but a write is not", async (t) => {
  const client = await clientOf(t, [stops, stops, serves], [KVService.range.path, KVService.put.path]);
  await Promise.all(Array.from({ length: 9 }, () => client.get("k")));
  const puts = await Promise.allSettled([1, 2, 3].map(() => client.put("k", "")));
  assert.equal(puts.filter(({ status }) => status === "rejected").length, 2);
});

test("a read that all members fail is tried once at each", async (t) => {
  let attempts = 0;
  const member: Member = (call) => {
    attempts++;
    stops(call);
  };
  const client = await clientOf(t, [member, member], [KVService.range.path]);
  await assert.rejects(client.get("k"), { kind: "Stopped" });
  assert.equal(attempts, 2);
});

/** Confirms the watch, and may have one event for it. */
function watched({ hasLeader, hasEvent }: { hasLeader: boolean; hasEvent: boolean }): Member {
  return (call) => {
    if (!hasLeader && call.metadata("hasleader") === "true") return call.fail(etcdError("NoLeader"));
    const onMessage = (): void => {
      call.send(WatchResponse.encode({ header: { revision: 1 }, watchId: 1, created: true }));
      const events = [{ kv: { key: utf8("k"), modRevision: 2 } }];
      if (hasEvent) call.send(WatchResponse.encode({ header: { revision: 2 }, watchId: 1, events }));
    };
    setCallbacks(call, { onMessage });
  };
}

test("watches that do not require a leader do not wait at a member without one either", async (t) => {
  const [cutOff, good] = [false, true].map((isWell) => watched({ hasLeader: isWell, hasEvent: isWell }));
  const client = await clientOf(t, [cutOff!, cutOff!, good!], [WatchService.watch.path]);
  // Each watch has a new stream, which begins at the next endpoint in turn.
  for (const key of ["a", "b", "c"]) {
    const watcher = client.watch(key, { signal: AbortSignal.timeout(20_000) });
    assert.equal((await watcher.next()).value?.kv.modRevision, 2);
    await watcher.cancel();
  }
});

test("watches that do not require a leader are served even if no member has one", async (t) => {
  const member = watched({ hasLeader: false, hasEvent: true });
  const client = await clientOf(t, [member, member], [WatchService.watch.path]);
  assert.equal((await client.watch("k").next()).value?.kv.modRevision, 2);
});
