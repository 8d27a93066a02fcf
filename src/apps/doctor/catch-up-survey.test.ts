import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { type PositionProber, withCatchUp } from "./catch-up-survey.ts";
import { stateFromStatus } from "./member-state.ts";
import { parseMetrics } from "./metrics.ts";
import { reportText } from "./printer.ts";
import { diagnose, type Report } from "./report.ts";
import { failure, type MemberSurvey } from "./survey.ts";

const TIMEOUT = failure("timeout", "timed out");
const CONNECTED = ["1", "2", "3"].map((id) => `etcd_network_active_peers{Remote="${id}"} 1`).join("\n");

/**
 * Builds a surveyed member; member 1 is the leader. Without `page` (its metrics), the member accepts connections but
 * does not respond.
 */
function memberOf(id: string, page?: string): MemberSurvey {
  const url = `http://m${id}:2379`;
  const status = StatusResponse.create({ leader: 1n });
  const state = page === undefined ? undefined : { ...stateFromStatus(status), id, isLeader: id === "1" };
  const metrics = page === undefined ? TIMEOUT : ({ ok: true, value: parseMetrics(`${CONNECTED}\n${page}`) } as const);
  const port = { url, isTls: false, isOpen: true, certificates: { ok: true, value: [] } } as const;
  const statusFailure = state === undefined ? TIMEOUT : undefined;
  const endpoint = { url, state, statusFailure, readFailure: undefined, list: TIMEOUT, metrics, port };
  const listed = { id, name: `m${id}`, isLearner: false, peerUrls: [], clientUrls: [url] };
  return { ...listed, state, endpoint, peerPorts: [], lagEntries: state && 0 };
}

function laggingMember(page = ""): MemberSurvey {
  const member = memberOf("3", page);
  return { ...member, lagEntries: 9000, endpoint: { ...member.endpoint!, readFailure: TIMEOUT } };
}

/**
 * A fake prober. Each sample has the commit index, the third member's index, and the leader's progress state for that
 * member.
 */
function proberOf(...samples: (readonly [commit: number, index: number, state?: string])[]): PositionProber {
  let sample = samples[0]!;
  return {
    async page() {
      sample = samples.shift()!;
      const progress = { 3: { match: sample[1], state: sample[2] ?? "StateReplicate" } };
      return { ok: true, value: { status: 200, text: JSON.stringify({ "raft.status": { progress } }) } };
    },
    status: async () => ({
      ok: true,
      value: StatusResponse.create({ raftIndex: sample[0], raftAppliedIndex: sample[1] }),
    }),
  };
}

async function reportOf(leaderPage: string, third: MemberSurvey, prober = proberOf()): Promise<Report> {
  const members = await withCatchUp([memberOf("1", leaderPage), memberOf("2", ""), third], prober, 1);
  return diagnose({ atMs: 0, clusterId: "0", endpoints: [], hasMemberList: true, members });
}

const codesOf = ({ findings }: Report): string[] => findings.map(({ code }) => code);

const RECEIVING = `etcd_ts_catch_up_phase{member="3",phase="database"} 1
etcd_ts_catch_up_received_bytes{member="3"} 2e+08
etcd_ts_catch_up_database_bytes{member="3"} 8e+08
etcd_ts_catch_up_bytes_per_second{member="3"} 2e+07
etcd_ts_catch_up_remaining_seconds{member="3"} 30`;

test("a member is catching up if its leader reports so, even if it is unresponsive, has never started or fails reads", async () => {
  const unstarted = { ...memberOf("3"), clientUrls: [], endpoint: undefined };
  for (const third of [memberOf("3"), unstarted, laggingMember()]) {
    const report = await reportOf(RECEIVING, third);
    assert.deepEqual(codesOf(report), ["no-fault-tolerance", "member-catching-up"]);
    assert.equal(
      report.findings[1]!.evidence[0],
      "receiving the database, 200 MB of 800 MB (25%), 20 MB/s, about 30s left",
    );
    assert.match(reportText(report), /m3 +3 +catching up.*Let m3 catch up before any restart/s);
    assert.doesNotMatch(reportText(report), /member remove|join-replace|Start it/);
  }
});

test("under a stock etcd leader, catch-up progress comes from the follower's own metrics", async () => {
  assert.ok(codesOf(await reportOf("go_info 1", laggingMember(RECEIVING))).includes("member-catching-up"));
});

test("a member whose lag does not shrink is reported as lagging, with the remedy for the cause", async () => {
  const report = await reportOf(
    `${RECEIVING}\netcd_ts_catch_up_not_gaining{cause="snapshots",member="3"} 1`,
    memberOf("3"),
  );
  assert.deepEqual(codesOf(report), ["no-fault-tolerance", "member-lagging"]);
  assert.match(report.findings[1]!.remedy[0]!.text, /one snapshot after another/);
});

test("a lagging member that makes no progress adds no fault tolerance, although it is connected to its peers", async () => {
  const silent = memberOf("3");
  const third = { ...silent, endpoint: { ...silent.endpoint!, statusFailure: failure("refused", "closed") } };
  const still =
    'etcd_ts_catch_up_phase{member="3",phase="entries"} 1\netcd_ts_catch_up_entries_per_second{member="3"} 0';
  assert.ok(codesOf(await reportOf(still, third)).includes("no-fault-tolerance"));
  const stalled = await reportOf(`${still}\netcd_ts_catch_up_not_gaining{cause="stalled",member="3"} 1`, third);
  assert.deepEqual(codesOf(stalled), ["no-fault-tolerance", "member-lagging"]);
  assert.match(reportText(stalled), /2 of 3 voters available.*m3 +3 +behind/s);
});

test("doctor does not advise adding a member while a learner is catching up", async () => {
  const text = reportText(await reportOf(RECEIVING, { ...memberOf("3"), isLearner: true }));
  assert.match(text, /Let m3 catch up/);
  assert.doesNotMatch(text, /Add a third/);
});

test("with stock etcd, two samples show whether a member is catching up, too slow or stalled", async () => {
  const found = async (third: MemberSurvey, ...samples: Parameters<typeof proberOf>): Promise<string> =>
    (await reportOf("go_info 1", third, proberOf(...samples))).findings
      .flatMap(({ memberId, summary }) => (memberId === "3" ? summary.replace("member m3 ", "") : []))
      .join("; ");
  for (const third of [memberOf("3"), laggingMember()]) {
    assert.equal(await found(third, [10_000, 1000], [11_000, 5000]), "is catching up");
    assert.equal(await found(third, [10_000, 0, "StateSnapshot"], [11_000, 0, "StateSnapshot"]), "is catching up");
    assert.equal(await found(third, [10_000, 1000], [11_000, 1500]), "is behind and not gaining");
  }
  assert.equal(await found(memberOf("3"), [10_000, 1000], [11_000, 1000]), "accepts connections but does not respond");
  assert.equal(await found(memberOf("3"), [10_000, 9990]), "accepts connections but does not respond");
  assert.match(await found(laggingMember(), [10_000, 1000], [11_000, 1000]), /cannot serve.*9000 entries behind/);
});
