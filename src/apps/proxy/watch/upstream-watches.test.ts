import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { EventType } from "../../../base/proto/generated/kv.ts";
import { WatchRequest, WatchResponse } from "../../../base/proto/generated/rpc.ts";
import type { CallListener } from "../../../wire/client/grpc-client-call.ts";
import type { CallScope } from "../call-scope.ts";
import type { Upstream } from "../upstream.ts";
import { type UpstreamWatch, UpstreamWatches } from "./upstream-watches.ts";

const settled = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

/** A stream to a fake server that either assigns its own watch IDs or keeps the requested ones. */
class Server {
  readonly watches: UpstreamWatches;
  readonly requests: string[] = [];
  readonly startRevisions: number[] = [];
  readonly #clock = new HandClock();
  readonly #keys = new Map<number, string>();
  #listener: CallListener | undefined;
  #unanswered: WatchRequest[] = [];
  #nextId = 0;

  constructor(numbersItself: boolean) {
    const send = (message: Uint8Array): boolean => {
      const { createRequest, cancelRequest } = WatchRequest.decode(message);
      if (createRequest !== undefined) {
        const { key, watchId } = createRequest;
        this.requests.push(`create ${utf8Text(key)}`);
        this.startRevisions.push(createRequest.startRevision);
        this.#unanswered.push(
          WatchRequest.create({
            createRequest: { ...createRequest, watchId: numbersItself ? this.#nextId++ : watchId },
          }),
        );
      } else this.requests.push(`cancel ${this.#keys.get(cancelRequest!.watchId)}`);
      return true;
    };
    const connect = async () => (listener: CallListener) => {
      this.#listener = listener;
      return { send, cancel: () => undefined };
    };
    // The member lags, and the cluster is ahead of every watch.
    const call = () => Promise.resolve({ header: { revision: 100 } });
    const upstream = { clock: this.#clock, endpoints: ["a"], connect, call, hasOtherFor: () => false };
    this.watches = new UpstreamWatches(upstream as unknown as Upstream);
  }

  /** Confirms the pending create requests, and rejects those for the given keys. */
  answer(refused: readonly string[] = []): void {
    for (const { createRequest } of this.#unanswered.splice(0)) {
      const { key, watchId } = createRequest!;
      const canceled = refused.includes(utf8Text(key));
      if (!canceled) this.#keys.set(watchId, utf8Text(key));
      this.tell({ header: { revision: 1 }, watchId: canceled ? -1 : watchId, created: true, canceled });
    }
  }

  /** Breaks the stream. It is reopened unless the code is a rejection. */
  async restart(code: GrpcCode = GrpcCode.Unavailable): Promise<void> {
    this.#listener!.onEnd({ code, message: "gone", trailers: [], unprocessed: false });
    this.#clock.advance(1000);
    await settled();
  }

  /** Sends one event to each watch. */
  write(): void {
    for (const [watchId, key] of this.#keys)
      this.tell({
        header: { revision: 2 },
        watchId,
        events: [{ type: EventType.PUT, kv: { key: utf8(key), modRevision: 2 } }],
      });
  }

  /** Cancels each watch. */
  compact(): void {
    for (const watchId of this.#keys.keys()) this.tell({ watchId, canceled: true, compactRevision: 2 });
  }

  tell(response: Parameters<typeof WatchResponse.encode>[0]): void {
    this.#listener!.onMessage(WatchResponse.encode(response));
  }
}

for (const numbersItself of [false, true]) {
  test(`each watch gets its own events when the server ${numbersItself ? "assigns its own IDs" : "keeps the requested IDs"}`, async () => {
    const server = new Server(numbersItself);
    const heard: string[] = [];
    const watch = (key: string): UpstreamWatch =>
      server.watches.watch(
        { key: utf8(key), rangeEnd: new Uint8Array(0), startRevision: 0, token: "", requireLeader: false },
        {
          onResponse: ({ created, canceled, events }) =>
            heard.push(`${key}: ${canceled ? "refused" : created ? "created" : utf8Text(events[0]!.kv!.key)}`),
          onRefused: () => heard.push("stream refused"),
        },
      );
    const watches = ["a", "b", "c", "d"].map(watch);
    await settled();
    // The second watch is cancelled before its create response arrives.
    watches[1]!.cancel();
    for (let i = 0; i < 4; i++) server.answer(["c"]);
    assert.deepEqual(heard.splice(0), ["a: created", "c: refused", "d: created"]);
    server.write();
    assert.deepEqual(heard, ["a: a", "d: d"]);
    watches[3]!.cancel();
    assert.deepEqual(server.requests, ["create a", "create c", "create d", "cancel d"]);
  });
}

test("a watch that is rejected on a reopened stream is reported as cancelled, not as created again", async () => {
  const server = new Server(false);
  const heard: string[] = [];
  server.watches.watch(
    { key: utf8("a"), rangeEnd: new Uint8Array(0), startRevision: 0, token: "", requireLeader: false },
    {
      onResponse: ({ created, canceled }) => heard.push(`created ${created}, canceled ${canceled}`),
      onRefused: () => heard.push("stream refused"),
    },
  );
  await settled();
  server.answer();
  await server.restart();
  server.answer(["a"]);
  assert.deepEqual(heard, ["created true, canceled false", "created false, canceled true"]);
});

test("a compacted watch is cancelled on the member, which would otherwise keep it", async () => {
  const server = new Server(false);
  for (const key of ["a", "b"]) {
    server.watches.watch(
      { key: utf8(key), rangeEnd: new Uint8Array(0), startRevision: 1, token: "", requireLeader: false },
      { onResponse: () => undefined, onRefused: () => undefined },
    );
    await settled();
    server.answer();
  }
  server.compact();
  assert.deepEqual(server.requests, ["create a", "create b", "cancel a", "cancel b"]);
});

function watchOf(server: Server, key: string, refused: string[] = []): UpstreamWatch {
  return server.watches.watch(
    { key: utf8(key), rangeEnd: new Uint8Array(0), startRevision: 0, token: "", requireLeader: false },
    { onResponse: () => undefined, onRefused: () => refused.push(key) },
  );
}

test("a watch cancelled while its create request is pending is cancelled on the member once it has an ID", async () => {
  const server = new Server(true);
  const first = watchOf(server, "a");
  watchOf(server, "b");
  await settled();
  first.cancel();
  server.answer();
  assert.deepEqual(server.requests, ["create a", "cancel a", "create b"]);
});

test("a rejected stream ends all its watches, and the next watch gets a new stream", async () => {
  const server = new Server(false);
  const refused: string[] = [];
  for (const key of ["a", "b"]) watchOf(server, key, refused);
  await settled();
  await server.restart(GrpcCode.PermissionDenied);
  watchOf(server, "c", refused);
  await settled();
  assert.deepEqual(refused, ["a", "b"]);
  assert.deepEqual(server.requests, ["create a", "create c"]);
});

test("a watch resumes after the last revision it received, and its listener sees one create response", async () => {
  const server = new Server(false);
  let beginnings = 0;
  let resumptions = 0;
  server.watches.watch(
    { key: utf8("a"), rangeEnd: new Uint8Array(0), startRevision: 0, token: "", requireLeader: false },
    {
      onResponse: ({ created }) => void (beginnings += Number(created)),
      onResumed: () => void resumptions++,
      onRefused: () => undefined,
    },
  );
  await settled();
  const news = [
    undefined,
    // The store is ahead of the watch.
    { header: { revision: 9 }, events: [{ kv: { modRevision: 4 } }] },
    { header: { revision: 12 } },
    // A progress notification from a lagging member.
    { header: { revision: 7 } },
  ];
  for (const [number, response] of news.entries()) {
    server.answer();
    if (response !== undefined) server.tell({ watchId: number + 2, ...response });
    await server.restart();
  }
  assert.deepEqual([server.startRevisions, beginnings], [[0, 2, 5, 13, 13], 1]);
  assert.equal(resumptions, 3);
});

test("watches of different tokens share no stream", () => {
  const tokens: string[] = [];
  const connect = (_path: string, { token }: CallScope) => new Promise(() => tokens.push(token));
  const watches = new UpstreamWatches({ clock: new HandClock(), endpoints: ["a"], connect } as unknown as Upstream);
  for (const token of ["alice", "bob", "alice"])
    watches.watch(
      { key: utf8("a"), rangeEnd: new Uint8Array(0), startRevision: 0, token, requireLeader: false },
      { onResponse: () => undefined, onRefused: () => undefined },
    );
  assert.deepEqual(tokens, ["alice", "bob"]);
});

test("a watch cancelled before a new stream confirms it does not cancel its old ID, which may have been reassigned", async () => {
  const server = new Server(true);
  const [first] = ["a", "b"].map((key) =>
    server.watches.watch(
      { key: utf8(key), rangeEnd: new Uint8Array(0), startRevision: 1, token: "", requireLeader: false },
      { onResponse: () => undefined, onRefused: () => undefined },
    ),
  );
  await settled();
  server.answer();
  await server.restart();
  server.requests.length = 0;
  first!.cancel();
  assert.deepEqual(server.requests, []);
});

test("watches cancelled while the member is unresponsive do not pile up, and a remaining one starts once it responds", async () => {
  const server = new Server(false);
  watchOf(server, "first");
  await settled();
  server.answer();
  for (let i = 0; i < 2000; i++) watchOf(server, "gone").cancel();
  watchOf(server, "stays");
  assert.ok(server.requests.length < 1100, `${server.requests.length} requests`);
  server.answer();
  assert.ok(server.requests.includes("create stays"));
});
