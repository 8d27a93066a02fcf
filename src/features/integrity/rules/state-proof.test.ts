import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../base/bytes.ts";
import { Permission } from "../../../base/proto/generated/auth.ts";
import type { PeerHashResponse } from "../../../etcd/state/corruption/peer-hash.ts";
import { summarize } from "../../../etcd/state/corruption/state-summary.ts";
import {
  awaitsComparison,
  type Comparison,
  judgeHashWindow,
  judgeProof,
  type ReceiverEvidence,
  receiverEvidence,
  snapshotRefusal,
} from "./state-proof.ts";

const SAME: Comparison = { kind: "same", isHashOnly: false };
const SAME_KEYS: Comparison = { kind: "same", isHashOnly: true };
const other = (state: string, part = "keys"): Comparison => ({
  kind: "different",
  isHashOnly: false,
  parts: [part],
  state,
});

test("only a majority of the voters proves or outvotes a state", () => {
  assert.equal(judgeProof(true, []), "proven");
  assert.equal(judgeProof(true, [SAME, undefined]), "proven");
  assert.equal(judgeProof(true, [SAME, other("x")]), "proven");
  assert.equal(judgeProof(true, [SAME, undefined, undefined]), "incomplete");
  assert.equal(judgeProof(true, [other("x"), other("x")]), "outvoted");
  for (const voters of [
    [other("x")],
    [other("x"), undefined],
    [other("x"), other("y")],
    [SAME, other("x"), other("x")],
  ])
    assert.equal(judgeProof(true, voters), "disputed");
});

test("a learner has no vote on its own state", () => {
  assert.equal(judgeProof(false, [SAME, undefined, undefined]), "incomplete");
  assert.equal(judgeProof(false, [other("x")]), "outvoted");
});

test("a peer that shows only its keys decides a dispute about keys, but none about leases", () => {
  assert.equal(judgeProof(true, [SAME_KEYS, other("x")]), "proven");
  assert.equal(judgeProof(true, [SAME_KEYS, other("x", "leases")]), "disputed");
});

test("an equal hash counts only if the peer cannot be a few writes ahead", () => {
  const before = { hash: 7, revision: 10, compactRevision: -1 };
  const equal = (storeRevision: number): PeerHashResponse => ({ kind: "hash", hash: before, storeRevision });
  const window = (revision: number, hasNewWrite = false) => ({ before, after: { ...before, revision }, hasNewWrite });
  assert.equal(judgeHashWindow(window(10), equal(10)), "same");
  assert.equal(judgeHashWindow(window(10), equal(11)), "different");
  assert.equal(judgeHashWindow(window(12), equal(11)), undefined);
  assert.equal(judgeHashWindow(window(12, true), equal(11)), "same");
});

test("a compaction during the request, or an ambiguous hash, is no difference", () => {
  const before = { hash: 7, revision: 10, compactRevision: 5 };
  const response = (compactRevision: number): PeerHashResponse => ({
    kind: "hash",
    hash: { hash: 8, revision: 10, compactRevision },
    storeRevision: 10,
  });
  const still = { before, after: before, hasNewWrite: true };
  const compacted = { ...still, after: { revision: 10, compactRevision: 9 } };
  for (const each of [response(5), response(9), { kind: "compacted" } as const]) {
    assert.equal(judgeHashWindow(still, each), "different");
    assert.equal(judgeHashWindow(compacted, each), undefined);
  }
  assert.equal(judgeHashWindow({ ...still, before: { ...before, isAmbiguous: true } }, response(5)), "same");
});

test("a summary hashes the same bytes in every release", () => {
  const hashed: string[] = [];
  const state = {
    store: { revision: 9, compactRevision: -1, usage: { liveBytes: 40 } },
    lessor: { size: 2, idChecksum: 13n },
    auth: {
      enabled: true,
      revision: 4,
      userNames: () => ["u"],
      userRoles: () => ["r"],
      roleNames: () => ["r"],
      rolePermissions: () => [Permission.create({ key: utf8("k") })],
    },
    alarms: { get: () => [{ memberID: 3n, alarm: 1 }] },
  };
  const summary = summarize(state as never, (bytes) => hashed.push(String.fromCharCode(...bytes)));
  assert.deepEqual(hashed, ["\x12\x01k", '[2,"13"]', '[true,4,[["u",["r"]]],[["r",[1]]]]', '["3 1"]']);
  const hashes = { keyHash: 0, leaseHash: 2, authHash: 3, alarmHash: 4 };
  assert.deepEqual(summary, { revision: 9, compactRevision: 0, liveBytes: 40, ...hashes });
});

test("a receiver contradicts a snapshot by another hash, or by a revision that the leader's log cannot reach", () => {
  const receiver = { hash: 1, revision: 10, compactRevision: 5 };
  const other = { ...receiver, hash: 2 };
  const hashes = [receiver, other, { ...other, isAmbiguous: true }, undefined];
  const verdicts = hashes.map((own) => receiverEvidence({ own, revisionMax: 10 }, receiver));
  assert.deepEqual(verdicts, ["confirms", "contradicts", "none", "none"]);
  assert.equal(receiverEvidence({ own: undefined, revisionMax: 9 }, receiver), "contradicts");
});

test("a snapshot of a doubtful database waits for the proof only if the proof can do without it", () => {
  const refusals = (isDoubtful: boolean, hasWitnesses: boolean) =>
    (["confirms", "none", "unavailable", "contradicts"] as const).map(
      (evidence) => snapshotRefusal({ isDoubtful, hasWitnesses, evidence, opponents: undefined }) ?? "sent",
    );
  assert.deepEqual(refusals(true, true), ["unconfirmed", "unconfirmed", "unconfirmed", "contradicted"]);
  assert.deepEqual(refusals(true, false), ["sent", "sent", "unconfirmed", "contradicted"]);
  assert.deepEqual(refusals(false, true), ["sent", "sent", "sent", "contradicted"]);
});

test("a disputed leader sends its snapshot only to a member whose keys side with it", () => {
  const refusal = (evidence: ReceiverEvidence, ...opponents: ReceiverEvidence[]) =>
    snapshotRefusal({ isDoubtful: false, hasWitnesses: true, evidence, opponents });
  assert.equal(refusal("confirms", "contradicts"), undefined);
  const undecided = [
    refusal("confirms"),
    refusal("confirms", "contradicts", "confirms"),
    refusal("none", "contradicts"),
  ];
  assert.deepEqual(undecided, ["unconfirmed", "unconfirmed", "unconfirmed"]);
});

test("a transfer waits for a comparison only while one is possible without its receiver", () => {
  const usual = { comparison: "due", voters: 3, witnesses: 1, waitedMs: 0 } as const;
  const late = { waitedMs: 10_000 };
  for (const facts of [{}, { voters: 5, witnesses: 2 }, { ...late, comparison: "running" as const }])
    assert.equal(awaitsComparison({ ...usual, ...facts }), true);
  const hopeless = [{ witnesses: 0 }, { voters: 5 }, { voters: 1, witnesses: 0 }, late];
  for (const facts of [...hopeless, { comparison: "over" as const }])
    assert.equal(awaitsComparison({ ...usual, ...facts }), false);
});
