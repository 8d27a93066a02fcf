import assert from "node:assert/strict";
import { test } from "node:test";
import { InternalAuthenticateRequest } from "../../../base/proto/generated/raft-internal.ts";
import { EntryType } from "../../../etcd/raft/types.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { anchorAfter, decodeEntries, encodeEntries, UNKNOWN_ANCHOR } from "./entries.ts";
import { eraseLogins } from "./login-entries.ts";

const entry = (index: number, data: Uint8Array) => ({ type: EntryType.EntryNormal, term: 2, index, data });

test("a login becomes that of no user, and keeps its anchor; other entries stay as they are", () => {
  for (const name of ["root", "alice", "x".repeat(200)]) {
    const login = InternalAuthenticateRequest.encode({ name, simpleToken: "abcdefghijklmnop" });
    const entries = [
      entry(1, new Uint8Array(0)),
      entry(2, encodeRaftRequest(RequestField.Put, login, 8n).slice()),
      entry(3, Uint8Array.of(0xff)),
      entry(4, encodeRaftRequest(RequestField.Authenticate, login, 9n).slice()),
    ];
    const encoded = encodeEntries(entries);
    eraseLogins(encoded);
    const erased = decodeEntries(encoded, 0);
    assert.deepEqual(erased.slice(0, 3), entries.slice(0, 3));
    assert.equal(anchorAfter(UNKNOWN_ANCHOR, erased), anchorAfter(UNKNOWN_ANCHOR, entries));
    const request = new RaftRequestReader();
    request.read(erased[3]!.data);
    const decoded = InternalAuthenticateRequest.decode(erased[3]!.data.subarray(request.start, request.end));
    assert.deepEqual({ ...decoded }, { name: "", password: "", simpleToken: "" });
    assert.ok(!Buffer.from(erased[3]!.data).includes("abcd"));
  }
});
