/** Tests client watches over a fake cluster: what each client receives, and how many watches the cluster sees. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { freshSeed } from "../../../../test/support/seed.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { Event, EventType, KeyValue } from "../../../base/proto/generated/kv.ts";
import { FilterType, ResponseHeader, WatchCreateRequest, WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { ProxyCounters } from "../proxy-counters.ts";
import { ClientWatch } from "./client-watch.ts";
import type { UpstreamListener, UpstreamWatchOptions } from "./upstream-watches.ts";
import { WatchRanges } from "./watch-ranges.ts";

interface ClusterWatch {
  readonly options: UpstreamWatchOptions;
  readonly listener: UpstreamListener;
  canceled: boolean;
}

class Cluster {
  readonly watches: ClusterWatch[] = [];
  readonly counters = new ProxyCounters();
  readonly ended: ClientWatch[] = [];
  readonly refused: string[] = [];
  readonly ranges = new WatchRanges((options, listener) => {
    const watch: ClusterWatch = { options, listener, canceled: false };
    this.watches.push(watch);
    return {
      cancel: () => {
        watch.canceled = true;
      },
    };
  }, this.counters);
  #nextId = 0;

  get open(): ClusterWatch[] {
    return this.watches.filter(({ canceled }) => !canceled);
  }

  client(
    request: Partial<WatchCreateRequest> = {},
    requireLeader = false,
    token = "",
  ): { watch: ClientWatch; heard: string[] } {
    const heard: string[] = [];
    const watch = new ClientWatch({
      id: this.#nextId++,
      request: WatchCreateRequest.create({ key: utf8("k"), ...request }),
      token,
      requireLeader,
      stream: {
        send: (...parts) => heard.push(described(WatchResponse.decode(Buffer.concat(parts)))),
        onCreated: () => undefined,
        onEnded: (watch) => this.ended.push(watch),
        fail: ({ message }) => this.refused.push(`${watch.id} ${message}`),
      },
    });
    this.ranges.add(watch);
    return { watch, heard };
  }
}

function described({ header, created, canceled, compactRevision, cancelReason, events }: WatchResponse): string {
  const words = [`@${header?.revision ?? "-"}`];
  if (created) words.push("created");
  if (canceled) words.push("canceled");
  if (compactRevision !== 0) words.push(`compacted=${compactRevision}`);
  if (cancelReason !== "") words.push(cancelReason);
  for (const { type, kv, prevKv } of events)
    words.push(
      `${type === EventType.PUT ? "put" : "delete"} ${kv!.modRevision}${prevKv === undefined ? "" : ` was ${utf8Text(prevKv.value)}`}`,
    );
  return words.join(" ");
}

const header = (revision: number): ResponseHeader => ResponseHeader.create({ revision });
const created = (revision: number): WatchResponse => WatchResponse.create({ header: header(revision), created: true });
const progress = (revision: number): WatchResponse => WatchResponse.create({ header: header(revision) });
const put = (revision: number, previous?: string): Event =>
  Event.create({
    type: EventType.PUT,
    kv: KeyValue.create({ key: utf8("k"), modRevision: revision }),
    prevKv: previous === undefined ? undefined : KeyValue.create({ key: utf8("k"), value: utf8(previous) }),
  });
const remove = (revision: number): Event => Event.create({ ...put(revision), type: EventType.DELETE });
const events = (...list: Event[]): WatchResponse =>
  WatchResponse.create({ header: header(list.at(-1)!.kv!.modRevision), events: list });

test("clients that watch before the cluster responds share one watch, and all get a create response", () => {
  const cluster = new Cluster();
  const first = cluster.client();
  const second = cluster.client();
  assert.equal(cluster.watches.length, 1);
  const { key, startRevision, requireLeader } = cluster.watches[0]!.options;
  assert.deepEqual([utf8Text(key), startRevision, requireLeader], ["k", 0, false]);
  cluster.watches[0]!.listener.onResponse(created(5));
  cluster.watches[0]!.listener.onResponse(events(put(6)));
  for (const { heard } of [first, second]) assert.deepEqual(heard, ["@5 created", "@6 put 6"]);
  assert.equal(cluster.counters.watchersCoalesced(), 1);
  assert.equal(cluster.counters.eventsCoalesced, 1);
});

test("a later client gets its own cluster watch, which is merged once both are at one revision", () => {
  const cluster = new Cluster();
  const first = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5));
  cluster.watches[0]!.listener.onResponse(events(put(6)));
  const second = cluster.client();
  assert.equal(cluster.open.length, 2);
  cluster.watches[1]!.listener.onResponse(created(6));
  assert.deepEqual(cluster.open, [cluster.watches[0]]);
  cluster.watches[0]!.listener.onResponse(events(put(7)));
  assert.deepEqual(first.heard, ["@5 created", "@6 put 6", "@7 put 7"]);
  assert.deepEqual(second.heard, ["@6 created", "@7 put 7"]);
});

test("a merged client gets no duplicate and misses nothing when the other watch was lagging", () => {
  const cluster = new Cluster();
  const first = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5));
  const second = cluster.client();
  // The second watch gets progress for revision 8 before the first has received the events up to it.
  cluster.watches[1]!.listener.onResponse(created(8));
  assert.equal(cluster.open.length, 1);
  cluster.watches[0]!.listener.onResponse(events(put(6), put(7), put(8), put(9)));
  assert.deepEqual(first.heard, ["@5 created", "@9 put 6 put 7 put 8 put 9"]);
  assert.deepEqual(second.heard, ["@8 created", "@9 put 9"]);
});

test("a client that starts at a future revision joins, gets a create response, and receives no earlier events", () => {
  const cluster = new Cluster();
  cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5));
  const later = cluster.client({ startRevision: 8 });
  assert.equal(cluster.watches.length, 1);
  cluster.watches[0]!.listener.onResponse(events(put(7)));
  cluster.watches[0]!.listener.onResponse(events(put(8)));
  assert.deepEqual(later.heard, ["@5 created", "@8 put 8"]);
});

test("a client that starts at a past revision gets its own cluster watch", () => {
  const cluster = new Cluster();
  cluster.client();
  cluster.watches[0]!.listener.onResponse(created(50));
  const past = cluster.client({ startRevision: 10 });
  assert.equal(cluster.watches[1]!.options.startRevision, 10);
  cluster.watches[1]!.listener.onResponse(created(50));
  assert.equal(cluster.open.length, 2);
  cluster.watches[1]!.listener.onResponse(events(put(10), put(50)));
  assert.equal(cluster.open.length, 1);
  cluster.watches[0]!.listener.onResponse(events(put(51)));
  assert.deepEqual(past.heard, ["@50 created", "@50 put 10 put 50", "@51 put 51"]);
});

test("each client gets the event types, previous values and progress that it requested", () => {
  const cluster = new Cluster();
  const plain = cluster.client();
  const previous = cluster.client({ prevKv: true });
  const noPut = cluster.client({ filters: [FilterType.NOPUT] });
  const noDelete = cluster.client({ filters: [FilterType.NODELETE], progressNotify: true });
  const { listener } = cluster.watches[0]!;
  listener.onResponse(created(1));
  listener.onResponse(events(put(2, "old"), remove(3)));
  listener.onResponse(progress(9));
  assert.deepEqual(plain.heard, ["@1 created", "@3 put 2 delete 3"]);
  assert.deepEqual(previous.heard, ["@1 created", "@3 put 2 was old delete 3"]);
  assert.deepEqual(noPut.heard, ["@1 created", "@3 delete 3"]);
  assert.deepEqual(noDelete.heard, ["@1 created", "@3 put 2", "@9"]);
});

test("events of one transaction have one revision and reach a client together", () => {
  const cluster = new Cluster();
  const { heard } = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(1));
  cluster.watches[0]!.listener.onResponse(events(put(2), put(2), put(2)));
  assert.deepEqual(heard, ["@1 created", "@2 put 2 put 2 put 2"]);
});

test("the cluster watch is cancelled when its last client leaves", () => {
  const cluster = new Cluster();
  const first = cluster.client();
  const second = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(1));
  cluster.ranges.remove(first.watch);
  cluster.watches[0]!.listener.onResponse(events(put(2)));
  assert.deepEqual(first.heard, ["@1 created"]);
  assert.deepEqual(second.heard, ["@1 created", "@2 put 2"]);
  assert.equal(cluster.open.length, 1);
  cluster.ranges.remove(second.watch);
  assert.equal(cluster.open.length, 0);
  assert.equal(cluster.ranges.broadcastCount, 0);
});

test("a compaction ends the watch for all clients, and no client joins an ended watch", () => {
  const cluster = new Cluster();
  const old = cluster.client({ startRevision: 2 });
  const { listener } = cluster.watches[0]!;
  listener.onResponse(created(9));
  listener.onResponse(WatchResponse.create({ header: header(9), canceled: true, compactRevision: 5 }));
  assert.deepEqual(old.heard, ["@9 created", "@9 canceled compacted=5"]);
  assert.deepEqual(cluster.ended, [old.watch]);
  cluster.client({ startRevision: 20 });
  assert.equal(cluster.watches.length, 2);
});

test("a rejected cluster stream closes its clients' streams, and clients that require a leader share only with each other", () => {
  const cluster = new Cluster();
  const relaxed = cluster.client();
  const strict = cluster.client({}, true);
  assert.deepEqual(
    cluster.watches.map(({ options }) => options.requireLeader),
    [false, true],
  );
  cluster.watches[1]!.listener.onRefused({ code: 14, message: "etcdserver: no leader" });
  assert.deepEqual(cluster.refused, [`${strict.watch.id} etcdserver: no leader`]);
  cluster.watches[0]!.listener.onResponse(created(3));
  assert.deepEqual(relaxed.heard, ["@3 created"]);
});

test("random clients over a random history get each event from their start revision, once and in order", (t) => {
  const seed = freshSeed();
  t.diagnostic(`SEED=${seed}`);
  let state = seed || 1;
  const dice = (bound: number): number => {
    state = (state * 48271) % 2147483647;
    return state % bound;
  };
  for (let round = 0; round < 30; round++) {
    const cluster = new Cluster();
    let revision = 10;
    /** The responses that each cluster watch has yet to send. */
    const sent = new Map<ClusterWatch, number>();
    const clients: { from: number; heard: string[]; watch: ClientWatch; gone: boolean }[] = [];
    const advance = (watch: ClusterWatch): void => {
      let at = sent.get(watch);
      if (at === undefined) {
        at = watch.options.startRevision === 0 ? revision : watch.options.startRevision - 1;
        watch.listener.onResponse(created(revision));
      } else if (at < revision) {
        const to = at + 1 + dice(revision - at);
        const list = Array.from({ length: to - at }, (_, i) => put(at! + 1 + i));
        at = to;
        watch.listener.onResponse(events(...list));
      }
      sent.set(watch, at);
    };
    for (let step = 0; step < 60; step++) {
      const what = dice(6);
      if (what === 0) {
        const startRevision = dice(2) === 0 ? 0 : 1 + dice(revision + 3);
        const { watch, heard } = cluster.client({ startRevision });
        clients.push({ from: startRevision, heard, watch, gone: false });
      } else if (what === 1) revision += 1 + dice(3);
      else if (what === 2 && clients.length > 0 && dice(3) === 0) {
        const client = clients[dice(clients.length)]!;
        client.gone = true;
        cluster.ranges.remove(client.watch);
      } else if (cluster.open.length > 0) advance(cluster.open[dice(cluster.open.length)]!);
    }
    // A watch is merged only when it gets a response, so the history must reach the future revisions that some watches
    // wait for.
    revision += 3;
    for (let i = 0; i < 200; i++) for (const watch of cluster.open) advance(watch);
    for (const { from, heard, gone } of clients) {
      const said = heard.join(" ");
      const confirmed = /^@(\d+) created/.exec(said);
      if (gone) continue;
      assert.ok(confirmed, `round ${round}: never confirmed`);
      assert.equal(heard.filter((line) => line.includes("created")).length, 1);
      const first = from === 0 ? Number(confirmed[1]) + 1 : from;
      const expected = Array.from({ length: Math.max(0, revision - first + 1) }, (_, i) => first + i);
      assert.deepEqual(
        [...said.matchAll(/put (\d+)/g)].map((m) => Number(m[1])),
        expected,
        `round ${round}`,
      );
    }
    // Watches that have caught up are merged, so small groups end with one cluster watch.
    assert.ok(
      cluster.open.length <= Math.max(1, Math.ceil(clients.length / 5)),
      `round ${round}: ${cluster.open.length} watches`,
    );
  }
});

test("a compaction ends only the watches that start before it, and others that share the cluster watch continue", () => {
  const cluster = new Cluster();
  const past = cluster.client({ startRevision: 5 });
  const present = cluster.client({ startRevision: 200 });
  assert.equal(cluster.watches.length, 1);
  const [shared] = cluster.watches;
  shared!.listener.onResponse(created(300));
  shared!.listener.onResponse(WatchResponse.create({ header: header(300), canceled: true, compactRevision: 100 }));
  assert.deepEqual(past.heard, ["@300 created", "@300 canceled compacted=100"]);
  assert.deepEqual(cluster.ended, [past.watch]);
  const own = cluster.watches[1];
  assert.equal(own?.options.startRevision, 200);
  own.listener.onResponse(created(300));
  own.listener.onResponse(events(put(250)));
  assert.deepEqual(present.heard, ["@300 created", "@250 put 250"]);
});

test("an idle watch is not cancelled along with a watch from a past revision that it was merged with", () => {
  const cluster = new Cluster();
  const quiet = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5));
  cluster.watches[0]!.listener.onResponse(progress(100));
  cluster.client({ startRevision: 10 });
  const past = cluster.watches[1]!.listener;
  // This response comes from a lagging member.
  past.onResponse(created(9));
  cluster.watches[0]!.listener.onResponse(progress(101));
  assert.deepEqual(cluster.open, [cluster.watches[1]]);
  past.onResponse(WatchResponse.create({ header: header(101), canceled: true, compactRevision: 50 }));
  assert.deepEqual(quiet.heard, ["@5 created"]);
  assert.equal(cluster.watches[2]?.options.startRevision, 102);
});

test("a watch is not merged into one that is still catching up", () => {
  const cluster = new Cluster();
  const present = cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5000));
  cluster.client({ startRevision: 10 });
  const past = cluster.watches[1]!.listener;
  past.onResponse(created(5000));
  cluster.watches[0]!.listener.onResponse(events(put(5001)));
  past.onResponse(WatchResponse.create({ header: header(5001), events: [put(10), put(1009)] }));
  for (const revision of [5002, 5003, 5004]) cluster.watches[0]!.listener.onResponse(events(put(revision)));
  past.onResponse(WatchResponse.create({ header: header(5004), canceled: true, compactRevision: 5004 }));
  assert.deepEqual(present.heard, ["@5000 created", ...[5001, 5002, 5003, 5004].map((at) => `@${at} put ${at}`)]);
});

test("a watch from the current revision does not join one that lags far behind, confirmed or not", () => {
  for (const isConfirmed of [false, true]) {
    const cluster = new Cluster();
    cluster.client({ startRevision: 10 });
    if (isConfirmed) cluster.watches[0]!.listener.onResponse(created(5000));
    cluster.client({ startRevision: 5001 });
    assert.equal(cluster.watches[1]?.options.startRevision, 5001);
  }
});

test("clients with different tokens share no watch, so each ends with its own permission", () => {
  const cluster = new Cluster();
  const other = cluster.client({}, false, "a");
  const refused = cluster.client({}, false, "b");
  for (const { listener } of cluster.watches) listener.onResponse(created(5));
  assert.deepEqual(
    cluster.open.map(({ options }) => options.token),
    ["a", "b"],
  );
  cluster.watches[1]!.listener.onResponse(
    WatchResponse.create({ header: header(9), canceled: true, cancelReason: "denied" }),
  );
  cluster.watches[0]!.listener.onResponse(events(put(10)));
  assert.deepEqual(cluster.ended, [refused.watch]);
  assert.deepEqual(refused.heard, ["@5 created", "@9 canceled denied"]);
  assert.deepEqual(other.heard, ["@5 created", "@10 put 10"]);
});

test("a watch that is restarted and then rejected is cancelled, without a second create response", () => {
  const cluster = new Cluster();
  cluster.client({ startRevision: 2 });
  const other = cluster.client({ startRevision: 6 });
  cluster.watches[0]!.listener.onResponse(created(5));
  cluster.watches[0]!.listener.onResponse(WatchResponse.create({ canceled: true, compactRevision: 4 }));
  const refusal = { header: header(9), created: true, canceled: true, cancelReason: "denied" };
  cluster.watches[1]!.listener.onResponse(WatchResponse.create(refusal));
  assert.deepEqual(other.heard, ["@5 created", "@9 canceled denied"]);
});

test("a client whose token is forgotten, outdated or missing loses its stream, so that it logs in again", () => {
  for (const cancelReason of [
    "rpc error: code = Unauthenticated desc = etcdserver: invalid auth token",
    "rpc error: code = InvalidArgument desc = etcdserver: revision of auth store is old",
    "rpc error: code = InvalidArgument desc = etcdserver: user name is empty",
  ]) {
    const cluster = new Cluster();
    const client = cluster.client();
    cluster.watches[0]!.listener.onResponse(created(5));
    cluster.watches[0]!.listener.onResponse(WatchResponse.create({ header: header(5), canceled: true, cancelReason }));
    assert.deepEqual([client.heard, cluster.refused], [["@5 created"], ["0 etcdserver: invalid auth token"]]);
  }
});

test("a client gets no progress older than its start revision or its last event", () => {
  const cluster = new Cluster();
  cluster.client();
  const { listener } = cluster.watches[0]!;
  listener.onResponse(created(5));
  const future = cluster.client({ startRevision: 20, progressNotify: true });
  // The progress comes from a member that is ahead of the first one, and the watches are then merged.
  const ahead = cluster.client({ startRevision: 5, progressNotify: true });
  cluster.watches[1]!.listener.onResponse(created(8));
  cluster.watches[1]!.listener.onResponse(events(put(8)));
  listener.onResponse(progress(6));
  listener.onResponse(events(put(8)));
  listener.onResponse(progress(8));
  listener.onResponse(progress(21));
  assert.deepEqual(future.heard, ["@5 created", "@21"]);
  assert.deepEqual(ahead.heard, ["@8 created", "@8 put 8", "@8", "@21"]);
});

test("watches with the same key and different range ends are not shared", () => {
  const cluster = new Cluster();
  for (const end of ["", "l", "m"]) cluster.client({ rangeEnd: utf8(end) });
  assert.equal(cluster.open.length, 3);
});

test("a merged client gets no more events after it leaves", () => {
  const cluster = new Cluster();
  cluster.client();
  cluster.watches[0]!.listener.onResponse(created(5));
  const second = cluster.client();
  cluster.watches[1]!.listener.onResponse(created(5));
  cluster.ranges.remove(second.watch);
  cluster.watches[0]!.listener.onResponse(events(put(6)));
  assert.deepEqual(second.heard, ["@5 created"]);
});

test("a client that starts just before a compaction is notified of it, even if it shares an older watch", () => {
  const cluster = new Cluster();
  cluster.client({ startRevision: 3 });
  const { watch } = cluster.client({ startRevision: 7 });
  cluster.watches[0]!.listener.onResponse(created(10));
  cluster.watches[0]!.listener.onResponse(WatchResponse.create({ canceled: true, compactRevision: 8 }));
  assert.equal(cluster.ended.includes(watch), true);
});

test("a client that starts inside a batch of past events skips earlier batches, and gets events from its start revision", () => {
  const cluster = new Cluster();
  cluster.client({ startRevision: 3 });
  const { heard } = cluster.client({ startRevision: 7 });
  const { listener } = cluster.watches[0]!;
  listener.onResponse(created(10));
  for (const batch of [
    [3, 4],
    [6, 7],
  ])
    listener.onResponse(WatchResponse.create({ header: header(10), events: batch.map((revision) => put(revision)) }));
  assert.deepEqual(heard, ["@10 created", "@10 put 7"]);
});

test("progress from a lagging member does not move a watch back", () => {
  const cluster = new Cluster();
  const first = cluster.client({ progressNotify: true });
  const { listener } = cluster.watches[0]!;
  for (const response of [created(5), events(put(9)), progress(7)]) listener.onResponse(response);
  cluster.client({ startRevision: 8 });
  assert.equal(cluster.watches[1]?.options.startRevision, 8);
  assert.deepEqual(first.heard, ["@5 created", "@9 put 9"]);
});
