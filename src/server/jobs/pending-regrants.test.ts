import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRaftRequest, RequestField } from "../../core/apply/raft-request.ts";
import type { RawNode } from "../../core/raft/raw-node.ts";
import { EntryType } from "../../core/raft/types.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../proto/generated/rpc.ts";
import { PendingRegrants } from "./pending-regrants.ts";

const revoke = (id: bigint) => encodeRaftRequest(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), 1n);
const grant = (id: bigint) => encodeRaftRequest(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id }), 1n);

test("a grant counts only behind a revocation that is a request and not yet applied, and each entry is read once", () => {
  const log = [revoke(1n), grant(1n), grant(2n), revoke(3n), grant(3n), revoke(4n), grant(4n)].map((data, i) => ({
    index: i + 1,
    type: i === 3 ? EntryType.EntryConfChange : EntryType.EntryNormal,
    data,
  }));
  let read = 0;
  const entriesAfter = (index: number) => {
    read += log.length - index;
    return log.slice(index);
  };
  const regrants = new PendingRegrants({ entriesAfter } as unknown as RawNode);
  assert.deepEqual(
    [1n, 2n, 3n, 4n].map((id) => regrants.indexOf(id, 1)),
    [undefined, undefined, undefined, 7],
  );
  assert.equal(read, 6);
});
