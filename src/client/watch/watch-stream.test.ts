/** Tests the client's watch stream against a fake server. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { EMPTY_BYTES, utf8, utf8Text } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { WatchRequest, WatchResponse } from "../../base/proto/generated/rpc.ts";
import type { CallListener } from "../../wire/client/grpc-client-call.ts";
import type { Caller } from "../connection/caller.ts";
import { KeyPrefix } from "../kv/key-range.ts";
import { WatchStream } from "./watch-stream.ts";
import { Watcher } from "./watcher.ts";

/** A client with one connection. `requests` records what the server received, and `answer` sends a response. */
function world(): {
  watch: (key: string) => { watcher: Watcher; told: string[] };
  requests: string[];
  answer: (response: Parameters<typeof WatchResponse.encode>[0]) => void;
  /** Ends the stream and advances the clock, by default far enough for the stream to reopen. */
  breakOff: (code: GrpcCode, waitMs?: number) => Promise<void>;
  clock: HandClock;
} {
  const clock = new HandClock();
  const requests: string[] = [];
  let listener: CallListener | undefined;
  const channel = {
    open(_path: string, given: CallListener) {
      listener = given;
      return {
        send(message: Uint8Array) {
          const { createRequest, cancelRequest } = WatchRequest.decode(message);
          if (createRequest !== undefined) requests.push(`${utf8Text(createRequest.key)}=${createRequest.watchId}`);
          if (cancelRequest !== undefined) requests.push(`cancel ${cancelRequest.watchId}`);
        },
        cancel: () => undefined,
      };
    },
  };
  const pool = {
    whenReady(onChannel: (found: typeof channel) => void) {
      onChannel(channel);
      return () => undefined;
    },
  };
  const caller = { clock, pool, tokens: undefined, isClosed: false, register: () => undefined };
  const stream = new WatchStream(caller as unknown as Caller, { requireLeader: true });
  return {
    watch(key) {
      const watcher = new Watcher(stream, new KeyPrefix(EMPTY_BYTES), key, {});
      stream.add(watcher);
      const told: string[] = [];
      watcher.on("put", ({ kv }) => told.push(kv.key));
      return { watcher, told };
    },
    requests,
    answer: (response) => listener!.onMessage(WatchResponse.encode(response)),
    async breakOff(code, waitMs = 1000) {
      listener!.onEnd({ code, message: "", trailers: [], unprocessed: false });
      await new Promise(setImmediate);
      clock.advance(waitMs);
      await new Promise(setImmediate);
    },
    clock,
  };
}

const header = { revision: 5 };
const created = (watchId: number): Parameters<typeof WatchResponse.encode>[0] => ({ header, watchId, created: true });
const put = (watchId: number, key: string): Parameters<typeof WatchResponse.encode>[0] => ({
  header,
  watchId,
  events: [{ kv: { key: utf8(key), modRevision: 6 } }],
});

test("watches get their events when a proxy assigns other IDs than they requested", async () => {
  const { watch, requests, answer } = world();
  const [a, b, c] = [watch("a"), watch("b"), watch("c")];
  await new Promise(setImmediate);
  assert.deepEqual(requests, ["a=1"]);
  answer(created(0));
  assert.deepEqual(requests, ["a=1", "b=2"]);
  await b.watcher.cancel();
  answer(created(1));
  assert.deepEqual(requests.slice(2), ["cancel 1", "c=3"]);
  answer(created(2));
  answer(put(0, "a"));
  answer(put(1, "b"));
  answer(put(2, "c"));
  assert.deepEqual([a.told, b.told, c.told], [["a"], [], ["c"]]);
  await a.watcher.cancel();
  assert.deepEqual(requests.slice(4), ["cancel 0"]);
  await c.watcher.cancel();
});

test("watches are created all at once if the server keeps their IDs, and responses may come in any order", async () => {
  const { watch, requests, answer } = world();
  const [a, b, c] = [watch("a"), watch("b"), watch("c")];
  // The rejection goes to the code that awaits `established`, so it is not an uncaught error.
  const refused = assert.rejects(b.watcher.established, { kind: "PermissionDenied" });
  await new Promise(setImmediate);
  answer(created(1));
  assert.deepEqual(requests, ["a=1", "b=2", "c=3"]);
  answer(created(3));
  answer(put(3, "c"));
  // A rejection has no watch ID, so it belongs to the oldest request.
  answer({ header, watchId: -1, created: true, canceled: true, cancelReason: "etcdserver: permission denied" });
  answer(put(1, "a"));
  assert.deepEqual([a.told, b.told, c.told], [["a"], [], ["c"]]);
  assert.deepEqual(
    [a, b, c].map(({ watcher }) => watcher.isEnded),
    [false, true, false],
  );
  await Promise.all([refused, a.watcher.cancel(), c.watcher.cancel()]);
});

test("a progress notification advances a watch's resume revision, and never moves it back", async () => {
  const { watch, answer } = world();
  const { watcher } = watch("a");
  const told: number[] = [];
  watcher.on("progress", (revision) => told.push(revision));
  await new Promise(setImmediate);
  answer(created(1));
  for (const revision of [9, 7]) answer({ header: { revision }, watchId: 1 });
  assert.deepEqual([told, watcher.nextRevision], [[9], 10]);
  await watcher.cancel();
});

test("a new stream inherits no state from the previous one, since it may lead to a proxy", async () => {
  for (const code of [GrpcCode.Unavailable, GrpcCode.Internal, GrpcCode.OK]) {
    const { watch, requests, answer, breakOff } = world();
    const [a, b, c] = [watch("a"), watch("b"), watch("c")];
    await new Promise(setImmediate);
    answer(created(1));
    answer(created(2));
    await breakOff(code);
    assert.deepEqual(requests.splice(0), ["a=1", "b=2", "c=3", "a=4"]);
    await b.watcher.cancel();
    answer(created(0));
    // Progress applies only to watches that this stream has confirmed. The rest have yet to catch up.
    answer({ header: { revision: 9 }, watchId: -1 });
    assert.deepEqual([a.watcher.revision, b.watcher.revision, c.watcher.revision, requests], [9, 5, 0, ["c=5"]]);
  }
});

test("progress on a new stream does not apply to a watch that only the old stream confirmed", async () => {
  const { watch, answer, breakOff } = world();
  const { watcher } = watch("a");
  await new Promise(setImmediate);
  answer(created(1));
  await breakOff(GrpcCode.Unavailable);
  answer({ header: { revision: 9 }, watchId: -1 });
  assert.equal(watcher.nextRevision, 6);
});

test("a watch that a disconnect listener starts is not notified of the same disconnect", async () => {
  const { watch, requests, answer, breakOff } = world();
  let losses = 0;
  const begin = (): void => {
    const { watcher } = watch("a");
    watcher.on("disconnected", () => {
      void watcher.cancel();
      // A real program has no such limit, and would loop forever.
      if (++losses < 100) begin();
    });
  };
  begin();
  await new Promise(setImmediate);
  answer(created(1));
  await breakOff(GrpcCode.Unavailable);
  assert.deepEqual([losses, requests], [1, ["a=1", "a=2"]]);
});

test("a watch that another watch's listener has cancelled gets no disconnect event", async () => {
  const { watch, breakOff } = world();
  const [a, b] = [watch("a").watcher, watch("b").watcher];
  const told: string[] = [];
  a.on("disconnected", () => void b.cancel());
  b.on("disconnected", () => told.push("disconnected")).on("end", () => told.push("end"));
  await new Promise(setImmediate);
  await breakOff(GrpcCode.Unavailable);
  assert.deepEqual(told, ["end"]);
});

test("a watch started by a disconnect listener respects the reconnect backoff", async () => {
  for (const cancels of [true, false]) {
    const { watch, requests, breakOff, clock } = world();
    const begin = (): void => {
      const { watcher } = watch("a");
      watcher.once("disconnected", () => {
        if (cancels) void watcher.cancel();
        begin();
      });
    };
    begin();
    await new Promise(setImmediate);
    for (const pauseMs of [20, 40, 80]) {
      requests.length = 0;
      await breakOff(GrpcCode.Unavailable, pauseMs - 1);
      assert.equal(requests.length, 0);
      clock.advance(1);
      await new Promise(setImmediate);
      assert.equal(requests.length, 1);
    }
  }
});

test("watches cancelled while the server is unresponsive do not pile up, and a remaining one starts once it responds", async () => {
  const { watch, requests, answer } = world();
  watch("first");
  await new Promise(setImmediate);
  answer(created(1));
  for (let i = 0; i < 2000; i++) void watch("gone").watcher.cancel();
  watch("stays");
  const asked = requests.length;
  assert.ok(asked < 1100, `${asked} requests`);
  for (let id = 2; id <= asked; id++) answer(created(id));
  assert.equal(requests.filter((request) => request.startsWith("stays")).length, 1);
});
