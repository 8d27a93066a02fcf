import assert from "node:assert/strict";
import { test } from "node:test";
import { ConfChange, ConfChangeType, ConfState } from "../../../base/proto/generated/raft.ts";
import { EntryType } from "../../../etcd/raft/types.ts";
import { outlineOf } from "../../../etcd/state/apply/log-outline.ts";
import { hashStanding } from "../../../etcd/state/corruption/voter-hashes.ts";
import { createMember } from "../../../etcd/state/membership/member.ts";
import {
  type DatabaseSource,
  repeatRefusal,
  type StopRequest,
  stopRefusal,
} from "../../../recovery/rules/repair-plan.ts";
import { databaseRefusal, type OwnLog } from "./database-fit.ts";

const added = (nodeId: bigint) =>
  ConfChange.encode(ConfChange.create({ type: ConfChangeType.ConfChangeAddNode, nodeId }));

/** In this log, entry 1 adds member 1. Entries 2 to 6 have term 2, and entry 6 is not committed. */
const LOG: OwnLog = {
  memberId: 1n,
  clusterId: 9n,
  start: { index: 0, term: 0, confState: ConfState.create() },
  snapshots: [{ index: 4, term: 2 }],
  outline: outlineOf(0, [
    { index: 1, term: 1, type: EntryType.EntryConfChange, data: added(1n) },
    ...[2, 3, 4, 5, 6].map((index) => ({ index, term: 2, type: EntryType.EntryNormal, data: new Uint8Array(0) })),
  ]),
  commit: 5,
};

function refusal(source: DatabaseSource, [index, term]: [number, number], log: Partial<OwnLog> = {}, ids = [1n]) {
  const members = ids.map((id) => createMember({ id, name: `m${id}`, clientURLs: ["http://a:1"] }));
  return databaseRefusal({ ...LOG, ...log }, { index, term, members, removedIds: new Set() }, source) ?? "fits";
}

test("a replacement database is accepted if it matches a prefix of the WAL and the WAL continues from there", () => {
  assert.equal(refusal("log", [0, 0], {}, []), "fits");
  assert.equal(refusal("outdated", [3, 2]), "fits");
  assert.equal(refusal("backup", [6, 2]), "fits");
  assert.match(refusal("outdated", [3, 3]), /has term 3/);
  assert.match(refusal("backup", [7, 2]), /ends at 6/);
  assert.match(refusal("backup", [5, 2], {}, [1n, 2n]), /members have changed/);
});

test("the WAL cannot be replayed across a restore, or across a snapshot from the leader", () => {
  assert.match(refusal("log", [0, 0], { snapshots: [{ index: 1, term: 1 }] }), /was restored/);
  assert.match(refusal("log", [0, 0], { snapshots: [{ index: 9, term: 2 }] }), /lacks entries/);
  assert.match(refusal("log", [0, 0], { snapshots: [{ index: 6, term: 3 }] }), /lacks entries/);
});

test("only a peer's database may be ahead of the committed log", () => {
  assert.equal(refusal("peer", [9, 3]), "fits");
  assert.equal(refusal("peer", [6, 3]), "fits");
  assert.match(refusal("peer", [5, 3]), /has term 3/);
  assert.match(refusal("peer", [9, 3], {}, [2n]), /does not know this member/);
});

test("a fourth repair within a day is refused", () => {
  const repairs = [0, 1, 2].map((hours) => ({ timeMs: hours * 3_600_000, method: "peer" as const }));
  assert.equal(repeatRefusal(repairs.slice(1), 3 * 3_600_000), undefined);
  assert.match(repeatRefusal(repairs, 3 * 3_600_000)!, /3 times/);
  assert.equal(repeatRefusal(repairs, 24 * 3_600_000), undefined);
});

test("a member stops for its repair only if the other voters keep a quorum", () => {
  const stop = (connected: boolean[], request: Partial<StopRequest> = {}) => {
    const others = connected.map((is, i) => ({
      id: BigInt(i + 2),
      isLearner: false,
      connectedMs: is ? 1e6 : undefined,
      keepsFiles: true,
      isServing: true,
    }));
    return stopRefusal({ memberId: 1n, isLearner: false, others, waitedMs: 0, keepsId: true, ...request }) ?? "stops";
  };
  assert.deepEqual([stop([]), stop([true]), stop([true, true])], ["stops", "stops", "stops"]);
  assert.match(stop([], { keepsId: false }), /last copy/);
  assert.match(stop([true], { keepsId: false }), /no quorum/);
  assert.match(stop([true, false], { waitedMs: 1e6 }), /no quorum/);
  assert.match(stop([true, true, true, false]), /another member/);
  assert.equal(stop([true, true, true, false], { waitedMs: 1e6 }), "stops");
  assert.match(stop([true, true], { memberId: 9n }), /lower ID/);
  const others = [2n, 3n].map((id) => ({
    id,
    isLearner: false,
    connectedMs: 1e6,
    keepsFiles: id === 2n,
    isServing: true,
  }));
  assert.match(stop([], { others, keepsId: false }), /no quorum/);
  assert.equal(stop([], { others }), "stops");
  const degraded = (connectedMs: number) => [
    { ...others[0]!, connectedMs, isServing: false },
    { ...others[1]!, connectedMs: undefined },
  ];
  assert.equal(stop([], { others: degraded(10_000) }), "stops");
  assert.match(stop([], { others: degraded(5000) }), /no quorum/);
  assert.match(stop([], { others: degraded(10_000), keepsId: false }), /no quorum/);
});

test("only a majority of the voters can confirm or outvote a hash", () => {
  const of = (hash: number | undefined) => (hash === undefined ? undefined : { hash, compactRevision: 1 });
  const standing = (isVoter: boolean, ...others: (number | undefined)[]) =>
    hashStanding(of(1)!, isVoter, others.map(of));
  assert.equal(standing(true, 2, 2), "outvoted");
  assert.equal(standing(true, 1, 2), "confirmed");
  assert.equal(standing(true, 2, undefined), "disputed");
  assert.equal(standing(false, 1, 2), "disputed");
  assert.equal(standing(false, 1, undefined), "unopposed");
  assert.equal(standing(false, undefined), "unknown");
  assert.equal(hashStanding(of(1)!, false, [{ hash: 2, compactRevision: 5 }]), "unknown");
});
