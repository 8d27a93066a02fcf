import assert from "node:assert/strict";
import { test } from "node:test";
import type { Activity } from "../../../base/member-activity.ts";
import { StatusResponse } from "../../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "../member-state.ts";
import { parseMetrics } from "../metrics.ts";
import { reportText } from "../printer.ts";
import { diagnose, type Report } from "../report.ts";
import { type EndpointSurvey, failure, type MemberSurvey } from "../survey.ts";

const REFUSED = failure("refused", "connect ECONNREFUSED");
const BLOCKED = { obstacle: "no way", blockedSeconds: 1 };
const EMPTY: Partial<Activity> = { kind: "waiting", data: "none", ...BLOCKED };
const DAMAGED: Partial<Activity> = { kind: "repairing", data: "damaged-database", ...BLOCKED };

function closed(name: string): EndpointSurvey {
  const url = `http://${name}:2379`;
  const port = { url, isTls: false, isOpen: false, certificates: REFUSED };
  return {
    url,
    port,
    state: undefined,
    statusFailure: REFUSED,
    readFailure: undefined,
    list: REFUSED,
    metrics: REFUSED,
  };
}

function activityOf(changes: Partial<Activity>): Activity {
  return { kind: "joining", step: "it works", stepSeconds: 1, voters: 3, ...changes };
}

function down(name: string, activity?: Partial<Activity>): MemberSurvey {
  const endpoint = closed(name);
  const urls = { peerUrls: [`http://${name}:2380`], clientUrls: [endpoint.url] };
  const own = { id: name, name, isLearner: false, ...urls, peerPorts: [], endpoint, state: undefined };
  return { ...own, activity: activity && activityOf(activity) };
}

function up(name: string, { hasLeader = true, metrics = "", isAuto = false } = {}): MemberSurvey {
  const state = { ...stateFromStatus(StatusResponse.create({ version: "3.7.0" })), id: name, hasLeader };
  const own = { name, release: "1", peerUrls: [], clientUrls: [], isAuto, hasBackupUrl: true };
  const endpoint: EndpointSurvey = {
    ...closed(name),
    state,
    statusFailure: undefined,
    metrics: { ok: true, value: parseMetrics(metrics) },
    activities: [own],
  };
  return { ...down(name), state, endpoint };
}

function listed(...members: MemberSurvey[]): Report {
  const endpoints = members.map(({ endpoint }) => endpoint!);
  return diagnose({ atMs: 0, clusterId: "1", hasMemberList: true, members, endpoints });
}

/** Builds a report for a cluster in which no member is serving, so there is no member list. */
function unlisted(...activities: Partial<Activity>[]): Report {
  const all = activities.map((each, at) => {
    const name = "abc"[at]!;
    return { name, release: "1", peerUrls: [], endpoint: closed(name).url, activity: activityOf(each) };
  });
  const endpoints = ["a", "b", "c"].map(closed);
  const busy = { unlisted: all, busyEndpoints: all.map(({ endpoint }) => endpoint) };
  return diagnose({ atMs: 0, clusterId: undefined, hasMemberList: false, members: [], endpoints, ...busy });
}

const textOf = (report: Report): string => reportText(report).replace(/\s+/g, " ");
const firstCode = ({ findings }: Report): string => findings[0]!.code;

test("doctor says that a member needs no help only if the cluster has a quorum and nothing blocks the member", () => {
  assert.match(textOf(listed(up("a"), up("b"), down("c", {}))), /needs no help/);
  const held = listed(up("a"), up("b"), down("c", BLOCKED));
  assert.match(textOf(held), /held up for 1s: no way/);
  const alone = listed(up("a", { hasLeader: false }), down("b"), down("c", {}));
  for (const report of [
    held,
    alone,
    unlisted(DAMAGED),
    unlisted({ kind: "repairing" }),
    unlisted({ kind: "starting" }),
  ])
    assert.doesNotMatch(textOf(report), /needs no help/);
});

test("doctor advises a recovery that uses the backup if too few members have usable data for a quorum", () => {
  const survivor = up("a", { hasLeader: false });
  const wiped = listed(survivor, down("b", { data: "none" }), down("c", { data: "unusable" }));
  assert.match(textOf(wiped), /b has no data - c cannot use its data.*recover .*--member=a .*--backup-url=BACKUP_URL/);
  for (const report of [wiped, unlisted(DAMAGED, DAMAGED), unlisted({ data: "stored" }, EMPTY, EMPTY)]) {
    assert.equal(firstCode(report), "majority-lost");
    assert.doesNotMatch(textOf(report), /needs no help|loses no data|by itself/);
  }
  const curable = [
    listed(survivor, down("b"), down("c", EMPTY)),
    listed(survivor, down("b", DAMAGED), down("c", DAMAGED)),
    unlisted(DAMAGED),
    unlisted(EMPTY, EMPTY, EMPTY),
  ];
  for (const report of curable) assert.doesNotMatch(textOf(report), /majority-lost/);
});

test("if all responding members are empty, doctor suggests a restore, and reading the log of a member that is not listening", () => {
  assert.match(textOf(unlisted(EMPTY, EMPTY)), /Unless this is a new cluster.*Restoring a backup.*read its log first/);
});

test("doctor advises running the restore command on a member that a restore left out", () => {
  const restored = { kind: "waiting", data: "restored", ...BLOCKED, nextStep: "run the lines" } as const;
  assert.match(textOf(unlisted(restored, EMPTY, EMPTY)), /advice: run the lines.*restored on a.*run the line that/);
  assert.match(textOf(listed(up("a"), up("b"), down("c", restored))), /advice: run the lines/);
  const old = (clusterId: string): Report =>
    listed(up("a"), up("b"), down("c", { kind: "waiting", data: "stored", clusterId }));
  assert.match(textOf(old("2")), /c runs on the data of another cluster \[foreign-member].*run the line that/);
  assert.doesNotMatch(textOf(old("1")), /foreign-member/);
});

test("without a quorum, doctor advises saving the data of damaged members before stopping any member", () => {
  const damaged = (name: string) => up(name, { hasLeader: false, metrics: 'etcd_ts_disk_damaged{part="wal"} 1\n' });
  const report = listed(down("a"), damaged("b"), damaged("c"));
  assert.equal(firstCode(report), "disk-damaged");
  assert.match(textOf(report), /Stop no member before you have saved the data of b, c.*stop all members/);
});

test("a member that is down needs no join flags if its peers use --initial-cluster-state=auto", () => {
  const metrics = 'etcd_ts_maintenance_configured_by{form="file",path="/e.yaml"} 1\n';
  const text = (isAuto: boolean): string =>
    textOf(listed(up("a", { isAuto, metrics }), up("b", { isAuto, metrics }), down("c")));
  assert.match(text(false), /join-replace/);
  assert.match(text(true), /--initial-cluster-state=auto it rejoins by itself/);
  assert.doesNotMatch(text(true), /join-replace/);
});

test("doctor checks the join certificate for expiry, although no port presents it", () => {
  const text = (notAfterMs: number): string => {
    const member = up("a");
    const own = {
      ...member.endpoint!.activities![0]!,
      joinCertificate: { serial: "1", notBeforeMs: -1e11, notAfterMs },
    };
    return textOf(listed({ ...member, endpoint: { ...member.endpoint!, activities: [own] } }));
  };
  assert.match(text(-1), /join certificate of member a expired .*\[cannot-rejoin]/);
  assert.match(text(1e9), /join certificate of member a expires in 12 days \[certificate-expiring]/);
  assert.doesNotMatch(text(1e10), /join certificate/);
});

test("doctor reports a member that becomes unreachable before the survey's last request", () => {
  assert.match(
    textOf(listed(up("a"), up("b"), { ...up("c"), hash: REFUSED })),
    /c became unreachable while doctor ran/,
  );
});
