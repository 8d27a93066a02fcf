import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { echoTransport } from "../../../../test/support/echo-transport.ts";
import { FakeCall } from "../../../../test/support/fake-call.ts";
import { startLocalProxy } from "../../../../test/support/local-proxy.ts";
import { until } from "../../../../test/support/until.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { ElectionService } from "../../../base/proto/generated/election.ts";
import { MaintenanceService } from "../../../base/proto/generated/rpc.ts";
import { GrpcChannel } from "../../../wire/client/grpc-channel.ts";
import type { CallListener } from "../../../wire/client/grpc-client-call.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Upstream } from "../upstream.ts";
import { forwardAll, forwardUnary } from "./forwarding.ts";

const { path } = MaintenanceService.snapshot;
const REFUSAL = etcdError("NotSupportedForLearner");

const asLearner = (call: ServerCall): void => call.fail(REFUSAL);

function asVoter(call: ServerCall): void {
  call.send(new Uint8Array(1));
  call.end();
}

/** Returns what clients receive in four rounds of streams, through a proxy in front of the given members. */
async function heardFrom(
  t: TestContext,
  members: readonly ((call: ServerCall) => void)[],
  streamsAtOnce = 1,
  method = path,
): Promise<Set<string>> {
  const endpoints: string[] = [];
  for (const open of members) {
    const member = await echoTransport({ router: new Map<string, GrpcMethod>([[method, { kind: "stream", open }]]) });
    t.after(() => member.transport.close(0));
    endpoints.push(`127.0.0.1:${member.port}`);
  }
  const proxy = await startLocalProxy(endpoints);
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port: proxy.port } });
  const heard = new Set<string>();
  const hear = async (): Promise<void> => {
    let messages = 0;
    const end = await new Promise<string>((resolve) => {
      const call = channel.open(method, { onMessage: () => messages++, onEnd: ({ message }) => resolve(message) });
      call.sendLast(new Uint8Array(0));
    });
    heard.add(`${messages} ${end || "OK"}`);
  };
  for (let i = 0; i < 4; i++) await Promise.all(Array.from({ length: streamsAtOnce }, hear));
  channel.close();
  await proxy.close();
  return heard;
}

test("a stream that a learner rejects goes to another endpoint", async (t) => {
  assert.deepEqual(await heardFrom(t, [asLearner, asVoter]), new Set(["1 OK"]));
});

test("each of many concurrent streams reaches the only endpoint that is not a learner", async (t) => {
  assert.deepEqual(await heardFrom(t, [asVoter, asLearner, asLearner], 64), new Set(["1 OK"]));
});

test("the rejection is forwarded if all endpoints are learners", async (t) => {
  assert.deepEqual(await heardFrom(t, [asLearner, asLearner]), new Set([`0 ${REFUSAL.message}`]));
});

test("a stream that has delivered a response is not restarted", async (t) => {
  const late = (call: ServerCall): void => {
    call.send(new Uint8Array(1));
    asLearner(call);
  };
  assert.deepEqual(await heardFrom(t, [late, late]), new Set([`1 ${REFUSAL.message}`]));
});

test("an Observe that the member closes ends with an error, as with etcd's proxy", async (t) => {
  assert.deepEqual(await heardFrom(t, [asVoter], 1, ElectionService.observe.path), new Set(["1 EOF"]));
});

for (const { path, name, serverStreaming } of [ElectionService.campaign, ElectionService.observe])
  test(`the member gets the client's metadata, deadline and cancellation for ${name}`, async (t) => {
    const { promise, resolve } = Promise.withResolvers<ServerCall>();
    const method: GrpcMethod = serverStreaming ? { kind: "stream", open: resolve } : { kind: "unary", handle: resolve };
    const clock = new NodeClock();
    const member = await echoTransport({ clock, router: new Map([[path, method]]) });
    const proxy = await startLocalProxy([`127.0.0.1:${member.port}`]);
    const channel = await GrpcChannel.dial({ clock, address: { host: "127.0.0.1", port: proxy.port } });
    t.after(async () => {
      channel.close();
      await proxy.close();
      await member.transport.close(0);
    });
    const metadata = { token: "alice", hasleader: "true", "client-api-version": "3.6" };
    const listener = { onMessage: () => undefined, onEnd: () => undefined };
    const call = channel.open(path, listener, { metadata, timeoutMs: 600_000 });
    call.sendLast(new Uint8Array(0));
    const heard = await promise;
    for (const [field, value] of Object.entries(metadata)) assert.equal(heard.metadata(field), value);
    assert.equal(Math.round((heard.deadlineMs! - clock.now()) / 60_000), 10);
    call.cancel();
    await until(() => heard.cancelled);
  });

test("a response stream is read no faster than its client reads", async () => {
  const atMember = Object.assign(new FakeCall(), { sendLast: () => undefined });
  const opened = Promise.withResolvers<CallListener>();
  const open = async (_path: string, listener: CallListener) => {
    opened.resolve(listener);
    return atMember;
  };
  const method = forwardAll({ open } as unknown as Upstream, MaintenanceService).get(path);
  assert.ok(method?.kind === "stream");
  const call = Object.assign(new FakeCall(), { room: 2 });
  method.open(call);
  call.onMessage!(new Uint8Array(0));
  await turn();
  for (const isReadOn of [true, false]) {
    (await opened.promise).onMessage(new Uint8Array(1));
    assert.equal(atMember.receiving, isReadOn);
  }
  call.drain(2);
  assert.equal(atMember.receiving, true);
});

test("a request that waits for the cluster is copied from the socket's buffer and charged to its client", (t) => {
  const unary = t.mock.fn((_path: string, _request: Uint8Array) => Promise.withResolvers<void>().promise);
  const call = new FakeCall();
  const charged = t.mock.method(call.charge, "set");
  const message = new Uint8Array(100_000).fill(1);
  forwardUnary({ unary } as unknown as Upstream, path).handle(call, message);
  message.fill(2);
  assert.equal(unary.mock.calls[0]!.arguments[1][0], 1);
  assert.ok(charged.mock.calls[0]!.arguments[1] > message.length);
});
