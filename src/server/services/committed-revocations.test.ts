import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeRaftRequest, RequestField } from "../../core/apply/raft-request.ts";
import { newEntry } from "../../core/raft/types.ts";
import { LeaseRevokeRequest } from "../../proto/generated/rpc.ts";
import type { MemberHost } from "../member/member-host.ts";
import { CommittedRevocations } from "./committed-revocations.ts";

test("a revocation counts from its commit until it is applied, whatever is committed behind it", () => {
  const ids = [1n, 2n, 3n];
  const log = ids.map((id) => ({
    ...newEntry(encodeRaftRequest(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), 0n)),
    index: Number(id),
  }));
  const hardState = { commit: 0 };
  const node = { basicStatus: () => ({ hardState }), entriesAfter: (index: number) => log.slice(index) };
  const member = { node, appliedIndex: 0 };
  const revocations = new CommittedRevocations(member as unknown as MemberHost);
  const revokedAt = (applied: number, commit: number): bigint[] => {
    member.appliedIndex = applied;
    hardState.commit = commit;
    return ids.filter((id) => revocations.has(id));
  };
  assert.deepEqual(revokedAt(0, 1), [1n]);
  assert.deepEqual(revokedAt(0, 2), [1n, 2n]);
  assert.deepEqual(revokedAt(1, 2), [2n]);
  assert.deepEqual(revokedAt(1, 3), [2n, 3n]);
});
