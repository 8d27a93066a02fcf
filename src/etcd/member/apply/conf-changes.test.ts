import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { emptyConfState } from "../../raft/types.ts";
import { encodeConfStateJson } from "../../state/membership/conf-state-json.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import type { MemberState } from "../member-state.ts";
import { ConfChanges } from "./conf-changes.ts";

const AFTER = { ...emptyConfState(), voters: [1n, 2n] };

/**
 * Raft has voter 3, but the database does not. The result includes the indexes of the entries that are applied to Raft.
 */
function setUp(): { changes: ConfChanges; backend: MemoryBackend; told: number[] } {
  const backend = new MemoryBackend();
  const told: number[] = [];
  const state = { backend, cluster: { refuse() {}, apply() {} } } as unknown as MemberState;
  const changes = new ConfChanges(
    state,
    { ...emptyConfState(), voters: [1n, 2n, 3n] },
    {
      applyConfChange(_change, index) {
        told.push(index);
        return AFTER;
      },
      membershipChanged() {},
    },
  );
  return { changes, backend, told };
}

const removal = ConfChange.create({ type: ConfChangeType.ConfChangeRemoveNode, nodeId: 3n });

test("Raft's configuration is stored in the database after a change, where etcd's tools read it", () => {
  const { changes, backend } = setUp();
  changes.apply(removal, 1);
  assert.deepEqual(backend.get(Bucket.Meta, utf8("confState")), encodeConfStateJson(AFTER));
});

test("a change that the database already has is applied to Raft only if Raft lacks it", () => {
  const { changes, told } = setUp();
  changes.follow({ ...removal, type: ConfChangeType.ConfChangeAddLearnerNode }, 1);
  changes.follow(removal, 2);
  changes.follow(removal, 3);
  assert.deepEqual(told, [2]);
});
