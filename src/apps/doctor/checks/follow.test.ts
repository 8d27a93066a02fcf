import assert from "node:assert/strict";
import { test } from "node:test";
import { type FollowStatus, NO_COPY, STOPPED_PREFIX } from "../../../base/proto/follow-methods.ts";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { parseMetrics } from "../metrics.ts";
import { reportText } from "../printer.ts";
import { diagnose, type Report } from "../report.ts";
import { type EndpointSurvey, type Failure, failure, type MemberState } from "../survey.ts";

const NOW_MS = Date.UTC(2027, 0, 1);
const STATUS: FollowStatus = {
  state: "following",
  problem: "",
  source: ["http://source:2379"],
  endpoint: "http://source:2379",
  sourceClusterId: "5",
  revision: 40,
  sourceRevision: 41,
  lagSeconds: 0.3,
  revisionsCopied: 12,
  snapshotsCopied: 1,
};

function endpoint(
  follow: Partial<FollowStatus> | Failure | undefined,
  metrics = "",
  changes: Partial<MemberState> = {},
): EndpointSurvey {
  const status = StatusResponse.create({ version: "3.7.0", leader: 1n, dbSizeQuota: 2e9 });
  const url = "http://copy:2379";
  return {
    url,
    state: { ...stateFromStatus(status), id: "1", isLeader: true, ...changes },
    statusFailure: undefined,
    readFailure: undefined,
    list: { ok: true, value: [] },
    metrics: { ok: true, value: parseMetrics(metrics) },
    port: { url, isTls: false, isOpen: true, certificates: { ok: true, value: [] } },
    follow: follow === undefined || "ok" in follow ? follow : { ok: true, value: { ...STATUS, ...follow } },
  };
}

function report(first: EndpointSurvey, ...others: EndpointSurvey[]): Report {
  const listed = { id: "1", name: "copy", isLearner: false, peerUrls: [], clientUrls: [first.url] };
  const members = [{ ...listed, state: first.state, peerPorts: [], endpoint: first }];
  return diagnose({ atMs: NOW_MS, clusterId: "0", endpoints: [first, ...others], hasMemberList: true, members });
}

const codes = (each: EndpointSurvey): string[] => report(each).findings.map(({ code }) => code);
const advice = ({ findings }: Report): string =>
  findings.flatMap(({ remedy }) => remedy.map(({ text }) => text)).join();

test("the follow check runs only for a standby", () => {
  assert.doesNotMatch(JSON.stringify(report(endpoint(undefined))), /follow/);
  const { status, checks } = report(endpoint({}));
  assert.deepEqual([status, checks[0]!.name, checks[0]!.status], ["healthy", "follow", "passed"]);
});

test("a standby that lags or is disconnected gets a warning with the reason", () => {
  assert.deepEqual(codes(endpoint({ lagSeconds: 30 })), []);
  assert.deepEqual(codes(endpoint({ lagSeconds: 31 })), ["follower-lagging"]);
  const { status, findings } = report(endpoint({ state: "connecting", problem: "connection refused", lagSeconds: 99 }));
  assert.deepEqual(
    [status, ...findings.map(({ code, evidence }) => [code, evidence[0]])],
    ["warning", ["follower-disconnected", "connection refused"]],
  );
});

test("without a login, a standby's state comes from its metrics", () => {
  const denied = failure("denied", "user name is empty");
  const metrics = (state: string): string =>
    `etcd_ts_follow_state{state="${state}"} 1\netcd_ts_follow_lag_seconds 60\n`;
  assert.deepEqual(codes(endpoint(denied, metrics("following"))), ["follower-lagging"]);
  assert.deepEqual(codes(endpoint(denied, metrics("stopped"))), ["follower-stopped"]);
  const { findings } = report(endpoint(denied, "", { errors: [`${STOPPED_PREFIX}it was wiped`] }));
  assert.deepEqual(
    findings.map(({ code, evidence }) => [code, ...evidence]),
    [["follower-stopped", "it was wiped"]],
  );
});

test("a standby's backup is stale only if replication lag does not explain its age", () => {
  const backup = (ageSeconds: number, lagSeconds: number): EndpointSurvey =>
    endpoint({ lagSeconds }, `etcd_ts_backup_restorable_timestamp_seconds ${NOW_MS / 1000 - ageSeconds}\n`);
  assert.deepEqual(codes(backup(3650, 3600)), ["follower-lagging"]);
  assert.equal(report(backup(3650, 3600)).checks.at(-1)!.status, "incomplete");
  assert.deepEqual(codes(backup(7200, 3600)), ["follower-lagging", "backup-stale"]);
  assert.deepEqual(codes(backup(301, 2)), ["backup-stale"]);
});

test("doctor does not advise deleting keys to free space or memory on a standby", () => {
  const memory = "etcd_ts_memory_limit_bytes 100\netcd_ts_memory_needed_bytes 95\n";
  const full = { sizeBytes: 1.9e9, sizeInUseBytes: 1.9e9 };
  assert.deepEqual(codes(endpoint({}, memory, full)), ["quota-near", "memory-low"]);
  assert.equal(advice(report(endpoint(undefined, memory, full))).match(/delete keys/g)!.length, 2);
  assert.doesNotMatch(advice(report(endpoint({}, memory, full))), /delete keys/);
});

test("for a damaged standby, doctor advises a new copy before a restore", () => {
  const [finding] = report(endpoint({}, 'etcd_ts_disk_damaged{part="database"} 1\n')).findings;
  assert.match(finding!.remedy[0]!.text, /takes a new copy/);
});

test("if the endpoints include a standby and its source, doctor advises stopping neither", () => {
  const foreign = { id: "2", clusterId: "5" };
  assert.match(advice(report(endpoint(undefined), endpoint(undefined, "", foreign))), /Stop it/);
  assert.match(advice(report(endpoint({}), endpoint(undefined, "", foreign))), /^A standby is a cluster of its own/);
  assert.match(advice(report(endpoint(undefined), endpoint({}, "", foreign))), /^A standby is a cluster of its own/);
});

test("during a standby's first copy, doctor shows the progress and advises no recovery", () => {
  const snapshot = { receivedBytes: 3e6, totalBytes: 1e7 };
  const copying = report(endpoint({ state: "copying", snapshot }, "", { hasLeader: false, errors: [NO_COPY] }));
  assert.deepEqual(
    copying.findings.map(({ summary, evidence }) => [summary, evidence]),
    [["the standby is taking its first copy", ["it has received 3.0 MB of 10 MB (30%) of a snapshot"]]],
  );
  assert.match(reportText(copying), /^copy +1 +standby /m);
  assert.deepEqual(codes(endpoint({ state: "connecting", snapshot }, "", { hasLeader: false })), [
    "follower-disconnected",
  ]);
});
