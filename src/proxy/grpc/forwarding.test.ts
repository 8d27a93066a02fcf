import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { echoTransport } from "../../../test/support/echo-transport.ts";
import { startLocalProxy } from "../../../test/support/local-proxy.ts";
import { etcdError } from "../../base/etcd-error.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import { ElectionService } from "../../proto/generated/election.ts";

const { path } = ElectionService.observe;
const REFUSAL = etcdError("NotSupportedForLearner");

const asLearner = (call: ServerCall): void => call.fail(REFUSAL);

function asVoter(call: ServerCall): void {
  call.send(new Uint8Array(1));
  call.end();
}

/** What the clients of four rounds of streams hear, through a proxy in front of such members. */
async function heardFrom(
  t: TestContext,
  members: readonly ((call: ServerCall) => void)[],
  streamsAtOnce = 1,
): Promise<Set<string>> {
  const endpoints: string[] = [];
  for (const open of members) {
    const member = await echoTransport({ router: new Map<string, GrpcMethod>([[path, { kind: "stream", open }]]) });
    t.after(() => member.transport.close(0));
    endpoints.push(`127.0.0.1:${member.port}`);
  }
  const proxy = await startLocalProxy(endpoints);
  const channel = await GrpcChannel.dial({ clock: new NodeClock(), address: { host: "127.0.0.1", port: proxy.port } });
  const heard = new Set<string>();
  const hear = async (): Promise<void> => {
    let messages = 0;
    const end = await new Promise<string>((resolve) => {
      const call = channel.open(path, { onMessage: () => messages++, onEnd: ({ message }) => resolve(message) });
      call.sendLast(new Uint8Array(0));
    });
    heard.add(`${messages} ${end || "OK"}`);
  };
  for (let i = 0; i < 4; i++) await Promise.all(Array.from({ length: streamsAtOnce }, hear));
  channel.close();
  await proxy.close();
  return heard;
}

test("a stream that a learner refuses goes to another endpoint", async (t) => {
  assert.deepEqual(await heardFrom(t, [asLearner, asVoter]), new Set(["1 OK"]));
});

test("each of many streams at a time comes to the one endpoint that is no learner", async (t) => {
  assert.deepEqual(await heardFrom(t, [asVoter, asLearner, asLearner], 64), new Set(["1 OK"]));
});

test("the refusal is passed on where there are only learners", async (t) => {
  assert.deepEqual(await heardFrom(t, [asLearner, asLearner]), new Set([`0 ${REFUSAL.message}`]));
});

test("a stream that has begun is not begun again", async (t) => {
  const late = (call: ServerCall): void => {
    call.send(new Uint8Array(1));
    asLearner(call);
  };
  assert.deepEqual(await heardFrom(t, [late, late]), new Set([`1 ${REFUSAL.message}`]));
});
