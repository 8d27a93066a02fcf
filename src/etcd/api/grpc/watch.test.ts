import assert from "node:assert/strict";
import { test } from "node:test";
import { type Change, EventHistory } from "../../../../test/support/event-history.ts";
import { FakeCall, HandClock, OpenGate } from "../../../../test/support/fake-call.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  WatchCancelRequest,
  WatchCreateRequest,
  WatchProgressRequest,
  WatchRequest,
  WatchResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import { WatchHub, type WatchHubOptions } from "../../state/watch/watch-hub.ts";
import { WatchService } from "./watch.ts";

class World {
  readonly history = new EventHistory();
  readonly hub: WatchHub;
  readonly clock = new HandClock();
  readonly gate = new OpenGate();
  readonly header = new ResponseHeaderEncoder({ clusterId: 11n, memberId: 12n }, 3);
  readonly service: WatchService;
  refused: { key: string; error: EtcdError } | undefined;
  asking: AuthInfo | undefined;

  constructor(options?: WatchHubOptions) {
    this.hub = new WatchHub(this.history, options);
    this.service = new WatchService(this.gate, {
      hub: this.hub,
      header: this.header,
      clock: this.clock,
      random: { integer: (bound) => bound - 1, u64: () => 0n, bytes: (n) => new Uint8Array(n) },
      fragmentBytesMax: 400,
      progressIntervalMs: 1000,
      checkWatch: (identity, key) => {
        this.asking = identity;
        return this.refused?.key === latin1(key) ? this.refused.error : undefined;
      },
    });
  }

  open(): FakeCall {
    const call = new FakeCall();
    const method = this.service.methods().get("/etcdserverpb.Watch/Watch")!;
    assert.equal(method.kind, "stream");
    if (method.kind === "stream") method.open(call);
    return call;
  }

  put(...changes: Change[]): void {
    const events = this.history.write(changes);
    this.hub.notify(events, this.history.revision);
  }
}

const create = (init: Partial<WatchCreateRequest>): Partial<WatchRequest> => ({
  createRequest: WatchCreateRequest.create({ key: utf8("k"), ...init }),
});

/** Delivers a request in a buffer that is overwritten as soon as the callback returns. */
function request(call: FakeCall, init: Partial<WatchRequest>): void {
  const message = WatchRequest.encode(WatchRequest.create(init));
  call.onMessage!(message);
  message.fill(0xff);
}

/** Returns a summary of the responses sent since this was last called. */
function received(call: FakeCall): string[] {
  return call.sent.splice(0).map((bytes) => {
    const m = WatchResponse.decode(bytes);
    assert.equal(m.header!.clusterId, 11n);
    const flags = [m.created && "created", m.canceled && "canceled", m.fragment && "fragment"].filter(Boolean);
    const events = m.events.map((e) => `${latin1(e.kv!.key)}@${e.kv!.modRevision}`);
    return [
      `${m.watchId}:${m.header!.revision}`,
      ...flags,
      ...(m.cancelReason === "" ? [] : [m.cancelReason]),
      ...events,
    ].join(" ");
  });
}

test("a watch is created, gets events and is cancelled", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  request(call, create({ key: new Uint8Array(0), rangeEnd: new Uint8Array(1), watchId: 9 }));
  w.put({ key: "k", value: "1" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "9:1 created", "0:2 k@2", "9:2 k@2"]);
  request(call, { cancelRequest: WatchCancelRequest.create({ watchId: 0 }) });
  request(call, {});
  w.put({ key: "k", value: "2" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:2 canceled", "9:3 k@3"]);
  w.header.raftTerm = 4;
  w.put({ key: "k", value: "3" });
  w.clock.settle();
  assert.equal(WatchResponse.decode(call.sent[0]!).header!.raftTerm, 4);
});

test("after applying entries, a few events are sent immediately and many wait for the next event-loop iteration", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  w.clock.settle();
  received(call);
  w.put({ key: "k", value: "1" });
  w.service.flushFew();
  assert.deepEqual(received(call), ["0:2 k@2"]);
  for (let i = 0; i < 17; i++) w.put({ key: "k", value: "2" });
  w.service.flushFew();
  assert.deepEqual(received(call), []);
  w.clock.settle();
  assert.equal(received(call).join().match(/k@/g)!.length, 17);
});

test("a watch from a past revision catches up over the following event-loop iterations", () => {
  const w = new World();
  for (let i = 0; i < 2500; i++) w.put({ key: "k", value: "v" });
  const call = w.open();
  request(call, create({ startRevision: 2 }));
  w.clock.settle();
  const messages = received(call);
  assert.equal(messages.shift(), "0:2501 created");
  assert.deepEqual(
    messages.flatMap((m) => m.split(" ").slice(1)),
    Array.from({ length: 2500 }, (_, i) => `k@${i + 2}`),
  );
  assert.ok(messages.length >= 3, "in slices");
});

test("an unsynced watcher catches up even if each iteration adds more changes than one time slice reads", () => {
  const w = new World();
  const write = (): void => w.put(...Array.from({ length: 1500 }, (_, i) => ({ key: `other${i}`, value: "v" })));
  write();
  request(w.open(), create({ startRevision: 2 }));
  assert.equal(w.hub.slowWatcherCount, 1);
  for (let i = 0; i < 10; i++) {
    write();
    w.clock.turn();
  }
  assert.equal(w.hub.slowWatcherCount, 0);
});

test("sending to a slow client pauses until it drains, and no event is lost", () => {
  const w = new World({ queuedBytesMax: 2000 });
  const call = w.open();
  request(call, create({}));
  w.clock.settle();
  call.room = 3;
  for (let i = 0; i < 100; i++) w.put({ key: "k", value: "x".repeat(50) });
  w.clock.settle();
  assert.equal(call.sent.length, 4);
  assert.equal(w.hub.slowWatcherCount, 1);
  for (let rounds = 0; w.hub.slowWatcherCount > 0 || w.hub.pendingEvents > 0; rounds++) {
    assert.ok(rounds < 200);
    call.drain(2);
    w.clock.settle();
  }
  assert.deepEqual(
    received(call).flatMap((m) => m.split(" ").slice(1)),
    ["created", ...Array.from({ length: 100 }, (_, i) => `k@${i + 2}`)],
  );
});

test("receiving pauses for a client that sends requests but reads no responses", () => {
  const w = new World({ queuedBytesMax: 2000 });
  const call = w.open();
  call.room = 0;
  for (let i = 0; i < 20; i++) request(call, create({}));
  w.clock.settle();
  assert.equal(call.receiving, false);
  call.drain(1000);
  w.clock.settle();
  assert.equal(call.receiving, true);
  assert.equal(received(call).length, 20);
});

test("a rejected watch gets a created and canceled response with etcd's status text", () => {
  const w = new World();
  const call = w.open();
  const cases: [EtcdError, string][] = [
    [etcdError("PermissionDenied"), "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
    [etcdError("UserEmpty"), "rpc error: code = InvalidArgument desc = etcdserver: user name is empty"],
    [
      etcdError("AuthOldRevision"),
      "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old",
    ],
    [etcdError("Corrupt"), "rpc error: code = PermissionDenied desc = etcdserver: permission denied"],
  ];
  for (const [error, text] of cases) {
    w.refused = { key: "k", error };
    request(call, create({}));
    w.clock.settle();
    assert.deepEqual(received(call), [`-1:1 created canceled ${text}`]);
  }
  w.gate.error = etcdError("InvalidAuthToken");
  request(call, create({ key: utf8("other") }));
  request(call, create({ startRevision: -1 }));
  w.clock.settle();
  assert.deepEqual(received(call), [
    "-1:1 created canceled rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
    "-1:1 created canceled etcdserver: mvcc: required revision has been compacted",
  ]);
});

test("watch requests are queued while an earlier request's token is being verified", () => {
  const w = new World();
  const call = w.open();
  w.gate.later = [];
  request(call, create({}));
  request(call, create({ key: utf8("b") }));
  request(call, { cancelRequest: WatchCancelRequest.create({ watchId: 0 }) });
  w.clock.settle();
  assert.deepEqual(received(call), []);
  w.gate.later.shift()!();
  w.gate.later.shift()!();
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "1:1 created", "0:1 canceled"]);
});

test("a stream pauses receiving during token verification, and handles its backlog over several iterations", () => {
  const w = new World();
  const call = w.open();
  w.gate.later = [];
  request(call, create({}));
  request(call, {});
  assert.equal(call.receiving, false);
  for (let i = 0; i < 1000; i++) request(call, create({}));
  const verify = w.gate.later.shift()!;
  w.gate.later = undefined;
  verify();
  assert.ok(w.hub.watcherCount < 300, `${w.hub.watcherCount} watchers at once`);
  request(call, { cancelRequest: WatchCancelRequest.create({ watchId: 1000 }) });
  w.clock.settle();
  assert.deepEqual(received(call), [...Array.from({ length: 1001 }, (_, id) => `${id}:1 created`), "1000:1 canceled"]);
  assert.equal(call.receiving, true);
});

test("recheckPermissions() cancels the watches that needed a revoked permission", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  request(call, create({ key: utf8("b") }));
  w.refused = { key: "b", error: etcdError("PermissionDenied") };
  w.service.recheckPermissions(2);
  w.put({ key: "k", value: "1" }, { key: "b", value: "1" });
  w.clock.settle();
  assert.deepEqual(received(call), [
    "0:1 created",
    "1:1 created",
    "1:1 canceled rpc error: code = PermissionDenied desc = etcdserver: permission denied",
    "0:2 k@2",
  ]);
});

test("a watch outlives its caller's token, as long as the caller may read its range", () => {
  const w = new World();
  w.gate.identity = { username: "alice", revision: 5 };
  const call = w.open();
  request(call, create({}));
  w.gate.error = etcdError("InvalidAuthToken");
  w.service.recheckPermissions(6);
  assert.deepEqual(w.asking, { username: "alice", revision: 6 });
  w.put({ key: "k", value: "1" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "0:2 k@2"]);
});

test("a permitted watch continues if it started before its member applied AuthEnable", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  w.gate.identity = { username: "alice", revision: 5 };
  w.service.recheckPermissions(5);
  w.gate.error = etcdError("InvalidAuthToken");
  w.service.recheckPermissions(6);
  w.put({ key: "k", value: "1" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "0:2 k@2"]);
  assert.equal(w.gate.holding, 1);
  call.cancel();
  assert.equal(w.gate.holding, 0);
});

for (const [caller, arrange] of Object.entries<(w: World) => unknown>({
  "no token": (w) => (w.refused = { key: "k", error: etcdError("UserEmpty") }),
  "an outdated token": (w) => (w.refused = { key: "k", error: etcdError("AuthOldRevision") }),
  "an invalid token": (w) => (w.gate.error = etcdError("InvalidAuthToken")),
  "a token that takes time to verify": (w) => (w.gate.later = []),
}))
  test(`a stream with ${caller} gets the events from before AuthEnable, then an error that makes it resume`, () => {
    const w = new World();
    const call = w.open();
    for (const key of ["k", "idle"]) request(call, create({ key: utf8(key), progressNotify: true }));
    w.put({ key: "k", value: "1" });
    // This watch is still unsynced, and the history will contain later events by the time it catches up.
    request(call, create({ startRevision: 1 }));
    arrange(w);
    w.service.recheckPermissions(5);
    w.put({ key: "k", value: "secret" });
    w.service.recheckPermissions(6);
    while (w.hub.catchUp());
    request(call, { progressRequest: WatchProgressRequest.create() });
    w.clock.settle();
    assert.deepEqual(received(call), ["0:1 created", "1:1 created", "0:2 k@2", "2:2 created", "1:2"]);
    assert.equal(call.error?.code, GrpcCode.Unavailable);
    assert.equal(w.hub.streamCount, 0);
  });

test("progress notifications are sent on request, and periodically with jitter for watches with progress_notify", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  request(call, { progressRequest: WatchProgressRequest.create() });
  assert.equal(w.clock.timers, 0);
  request(call, create({ progressNotify: true }));
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "-1:1", "1:1 created"]);
  w.clock.advance(1098);
  w.clock.settle();
  assert.deepEqual(received(call), []);
  w.clock.advance(1);
  w.clock.settle();
  assert.deepEqual(received(call), ["1:1"]);
  call.cancel();
  assert.equal(w.clock.timers, 0);
});

test("a large response is split for a watch that requested fragments", () => {
  const w = new World();
  const call = w.open();
  request(call, create({ rangeEnd: utf8("l"), fragment: true }));
  request(call, create({ rangeEnd: utf8("l") }));
  w.clock.settle();
  received(call);
  call.room = 2;
  w.put(...["ka", "kb", "kc", "kd"].map((key) => ({ key, value: "x".repeat(150) })));
  w.clock.settle();
  call.drain(10);
  w.clock.settle();
  assert.deepEqual(received(call), ["0:2 fragment ka@2 kb@2", "0:2 kc@2 kd@2", "1:2 ka@2 kb@2 kc@2 kd@2"]);
});

test("a response's fragments are buffered and charged in the call, while the next response stays in the stream's queue", () => {
  const w = new World();
  const call = w.open();
  request(call, create({ rangeEnd: utf8("l"), fragment: true }));
  w.clock.settle();
  received(call);
  call.room = 1;
  w.put(...["ka", "kb", "kc", "kd", "ke"].map((key) => ({ key, value: "x".repeat(150) })));
  w.put({ key: "kf", value: "x" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:2 fragment ka@2 kb@2", "0:2 fragment kc@2 kd@2", "0:2 ke@2"]);
  call.drain(10);
  w.clock.settle();
  assert.deepEqual(received(call), ["0:3 kf@3"]);
});

test("when all streams together queue too many events, an unread stream queues few more and loses none", () => {
  const w = new World({ totalEventsMax: 10 });
  const [stalled, reading] = [w.open(), w.open()];
  stalled.room = 1;
  for (const call of [stalled, reading]) request(call, create({}));
  w.clock.settle();
  for (let i = 0; i < 100; i++) w.put({ key: "k", value: "v" });
  assert.equal(w.hub.slowWatcherCount, 1);
  w.clock.settle();
  assert.equal(w.hub.pendingEvents, 16);
  stalled.drain(Number.POSITIVE_INFINITY);
  w.clock.settle();
  const all = Array.from({ length: 100 }, (_, i) => `k@${i + 2}`);
  for (const call of [stalled, reading]) assert.deepEqual(received(call).join(" ").match(/k@\d+/g), all);
  for (let i = 0; i < 100; i++) w.put({ key: "k", value: "v" });
  assert.equal(w.hub.slowWatcherCount, 0);
});

test("a deletion of hundreds of thousands of keys is one message", () => {
  const world = new World();
  const call = world.open();
  request(call, create({ rangeEnd: utf8("l") }));
  world.clock.settle();
  received(call);
  const change = { key: "k", isDelete: true, isCreate: false, modRevision: 2, kv: utf8("") };
  const events = Array.from({ length: 300_000 }, (_, subRevision) => ({ ...change, subRevision }));
  world.hub.notify(events, 2);
  world.clock.settle();
  const [message, ...more] = call.sent;
  assert.equal(WatchResponse.decode(message!).events.length, events.length);
  assert.equal(more.length, 0);
});

test("a half-closed stream keeps its watches, and a cancelled or malformed one loses them", () => {
  const w = new World();
  const call = w.open();
  request(call, create({}));
  call.onHalfClose?.();
  w.put({ key: "k", value: "1" });
  w.clock.settle();
  assert.deepEqual(received(call), ["0:1 created", "0:2 k@2"]);
  call.cancel();
  w.put({ key: "k", value: "2" });
  w.clock.settle();
  assert.deepEqual(received(call), []);

  const bad = w.open();
  request(bad, create({}));
  bad.onMessage!(new Uint8Array([0xff, 0xff]));
  assert.equal(bad.error?.code, 13);
  const stopped = w.open();
  w.service.close();
  assert.equal(stopped.error?.message, "etcdserver: watch canceled");
  assert.equal(w.open().error?.message, "etcdserver: watch canceled", "opened too late");
  assert.deepEqual([w.hub.streamCount, w.hub.watcherCount], [0, 0]);
});

test("ten thousand watches on one stream are served with a bounded number of messages per iteration", () => {
  const w = new World();
  const call = w.open();
  for (let i = 0; i < 10_000; i++) request(call, create({}));
  w.clock.settle();
  assert.equal(received(call).length, 10_000);
  w.put({ key: "k", value: "1" });
  let turns = 0;
  while (w.clock.turn()) {
    turns++;
    assert.ok(call.sent.length <= turns * 1000);
  }
  assert.equal(received(call).length, 10_000);
});

/** Opens `streams` streams with `watches` watches on `key` each, and drains their responses. */
function watching(w: World, key: string, { streams, watches }: { streams: number; watches: number }): FakeCall[] {
  return Array.from({ length: streams }, () => {
    const call = w.open();
    for (let i = 0; i < watches; i++) request(call, create({ key: utf8(key) }));
    w.clock.settle();
    received(call);
    return call;
  });
}

test("an event is sent in the next iteration even if other streams have thousands queued", () => {
  const w = new World();
  const busy = watching(w, "busy", { streams: 10, watches: 2000 });
  const [quiet] = watching(w, "quiet", { streams: 1, watches: 1 });
  w.put({ key: "busy", value: "1" });
  w.clock.turn();
  w.put({ key: "quiet", value: "1" });
  w.clock.turn();
  assert.equal(received(quiet!).length, 1);
  w.clock.settle();
  for (const call of busy) assert.equal(received(call).length, 2000);
});

test("a stream with thousands of events makes progress even if the other streams could fill every iteration", () => {
  const w = new World();
  const [busy] = watching(w, "busy", { streams: 1, watches: 3000 });
  watching(w, "quiet", { streams: 2000, watches: 1 });
  w.put({ key: "busy", value: "1" });
  for (let turn = 0; turn < 8; turn++) {
    w.put({ key: "quiet", value: "1" });
    w.clock.turn();
  }
  assert.equal(received(busy!).length, 3000);
});

test("a stream keeps its token alive from its first watch until it closes", () => {
  const w = new World();
  w.gate.identity = { username: "alice", revision: 1 };
  const call = w.open();
  assert.equal(w.gate.holding, 0);
  request(call, create({}));
  request(call, create({}));
  assert.equal(w.gate.holding, 1);
  call.cancel();
  assert.equal(w.gate.holding, 0);
});
