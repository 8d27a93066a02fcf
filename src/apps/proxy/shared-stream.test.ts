import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { CallScope } from "./call-scope.ts";
import { SharedStream, type StreamOwner } from "./shared-stream.ts";

const UNAVAILABLE: CallStatus = { code: GrpcCode.Unavailable, message: "gone", trailers: [], unprocessed: false };
const DENIED: CallStatus = { code: GrpcCode.PermissionDenied, message: "denied", trailers: [], unprocessed: false };

/** A fake cluster that accepts every stream, and an owner that records its callbacks. */
function world(): {
  clock: HandClock;
  stream: SharedStream;
  calls: { listener: CallListener; sent: Uint8Array[]; cancelled: boolean }[];
  heard: string[];
  owner: { isNeeded: boolean };
  settle: () => Promise<void>;
} {
  const clock = new HandClock();
  const calls: ReturnType<typeof world>["calls"] = [];
  const heard: string[] = [];
  const state = { isNeeded: true };
  const owner: StreamOwner = {
    needsStream: () => state.isNeeded,
    onOpen: () => heard.push("open"),
    onMessage: (message) => heard.push(`message ${message[0]}`),
    onRefused: ({ message }) => heard.push(`refused ${message}`),
  };
  const connect =
    async () =>
    (listener: CallListener): GrpcClientCall => {
      const call = { listener, sent: [] as Uint8Array[], cancelled: false };
      calls.push(call);
      return {
        send: (message: Uint8Array) => call.sent.push(message),
        cancel: () => {
          call.cancelled = true;
        },
      } as unknown as GrpcClientCall;
    };
  const scope = new CallScope({ token: "", requireLeader: false });
  const upstream = { clock, endpoints: ["a"], connect, hasOtherFor: () => false };
  const stream = new SharedStream(upstream, { path: "/x", scope, backoff: { minMs: 100, maxMs: 400 } }, owner);
  return { clock, stream, calls, heard, owner: state, settle: () => new Promise((resolve) => setImmediate(resolve)) };
}

test("a broken stream is reopened with a doubling delay, until a message arrives", async () => {
  const { clock, stream, calls, heard, settle } = world();
  stream.send(new Uint8Array(1));
  await settle();
  assert.deepEqual([calls.length, calls[0]!.sent.length, heard.join()], [1, 0, "open"]);
  for (const pauseMs of [100, 200, 400, 400]) {
    const { length } = calls;
    calls.at(-1)!.listener.onEnd(UNAVAILABLE);
    clock.advance(pauseMs - 1);
    await settle();
    assert.equal(calls.length, length, `before ${pauseMs} ms`);
    clock.advance(1);
    await settle();
    assert.equal(calls.length, length + 1, `after ${pauseMs} ms`);
  }
  calls.at(-1)!.listener.onMessage(new Uint8Array([7]));
  calls.at(-1)!.listener.onEnd(UNAVAILABLE);
  clock.advance(100);
  await settle();
  assert.equal(calls.length, 6);
  assert.equal(heard.join(), "open,open,open,open,open,message 7,open");
});

test("a stream that breaks while it is not needed is reopened at the next send", async () => {
  const { clock, stream, calls, owner, settle } = world();
  stream.send(new Uint8Array(1));
  await settle();
  owner.isNeeded = false;
  calls[0]!.listener.onEnd(UNAVAILABLE);
  clock.advance(1000);
  await settle();
  assert.equal(calls.length, 1);
  owner.isNeeded = true;
  stream.send(new Uint8Array(1));
  await settle();
  assert.equal(calls.length, 2);
});

test("a rejection by the cluster closes a stream permanently", async () => {
  const { clock, stream, calls, heard, settle } = world();
  stream.send(new Uint8Array(1));
  await settle();
  calls[0]!.listener.onEnd(DENIED);
  stream.send(new Uint8Array(1));
  clock.advance(1000);
  await settle();
  assert.deepEqual([calls.length, heard.join()], [1, "open,refused denied"]);
});

test("a stream closed while it was connecting opens no call, and its owner gets no callback", async () => {
  const { stream, calls, heard, settle } = world();
  stream.send(new Uint8Array(1));
  stream.close();
  await settle();
  assert.deepEqual([calls.length, heard.length], [0, 0]);
});

test("messages from a replaced stream are ignored", async () => {
  const { clock, stream, calls, heard, settle } = world();
  stream.wake();
  await settle();
  stream.move();
  await settle();
  calls[0]!.listener.onMessage(new Uint8Array([7]));
  calls[0]!.listener.onEnd(DENIED);
  clock.advance(1000);
  await settle();
  assert.deepEqual([calls.length, heard.join()], [2, "open,open"]);
});

test("a stream that was replaced is cancelled", async () => {
  const { stream, calls, settle } = world();
  stream.wake();
  await settle();
  stream.move();
  await settle();
  assert.deepEqual(
    calls.map((call) => call.cancelled),
    [true, false],
  );
});

test("a stream that adds the require-leader flag still sends its clients' token", (t) => {
  const connect = t.mock.fn((..._args: unknown[]) => new Promise<never>(() => undefined));
  const upstream = { clock: new HandClock(), endpoints: ["a", "b"], connect, hasOtherFor: () => false };
  const scope = new CallScope({ token: "alice", requireLeader: false });
  const options = { path: "/x", scope, backoff: { minMs: 100, maxMs: 400 }, prefersLeader: true };
  new SharedStream(upstream, options, { needsStream: () => true } as StreamOwner).wake();
  assert.deepEqual(connect.mock.calls[0]!.arguments[2], { token: "alice", hasleader: "true" });
});
