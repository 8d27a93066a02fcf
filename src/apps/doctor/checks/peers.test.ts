import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { parseMetrics } from "../metrics.ts";
import { failure, type MemberSurvey } from "../survey.ts";
import { checkPeers } from "./peers.ts";

function member(id: string, page: string): MemberSurvey {
  const state = stateFromStatus(StatusResponse.create({ leader: 1n }));
  const [url, refused] = [`http://m${id}:2379`, failure("refused", "connection refused")];
  const port = { url, isTls: false, isOpen: true, certificates: refused };
  const metrics = { ok: true, value: parseMetrics(page) } as const;
  return {
    ...{
      id,
      name: `m${id}`,
      isLearner: false,
      peerUrls: [`http://m${id}:2380`],
      clientUrls: [url],
      state,
      peerPorts: [],
    },
    endpoint: { url, state, statusFailure: undefined, readFailure: undefined, list: refused, metrics, port },
  };
}

test("a member that large packets do not reach gets one finding, which names every peer that noticed", () => {
  const lost = 'etcd_ts_network_peer_large_packets_lost{To="3"} 1';
  const members = [member("1", lost), member("2", lost), member("3", "go_info 1")];
  const results = checkPeers({ atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members }, () => []);
  const findings = [...results].flatMap((each) => ("code" in each && each.code === "large-packets-lost" ? each : []));
  assert.deepEqual(
    findings.map(({ memberId }) => memberId),
    ["3"],
  );
  assert.match(findings[0]!.evidence.join(), /m1.*m2/);
});
