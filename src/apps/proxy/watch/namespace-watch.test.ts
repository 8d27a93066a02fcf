import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { WatchResponse } from "../../../base/proto/generated/rpc.ts";
import { KeyNamespace } from "../kv/key-namespace.ts";
import { namespaceWatch } from "./namespace-watch.ts";
import type { StartWatch } from "./watch-broadcast.ts";

test("an unbounded watch ends with the namespace, and the prefix is stripped from events and previous values", () => {
  const keys: Uint8Array[] = [];
  const atCluster: StartWatch = ({ key, rangeEnd }, listener) => {
    keys.push(key, rangeEnd);
    listener.onResponse(WatchResponse.decode(WatchResponse.encode({ events: [{ kv: { key }, prevKv: { key } }] })));
    return { cancel: () => undefined };
  };
  namespaceWatch(atCluster, new KeyNamespace(utf8("p/")))(
    { key: utf8("a"), rangeEnd: utf8("\0"), startRevision: 0, token: "", requireLeader: false },
    { onResponse: ({ events }) => keys.push(events[0]!.kv!.key, events[0]!.prevKv!.key), onRefused: () => undefined },
  );
  assert.deepEqual(
    keys.map((key) => utf8Text(key)),
    ["p/a", "p0", "a", "a"],
  );
});

test("a watch in a namespace is notified when it resumes", (t) => {
  const onResumed = t.mock.fn();
  const atCluster: StartWatch = (_options, listener) => {
    listener.onResumed?.();
    return { cancel: () => undefined };
  };
  namespaceWatch(atCluster, new KeyNamespace(utf8("p/")))(
    { key: utf8("a"), rangeEnd: utf8(""), startRevision: 0, token: "", requireLeader: false },
    { onResponse: () => undefined, onResumed, onRefused: () => undefined },
  );
  assert.equal(onResumed.mock.callCount(), 1);
});
