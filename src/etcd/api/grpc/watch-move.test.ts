/** What watchers are sent when their member moves them or compacts, and which of them it moves. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { EventHistory } from "../../../../test/support/event-history.ts";
import { FakeCall, HandClock, OpenGate } from "../../../../test/support/fake-call.ts";
import { utf8 } from "../../../base/bytes.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { WatchCreateRequest, WatchRequest, WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { movedError } from "../../../wire/server/client-shedder.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import { WatchHub, type WatchHubOptions } from "../../state/watch/watch-hub.ts";
import { WatchService } from "./watch.ts";

/** One stream of "own", of "raw" grpc-go, or of etcd's Go client with this API version. */
function streamOf(client: string, options?: WatchHubOptions) {
  const history = new EventHistory();
  const hub = new WatchHub(history, options);
  const clock = new HandClock();
  const access = { isRevoked: false };
  const service = new WatchService(new OpenGate(), {
    hub,
    header: new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }, 3),
    clock,
    random: { integer: () => 0, u64: () => 0n, bytes: (n) => new Uint8Array(n) },
    fragmentBytesMax: 4000,
    progressIntervalMs: 1000,
    checkWatch: () => (access.isRevoked ? etcdError("UserEmpty") : undefined),
  });
  const call = new FakeCall();
  call.metadata = (name) => (name === "client-api-version" && /^\d/.test(client) ? client : undefined);
  service.open(call);
  const watch = (init: Partial<WatchCreateRequest> = {}): void =>
    call.onMessage!(WatchRequest.encode({ createRequest: WatchCreateRequest.create({ key: utf8("k"), ...init }) }));
  const put = (key: string): void => hub.notify(history.write([{ key, value: "v" }]), history.revision);
  const steps: Record<string, () => void> = {
    watch,
    "watch-from-1": () => watch({ startRevision: 1 }),
    "watch-all": () => watch({ key: utf8("a"), rangeEnd: utf8("z") }),
    "watch-progress": () => watch({ progressNotify: true }),
    put: () => put("k"),
    other: () => put("other"),
    ask: () => call.onMessage!(WatchRequest.encode({ progressRequest: {} })),
    tick: () => clock.advance(1000),
    send: () => clock.settle(),
    compact: () => {
      history.compact(history.revision);
      hub.announceProgress();
    },
    move: () => service.move(new Map([[call.connection, client === "own" ? "own" : "go"]]), movedError()),
    revoke: () => {
      access.isRevoked = true;
      service.recheckPermissions(2);
    },
  };
  /** Runs the steps, and returns what was sent since the last run, without creations, and whether the stream ended. */
  const run = (script: string): string => {
    for (const step of script.split(" ")) steps[step]!();
    clock.settle();
    const sent = call.sent.splice(0).flatMap((bytes) => {
      const { created, events, header } = WatchResponse.decode(bytes);
      if (created) return [];
      return events.length === 0 ? `progress@${header!.revision}` : events.map(({ kv }) => `event@${kv!.modRevision}`);
    });
    return [...sent, call.error === undefined ? "stays" : "ends"].join(" ");
  };
  return { run };
}

const MOVES: [what: string, script: string, own: string, go36: string, go35: string][] = [
  ["gets no progress that it did not ask for", "watch other", "ends", "ends", "ends"],
  ["has had an event", "watch put", "event@2 ends", "event@2 ends", "event@2 ends"],
  ["was created right after a change of its key", "put watch", "ends", "stays", "stays"],
  ["was created right after a change in its range", "other watch-all", "ends", "stays", "stays"],
  ["was created right after a change of another key", "other watch", "ends", "ends", "ends"],
  ["has been quiet since a compaction", "watch other other compact", "stays", "stays", "stays"],
  ["asked for progress", "watch-progress other", "progress@2 ends", "progress@2 ends", "progress@2 ends"],
  ["asked for progress, and has the last event", "watch-progress put", "event@2 ends", "event@2 ends", "event@2 ends"],
];

for (const [what, script, ...expected] of MOVES)
  test(`moving a watch that ${what}`, () => {
    assert.deepEqual(
      ["own", "3.6", "3.5"].map((client) => streamOf(client).run(`${script} move`)),
      expected,
    );
  });

test("a program that uses grpc-go directly keeps its stream", () => {
  assert.equal(streamOf("raw").run("watch-progress other move"), "stays");
});

for (const [how, step] of Object.entries({ periodic: "tick tick", requested: "ask" }))
  test(`after ${how} progress at its last event, an older Go client moves only with the next revision`, () => {
    const [older, newer] = [streamOf("3.5"), streamOf("3.7")];
    for (const { run } of [older, newer])
      assert.equal(run(`watch-progress put send ${step}`), "event@2 progress@2 stays");
    assert.equal(newer.run("move"), "ends");
    assert.equal(older.run("move"), "stays");
    assert.equal(older.run("other move"), "progress@3 ends");
  });

test("a stream that stayed goes on, and moves after its next event", () => {
  const { run } = streamOf("3.7");
  assert.equal(run("watch other other compact move"), "stays");
  assert.equal(run("put move"), "event@4 ends");
});

test("one watch that cannot move keeps its whole stream", () => {
  assert.equal(streamOf("3.7").run("watch other other compact watch move"), "stays");
});

test("a watch that has caught up resumes after its last event, not after the header's revision", () => {
  const { run } = streamOf("3.7");
  assert.equal(run("put other other watch-from-1"), "event@2 stays");
  assert.equal(run("compact move"), "stays");
});

test("a move that is given up does not hide the end of a login", () => {
  assert.equal(streamOf("3.7").run("put watch move revoke put"), "progress@2 ends");
});

test("a stream that must end gets progress unasked only where it could not resume without", () => {
  assert.equal(streamOf("3.7").run("watch other revoke"), "ends");
  assert.equal(streamOf("3.7").run("watch other other compact revoke"), "progress@3 ends");
});

test("a compaction tells its progress once to a watch that asked for it, and to no other", () => {
  const { run } = streamOf("3.5");
  assert.equal(run("watch-progress watch other other compact"), "progress@3 stays");
  assert.equal(run("compact"), "stays");
  assert.equal(run("put compact"), "event@4 event@4 stays");
});

test("a stream whose queue is full at a compaction is told its progress when the client reads again", () => {
  const { run } = streamOf("3.7", { queuedBytesMax: 100 });
  assert.equal(run("watch-progress other other compact compact"), "progress@3 stays");
});
