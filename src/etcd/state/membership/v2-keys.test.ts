import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes, utf8 } from "../../../base/bytes.ts";
import { V2Request } from "../../../base/proto/generated/etcdserver.ts";
import { InternalRaftRequest } from "../../../base/proto/generated/raft-internal.ts";
import { version } from "../../../base/text/semver.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { countV2Keys, v2KeysAction } from "./v2-keys.ts";
import { encodeV2Membership } from "./v2-snapshot.ts";

const key = (Path: string): object => ({ Path, Children: null });
const folder = (Path: string, ...children: object[]): object => ({
  Path,
  Children: Object.fromEntries(children.entries()),
});
const SNAPSHOT = utf8(
  JSON.stringify({
    Root: folder(
      "/",
      folder("/0", key("/0/version")),
      folder("/1", folder("/1/net", key("/1/net/a"), key("/1/net/b")), folder("/1/empty"), key("/1/network")),
      folder("/2", key("/2/enabled"), folder("/2/roles"), folder("/2/users", key("/2/users/root"))),
    ),
  }),
);

const entry = (data: Uint8Array, at: number): Entry => ({ type: EntryType.EntryNormal, term: 1, index: at + 1, data });
const log = (...requests: Partial<V2Request>[]): Entry[] =>
  requests.map((request, at) => entry(V2Request.encode({ id: 7n, ...request }), at));

test("a snapshot's v2 keys and users are counted, but not members, directories or the auth flag", () => {
  assert.equal(countV2Keys(SNAPSHOT, []), 4);
  const own = encodeV2Membership({ members: [], removedIds: [5n], version: version(3, 5) });
  for (const data of [own, undefined, utf8(""), utf8("null")]) assert.equal(countV2Keys(data, []), 0);
});

test("log entries add and delete v2 keys, and a conditional deletion is ignored", () => {
  const cases: [Partial<V2Request>[], number][] = [
    [[{ method: "PUT", path: "/1/new" }], 5],
    [[{ method: "PUT", path: "/1/net/a" }], 4],
    [[{ method: "PUT", path: "/1/folder", dir: true }], 4],
    [[{ method: "PUT", path: "/0/members/1f/attributes" }, { method: "SYNC" }, { method: "QGET", path: "/1/x" }], 4],
    [Array(2).fill({ method: "POST", path: "/1/queue" }), 6],
    [[{ method: "DELETE", path: "/1/net/a" }], 3],
    [[{ method: "DELETE", path: "/1/net", recursive: true }], 2],
    [[{ method: "DELETE", path: "/1/net", dir: true }], 4],
    [[{ method: "DELETE", path: "/1/net/a", prevValue: "x" }], 4],
    [[{ method: "DELETE", path: "/1/net/a", prevIndex: 3 }], 4],
  ];
  for (const [requests, count] of cases)
    assert.equal(countV2Keys(SNAPSHOT, log(...requests)), count, JSON.stringify(requests));
});

test("a wrapped v2 request counts, and a v3 put does not", () => {
  const bare = V2Request.encode({ id: 7n, method: "PUT", path: "/1/a" });
  const put = InternalRaftRequest.encode({ id: 7n, put: { key: utf8("/1/b") } });
  assert.equal(countV2Keys(undefined, [concatBytes([Uint8Array.of(0x12, bare.length), bare]), put].map(entry)), 1);
});

test("a start is refused while an older etcd can still serve the keys, unless the flag allows it", () => {
  assert.equal(v2KeysAction(0, [], version(3, 5)), "start");
  for (const stages of [[], ["write-only"], ["gone"]]) assert.equal(v2KeysAction(1, stages, version(3, 5)), "refuse");
  assert.equal(v2KeysAction(1, [], undefined), "refuse");
  for (const stage of ["write-only-skip-check", "write-only-drop-data"])
    assert.equal(v2KeysAction(1, [stage], version(3, 5)), "warn");
  assert.equal(v2KeysAction(1, [], version(3, 6)), "warn");
});
