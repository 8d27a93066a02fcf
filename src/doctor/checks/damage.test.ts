import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { failure, type MemberSurvey } from "../survey.ts";
import { checkDamage } from "./damage.ts";

test("the last step for a damaged only member needs neither a snapshot nor a backup", () => {
  const errors = ["etcdserver: this member's disk is damaged: db: page 4"];
  const state = stateFromStatus(StatusResponse.create({ errors }));
  const [url, refused] = ["http://m:2379", failure("refused", "connection refused")];
  const port = { url, isTls: false, isOpen: true, certificates: refused };
  const member: MemberSurvey = {
    ...{ id: "1", name: "m", isLearner: false, peerUrls: ["http://m:2380"], clientUrls: [url], state, peerPorts: [] },
    endpoint: { url, state, statusFailure: undefined, readFailure: undefined, list: refused, metrics: refused, port },
  };
  const survey = { atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members: [member] };
  const [finding] = checkDamage(survey, () => ["etcdctl"]);
  assert.ok(finding !== undefined && "remedy" in finding, "there is a finding");
  const { text, command } = finding.remedy.at(-1)!;
  assert.match(text, /--salvage/);
  assert.equal(
    command!.join(" "),
    "etcdutl recover DATA_DIR --data-dir=NEW_DATA_DIR --name=m --initial-advertise-peer-urls=http://m:2380",
  );
});
