import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { quorumOf } from "../cluster-facts.ts";
import { stateFromStatus } from "../member-state.ts";
import { failure, type MemberSurvey } from "../survey.ts";
import { checkDamage } from "./damage.ts";

function surveyed(name: string, disk: "damaged" | "intact" | "down"): MemberSurvey {
  const errors = disk === "damaged" ? ["etcdserver: this member's disk is damaged: db: page 4"] : [];
  const state = disk === "down" ? undefined : stateFromStatus(StatusResponse.create({ errors, leader: 1n }));
  const [url, refused] = [`http://${name}:2379`, failure("refused", "connection refused")];
  const port = { url, isTls: false, isOpen: true, certificates: refused };
  return {
    ...{ id: name, name, isLearner: false, peerUrls: [`http://${name}:2380`], clientUrls: [url], state, peerPorts: [] },
    endpoint: { url, state, statusFailure: undefined, readFailure: undefined, list: refused, metrics: refused, port },
  };
}

function findingsOf(...members: MemberSurvey[]) {
  return [...checkDamage({ atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members }, () => ["etcdctl"])];
}

test("doctor advises replacing a damaged member only if an intact voter responds", () => {
  const textWith = (third: Parameters<typeof surveyed>[1]): string =>
    JSON.stringify(findingsOf(surveyed("a", "damaged"), surveyed("b", "damaged"), surveyed("c", third))[0]);
  assert.match(textWith("intact"), /--join-replace/);
  assert.doesNotMatch(textWith("intact"), /keep serving/);
  assert.match(textWith("damaged"), /all voters are damaged, so they keep serving what is intact/);
  assert.match(textWith("down"), /keep serving what is intact.*do not respond: c/);
  for (const third of ["damaged", "down"] as const) assert.doesNotMatch(textWith(third), /--join/);
});

test("doctor advises against replacing a damaged member that the quorum needs", () => {
  for (const more of [[], [surveyed("c", "down")]]) {
    const text = JSON.stringify(findingsOf(surveyed("a", "damaged"), surveyed("b", "intact"), ...more));
    assert.match(text, /Do not stop or empty a/);
    assert.doesNotMatch(text, /--join/);
  }
});

test("the last remedy step for a damaged single member needs neither a snapshot nor a backup", () => {
  const [finding] = findingsOf(surveyed("m", "damaged"));
  assert.ok(finding !== undefined && "remedy" in finding, "there is a finding");
  const { text, command } = finding.remedy.at(-1)!;
  assert.match(text, /--salvage/);
  assert.equal(command!.join(" "), "etcdutl recover DATA_DIR --member=m --data-dir=DATA_DIR");
  const files = finding.remedy.flatMap((step) => step.command?.filter((word) => word.endsWith(".db")) ?? []);
  assert.deepEqual(files, Array(2).fill("rescue-m-19700101T000000Z.db"), "a later report overwrites no earlier rescue");
});

test("doctor blames no disk if a member's data differs, and advises by who serves", () => {
  const differing = (name: string, end: string): MemberSurvey => {
    const errors = [`etcdserver: this member serves no data: its data differs from that of b (keys), ${end}`];
    return { ...surveyed(name, "intact"), state: stateFromStatus(StatusResponse.create({ errors, leader: 1n })) };
  };
  const disputed = (name: string): MemberSurvey => differing(name, "and no majority agrees");
  const textOf = (...members: MemberSurvey[]): string => JSON.stringify(findingsOf(...members));
  const intact = [surveyed("b", "intact"), surveyed("c", "intact")];
  const alone = textOf(disputed("a"), disputed("b"), surveyed("c", "down"));
  assert.match(alone, /data-differs.*Start c.*"recover"/);
  assert.doesNotMatch(alone, /disk|--join/);
  assert.match(textOf(disputed("a"), ...intact), /To keep what b, c serve.*--join-replace/);
  assert.match(textOf(differing("a", "who are a majority"), ...intact), /copies the majority's.*--join-replace/);
  const members = [disputed("a"), ...intact];
  const quorum = quorumOf({ atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members });
  assert.deepEqual(quorum, { voters: 3, needed: 2, available: 2, tolerance: 0 });
});
