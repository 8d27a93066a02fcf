import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../../doctor/member-state.ts";
import { parseMetrics } from "../../doctor/metrics.ts";
import type { MemberSurvey } from "../../doctor/survey.ts";
import { EventLog } from "./event-log.ts";

test("each election, alarm and repair is listed once, and an unresponsive member produces no event", () => {
  const log = new EventLog();
  let atMs = 0;
  const see = ({ leader = 1n, errors = [] as string[], metrics = "", responds = true }): string[] => {
    const state = responds ? stateFromStatus(StatusResponse.create({ leader, errors })) : undefined;
    const member = { id: "1", name: "a", state, endpoint: { metrics: { ok: true, value: parseMetrics(metrics) } } };
    const survey = {
      atMs: ++atMs,
      clusterId: "0",
      endpoints: [],
      hasMemberList: true,
      members: [member as MemberSurvey],
    };
    const events = log.add(survey, leader && responds ? String(leader) : undefined);
    return events.filter(({ timeMs }) => timeMs === atMs).map(({ text }) => text);
  };
  const trouble = { errors: ["memberID:1 alarm:NOSPACE"], metrics: 'etcd_ts_disk_recent_repairs{method="wal"} 1' };
  assert.deepEqual(see({}), []);
  for (let day = 0; day < 2; day++) {
    assert.deepEqual(see(trouble), ["NOSPACE on a was raised", "a repaired damaged files (method: wal)"]);
    assert.deepEqual([see({ responds: false }), see(trouble)], [[], []]);
    assert.deepEqual(see({}), ["NOSPACE on a was cleared"]);
  }
  assert.deepEqual([see({ leader: 0n }), see({ leader: 0n })], [["The leader was lost"], []]);
  for (const count of [2, 3])
    assert.deepEqual(see({ metrics: `etcd_server_leader_changes_seen_total ${count}` }), ["a became the leader"]);
});
