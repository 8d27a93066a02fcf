/** Tests how a client's keep-alive stream ends, and with it the stream to the cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { FakeCall, HandClock } from "../../../../test/support/fake-call.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../../base/proto/generated/rpc.ts";
import type { CallListener } from "../../../wire/client/grpc-client-call.ts";
import type { Upstream } from "../upstream.ts";
import { leaseProxy } from "./lease-proxy.ts";

/** The open streams to the cluster, and clients that each send one keep-alive. */
function world() {
  const streams = new Set<CallListener>();
  const connect = async () => (listener: CallListener) => {
    streams.add(listener);
    return { send: () => true, cancel: () => streams.delete(listener) };
  };
  const upstream = { clock: new HandClock(), connect } as unknown as Upstream;
  const method = leaseProxy(upstream, undefined).get(LeaseService.leaseKeepAlive.path);
  assert.ok(method?.kind === "stream");
  const client = async (metadata: Readonly<Record<string, string>> = {}): Promise<FakeCall> => {
    const call = Object.assign(new FakeCall(), { metadata: (name: string) => metadata[name] });
    method.open(call);
    call.onMessage!(LeaseKeepAliveRequest.encode({ id: 1n }));
    await turn();
    return call;
  };
  const answer = (): void => {
    for (const stream of streams) stream.onMessage(LeaseKeepAliveResponse.encode({ id: 1n, ttl: 5 }));
  };
  return { streams, client, answer };
}

test("a stream ends once its client has half-closed and read all responses, in either order", async () => {
  for (const steps of [
    ["close", "answer"],
    ["answer", "close"],
    ["stall", "close", "answer", "read"],
  ] as const) {
    const { streams, client, answer } = world();
    const call = await client();
    const actions = { answer, close: call.onHalfClose!, stall: () => call.drain(1), read: () => call.drain(10) };
    for (const step of steps) {
      assert.equal(call.ended, false);
      actions[step]();
    }
    assert.deepEqual([call.ended, call.error, call.sent.length, streams.size], [true, undefined, 1, 0], steps.join());
  }
});

test("the cluster stream closes when its client leaves or sends garbage, and the next client gets a new one", async () => {
  const { streams, client } = world();
  for (const end of [(call: FakeCall) => call.cancel(), (call: FakeCall) => call.onMessage!(Uint8Array.of(8))]) {
    const call = await client();
    assert.equal(streams.size, 1);
    end(call);
    assert.deepEqual([call.finished, streams.size], [true, 0]);
  }
});

test("clients share a stream only if they have the same token and require-leader flag", async () => {
  const { streams, client } = world();
  const counts: number[] = [];
  for (const metadata of [{}, {}, { token: "alice" }, { hasleader: "true" }]) {
    await client(metadata);
    counts.push(streams.size);
  }
  assert.deepEqual(counts, [1, 1, 2, 3]);
});
