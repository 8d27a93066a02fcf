import assert from "node:assert/strict";
import { test } from "node:test";
import { type ClientLoad, type MemberLoad, sumOfLoads } from "../../../base/client-load.ts";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { failure, type MemberSurvey, type Probe } from "../survey.ts";
import { checkLoad } from "./load.ts";

function client(name: string, timeShare: number, more: Partial<ClientLoad> = {}): ClientLoad {
  const identity = { name, address: "10.0.0.7", userAgent: "grpc-go/1.71.0" };
  return { ...identity, ...sumOfLoads([]), timeShare, steadyTimeShare: timeShare, resources: [], ...more };
}

function resultsOf(load: Probe<MemberLoad>): string {
  const state = stateFromStatus(StatusResponse.create({ leader: 1n }));
  const [url, refused] = ["http://m:2379", failure("refused", "connection refused")];
  const port = { url, isTls: false, isOpen: true, certificates: refused };
  const member: MemberSurvey = {
    ...{ id: "m", name: "m", isLearner: false, peerUrls: [], clientUrls: [url], state, peerPorts: [] },
    endpoint: {
      url,
      state,
      statusFailure: undefined,
      readFailure: undefined,
      list: refused,
      metrics: refused,
      port,
      load,
    },
  };
  const survey = { atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members: [member] };
  return Array.from(
    checkLoad(survey, () => ["etcdctl"]),
    (result) => ("code" in result ? `${result.code}: ${result.summary}` : JSON.stringify(result)),
  ).join();
}

const among = (...clients: ClientLoad[]): string =>
  resultsOf({ ok: true, value: { memberId: "m", seconds: 5, clients, others: sumOfLoads([]) } });
const API_SERVER = client("apiserver", 0.03, { writesPerSecond: 200, watches: 60 });

test("a client that steadily takes most of a busy member is named", () => {
  const named = "heavy-client: client report at 10.0.0.7 (grpc-go/1.71.0) takes 40% of the time of member m";
  assert.equal(among(client("report", 0.4), API_SERVER), named);
  assert.equal(among(client("report", 0.4)), named);
});

test("ordinary work, a burst and evenly shared load are no finding", () => {
  assert.equal(among(), "");
  assert.equal(among(API_SERVER), "");
  assert.equal(among(client("report", 0.4, { steadyTimeShare: 0 }), API_SERVER), "");
  assert.equal(among(client("a", 0.3), client("b", 0.25), client("c", 0.25)), "");
});

test("a busy application that is the only active client gets a note", () => {
  const doctor = client("doctor", 0.001, { readsPerSecond: 0.2 });
  assert.match(among(client("apiserver", 0.6, { writesPerSecond: 9000 }), doctor), /^{"note":"client apiserver at/);
});

test("a user who may not see the clients is told so", () => {
  assert.match(resultsOf(failure("denied", "permission denied")), /^{"skipped":"only a user who may read all keys/);
});
