import assert from "node:assert/strict";
import { test } from "node:test";
import { clockRevision } from "../../../etcd/state/mvcc/clock-revision.ts";
import { promotionStep, type SourceFinding } from "./promotion-step.ts";

const CANDIDATE = {
  isForced: false,
  revision: 10,
  sourceRevision: 12,
  lagSeconds: 3.2,
  source: ["a", "b"],
  voters: 3,
  members: [],
  stopReason: undefined,
  nowMs: Date.UTC(2027, 0),
};

test("promotionStep() keeps the revision only if the source is equal, and needs force if the source may take writes", () => {
  const cases: [SourceFinding, plain: string, forced: string][] = [
    [{ kind: "equal" }, "keep", "keep"],
    [{ kind: "unreachable", reason: "r", silentUrls: [] }, "bump", "bump"],
    [{ kind: "conflict", reason: "r", revision: 1 }, "bump", "bump"],
    [{ kind: "slow", urls: ["a"] }, "refuse", "bump"],
    [{ kind: "unknown", reason: "r" }, "refuse", "bump"],
    [{ kind: "writing", fromRevision: 12, revision: 13 }, "refuse", "bump"],
  ];
  for (const [finding, ...kinds] of cases)
    assert.deepEqual(
      [false, true].map((isForced) => promotionStep(finding, { ...CANDIDATE, isForced }).kind),
      kinds,
    );
});

test("promotionStep() bumps the revision above an unseen restore of a source that does not respond", () => {
  const step = promotionStep({ kind: "unreachable", reason: "r", silentUrls: [] }, CANDIDATE);
  assert.ok(step.kind === "bump" && step.revision > clockRevision(CANDIDATE.nowMs));
});

test("promotionStep() bumps the revision above a source that was itself bumped, and describes the lost writes", () => {
  const step = promotionStep({ kind: "conflict", reason: "restored", revision: 1_001_000_007 }, CANDIDATE);
  assert.ok(step.kind === "bump");
  assert.equal(step.revision, 11_002_000_000);
  assert.match(step.loss, /has revision 10, and was current 4 s ago.* seen at revision 12/);
});

test("promotionStep() needs force if the source's members are unknown and --follow omits a quorum of them", () => {
  const step = promotionStep({ kind: "unreachable", reason: "r", silentUrls: [] }, { ...CANDIDATE, source: ["a"] });
  assert.ok(step.kind === "refuse");
  assert.match(step.reason, /lacks 2 of its 3 members/);
});

test("promotionStep() counts a member as down only at URLs where it has responded before", () => {
  const member = (name: string, reachedUrls: string[]) => ({
    id: 1n,
    isLearner: false,
    clientUrls: [name],
    reachedUrls,
  });
  const finding = { kind: "unreachable", reason: "r", silentUrls: ["a", "b", "c"] } as const;
  const step = (...members: ReturnType<typeof member>[]) => promotionStep(finding, { ...CANDIDATE, members });
  assert.equal(step(member("a", ["a"]), member("b", ["b"]), member("c", [])).kind, "bump");
  assert.deepEqual(step(member("a", ["a"]), member("b", []), member("d", ["d"])), {
    kind: "refuse",
    reason:
      "the source is unreachable (r), but this standby cannot check 2 of its 3 members (b, d), which may still take writes",
  });
});
