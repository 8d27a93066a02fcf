import assert from "node:assert/strict";
import { test } from "node:test";
import { concatBytes } from "../../../base/bytes.ts";
import { V2Request } from "../../../base/proto/generated/etcdserver.ts";
import { InternalRaftRequest } from "../../../base/proto/generated/raft-internal.ts";
import { RaftRequestReader } from "./raft-request.ts";
import { translateV2Request } from "./v2-request.ts";

const ATTRIBUTES = '{"name":"m1","clientURLs":["http://a:1"]}';

function translated(payload: Uint8Array): Uint8Array | undefined {
  const request = new RaftRequestReader();
  request.read(payload);
  assert.ok(request.isV2);
  return translateV2Request(request, payload);
}

test("the version and attributes that etcd 3.5 published translate to equivalent v3 requests, bare or wrapped", () => {
  const memberAttributes = { name: "m1", clientUrls: ["http://a:1"] };
  for (const [path, value, today] of [
    ["/0/version", "3.5.0", { clusterVersionSet: { ver: "3.5.0" } }],
    ["/0/members/1f/attributes", ATTRIBUTES, { clusterMemberAttrSet: { memberID: 0x1fn, memberAttributes } }],
  ] as const) {
    const bare = V2Request.encode({ id: 7n, method: "PUT", path, value });
    for (const payload of [bare, concatBytes([Uint8Array.of(0x12, bare.length), bare])])
      assert.deepEqual(translated(payload), InternalRaftRequest.encode({ header: { id: 7n }, ...today }));
  }
});

test("other requests to the etcd v2 store are skipped", () => {
  for (const request of [
    { method: "QGET", path: "/0/version" },
    { method: "PUT", path: "/1/0/members/1f/attributes", value: ATTRIBUTES },
    { method: "PUT", path: "/0/members/1f/attributes", value: "no JSON" },
  ])
    assert.equal(translated(V2Request.encode(request)), undefined);
});
