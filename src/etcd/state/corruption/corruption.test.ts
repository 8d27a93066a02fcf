/** Checks which members are reported as corrupt, as etcd's corrupt_test.go does. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { KeyValueHash } from "../mvcc/hash.ts";
import { judgeCompactHash, uncheckedHashes, WHOLE_CLUSTER } from "./compact-hash-check.ts";
import { judgeInitialHash } from "./initial-check.ts";
import type { PeerHash, PeerHashResponse } from "./peer-hash.ts";
import { judgePeriodicHashes } from "./periodic-check.ts";

function hash(value: number, compactRevision = 0, revision = 0): KeyValueHash {
  return { hash: value, compactRevision, revision };
}

function peer(memberId: bigint, value: number, compactRevision = 0, storeRevision = 0): PeerHash {
  return { memberId, response: { kind: "hash", hash: hash(value, compactRevision, storeRevision), storeRevision } };
}

function silent(memberId: bigint, kind: Exclude<PeerHashResponse["kind"], "hash"> = "no answer"): PeerHash {
  return { memberId, response: { kind } };
}

test("the initial check reports a mismatch only for a different hash with the same compact revision", () => {
  assert.equal(judgeInitialHash(hash(1, 1), peer(2n, 1, 1)), "same hash");
  assert.equal(judgeInitialHash(hash(1, 1), peer(2n, 1, 2)), "same hash");
  assert.equal(judgeInitialHash(hash(1, 1), peer(2n, 2, 1)), "different hash");
  assert.equal(judgeInitialHash(hash(1, 1), peer(2n, 2, 2)), "different compact revision");
  assert.equal(judgeInitialHash(hash(1, 1), silent(2n, "future revision")), "peer is slow");
  assert.equal(judgeInitialHash(hash(1, 1), silent(2n, "compacted")), "local member is behind");
  assert.equal(judgeInitialHash(hash(1, 1), silent(2n, "cluster ID mismatch")), "cluster ID mismatch");
  assert.equal(judgeInitialHash(hash(1, 1), silent(2n)), "no answer");
});

function periodically(first: KeyValueHash, second: KeyValueHash, storeRevision: number, ...peers: PeerHash[]) {
  return judgePeriodicHashes({ memberId: 1n, first, second, storeRevision }, peers);
}

test("a leader whose hash changes without a write is reported", () => {
  assert.equal(periodically(hash(1, 1, 1), hash(2, 1, 1), 1).corrupt, 1n);
  assert.equal(periodically(hash(1, 0, 1), hash(2, 0, 2), 2).corrupt, undefined);
  assert.equal(periodically(hash(1, 1, 1), hash(2, 2, 1), 1).corrupt, undefined);
  assert.equal(periodically(hash(1, 1, 1), hash(1, 1, 1), 1).corrupt, undefined);
});

test("a follower ahead of the leader in revision or compaction is reported", () => {
  assert.equal(periodically(hash(0), hash(0), 0, peer(42n, 0, 0, 1)).corrupt, 42n);
  assert.equal(periodically(hash(0), hash(0), 10, peer(88n, 0, 2, 10)).corrupt, 88n);
});

test("a follower is compared with the leader's first hash if both have the same compact revision", () => {
  const first = hash(1, 1, 1);
  const second = hash(2, 2, 2);
  assert.equal(periodically(first, second, 2, peer(2n, 1, 1, 1)).corrupt, undefined);
  assert.equal(periodically(first, second, 2, peer(666n, 2, 1, 1)).corrupt, 666n);
  assert.equal(periodically(first, second, 2, peer(666n, 9, 2, 1)).corrupt, undefined);
});

test("the hash of a follower with another compact revision counts neither for nor against the leader", () => {
  const own = hash(1, 1, 1);
  const differing = peer(2n, 2, 1, 1);
  assert.equal(periodically(own, own, 1, differing, peer(3n, 2, 1, 1)).corrupt, 1n);
  for (const value of [1, 2])
    assert.equal(periodically(own, own, 1, differing, peer(3n, value, 0, 1)).corrupt, WHOLE_CLUSTER);
});

test("several corrupt followers raise one alarm, for the first of them", () => {
  const verdict = periodically(hash(0), hash(0), 0, peer(88n, 0, 2, 10), peer(89n, 0, 2, 10));
  assert.equal(verdict.corrupt, 88n);
  assert.deepEqual(
    verdict.findings.map(({ kind, memberId }) => `${memberId} ${kind}`),
    ["88 revision ahead", "88 compact revision ahead", "89 revision ahead", "89 compact revision ahead"],
  );
});

test("members that do not respond are neither counted nor reported", () => {
  const verdict = periodically(hash(0), hash(0), 0, silent(2n), silent(3n, "cluster ID mismatch"), peer(4n, 0));
  assert.equal(verdict.checkedCount, 1);
  assert.equal(verdict.corrupt, undefined);
});

test("the leader itself is reported if a majority of all members agrees on another hash", () => {
  const own = hash(1, 1, 5);
  assert.equal(periodically(own, own, 5, peer(2n, 7, 1, 5), peer(3n, 7, 1, 5)).corrupt, 1n);
  assert.equal(periodically(own, own, 5, peer(2n, 7, 1, 5), peer(3n, 8, 1, 5)).corrupt, 2n);
  assert.equal(periodically(own, own, 5, peer(2n, 7, 1, 5), silent(3n)).corrupt, 0n, "it may be either");
  assert.equal(periodically(own, own, 5, peer(2n, 1, 1, 5), peer(3n, 7, 1, 5)).corrupt, 3n);
});

function corruptBy(own: KeyValueHash, ...peers: PeerHash[]): readonly bigint[] {
  const { verdict } = judgeCompactHash(1n, own, peers);
  return verdict.kind === "mismatch" ? verdict.corrupt : [];
}

test("the compaction hash check reports the minority", () => {
  assert.deepEqual(corruptBy(hash(2, 1), peer(42n, 2, 1), peer(43n, 3, 1)), [43n]);
  assert.deepEqual(corruptBy(hash(2, 1), peer(42n, 2, 1), peer(43n, 2, 1), peer(44n, 7, 1), peer(45n, 7, 1)), [
    44n,
    45n,
  ]);
  assert.deepEqual(corruptBy(hash(2, 1), peer(42n, 2, 1), peer(43n, 2, 1), peer(44n, 3, 1), peer(45n, 2, 1)), [44n]);
  assert.deepEqual(corruptBy(hash(2, 1), peer(42n, 2, 1), silent(43n), peer(44n, 3, 1), peer(45n, 2, 1)), [44n]);
});

test("the compaction hash check reports the leader if the other members agree on another hash", () => {
  assert.deepEqual(corruptBy(hash(2, 1), peer(42n, 3, 1), peer(43n, 3, 1)), [1n]);
});

test("the compaction hash check reports the whole cluster if there is no majority", () => {
  assert.deepEqual(corruptBy(hash(2, 1), silent(42n), peer(43n, 3, 1)), [0n]);
  const seven = [42n, 43n, 44n, 45n, 46n, 47n].map((id, i) => peer(id, [2, 3, 3, 3, 4, 2][i]!, 1));
  assert.deepEqual(corruptBy(hash(2, 1), ...seven), [0n]);
});

test("half of the members are not a majority, in either check", () => {
  const own = hash(1, 1, 5);
  const twoAgainstTwo = [peer(2n, 1, 1, 5), peer(3n, 7, 1, 5), peer(4n, 7, 1, 5)];
  assert.deepEqual(corruptBy(own, ...twoAgainstTwo), [WHOLE_CLUSTER]);
  assert.deepEqual(corruptBy(own, peer(2n, 7, 1, 5)), [WHOLE_CLUSTER]);
  assert.equal(periodically(own, own, 5, peer(2n, 7, 1, 5), peer(3n, 7, 1, 5), silent(4n)).corrupt, WHOLE_CLUSTER);
});

test("an ambiguous hash marks no member as corrupt, but still confirms members with the same hash", () => {
  const own = { ...hash(1, 1, 5), isAmbiguous: true };
  const [same, other] = [peer(2n, 1, 1, 5), peer(3n, 7, 1, 5)];
  assert.equal(judgeInitialHash(own, other), "ambiguous hash");
  assert.equal(periodically(own, own, 5, same, other).corrupt, undefined);
  assert.deepEqual(judgeCompactHash(1n, own, [same, other]).verdict, { kind: "incomplete", checkedCount: 1 });
});

test("a member that does not respond, or has another compact revision, makes a comparison incomplete", () => {
  const { skipped, verdict } = judgeCompactHash(1n, hash(2, 1), [peer(42n, 2, 1), silent(43n), peer(44n, 9, 3)]);
  assert.deepEqual(verdict, { kind: "incomplete", checkedCount: 1 });
  assert.deepEqual(skipped, [
    { memberId: 43n, reason: "no response" },
    { memberId: 44n, reason: "the peer's CompactRevision 3 doesn't match leader's CompactRevision 1" },
  ]);
  assert.deepEqual(judgeCompactHash(1n, hash(2, 1), [peer(42n, 2, 1)]).verdict, {
    kind: "consistent",
    checkedCount: 1,
  });
});

test("hashes are compared from the newest back to the last one that all members agreed on", () => {
  const hashes = [1, 2, 3, 4].map((revision) => hash(0, 0, revision));
  assert.deepEqual(
    uncheckedHashes(hashes, 2).map((each) => each.revision),
    [4, 3],
  );
  assert.deepEqual(uncheckedHashes([], 0), []);
});
