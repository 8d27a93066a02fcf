import assert from "node:assert/strict";
import { test } from "node:test";
import { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { stateFromStatus } from "./member-state.ts";
import { parseMetrics } from "./metrics.ts";
import { migrationText } from "./migration-printer.ts";
import { assessMigration, overallStatus } from "./migration-report.ts";
import { surveySetups } from "./migration-survey.ts";
import { diagnose } from "./report.ts";
import type { Page } from "./socket-probes.ts";
import { failure, type MemberSurvey, type PortSurvey, type Probe, type Survey } from "./survey.ts";

/** Describes a fake member and its responses. The first member of a cluster is the leader. */
interface Staged {
  readonly version: string;
  readonly isOurs?: boolean;
  readonly follows?: boolean;
  readonly isDown?: boolean;
  readonly isLearner?: boolean;
  readonly hasMetrics?: boolean;
  readonly cluster?: string;
  readonly status?: Partial<StatusResponse>;
  readonly revision?: number;
  readonly args?: readonly string[];
  /** Overrides for the default HTTP pages. An object is sent as JSON, and a number as a status code. */
  readonly pages?: Readonly<Record<string, object | string | number>>;
  readonly rsaBits?: number;
  readonly hash?: MemberSurvey["hash"];
}

const V2 = "/v2/keys/?recursive=true";
const OURS: Staged = { version: "3.7.1", isOurs: true };
const ok = <T>(value: T): Probe<T> => ({ ok: true, value });
const three = (version: string, first: Partial<Staged> = {}): Staged[] => [
  { version, ...first },
  { version },
  { version },
];
const minorText = (version: string): string => version.replace(/\d+$/, "0");

function statusOf({ version, status }: Staged): StatusResponse {
  const since36 = { storageVersion: minorText(version), downgradeInfo: { enabled: false, targetVersion: "" } };
  return StatusResponse.create({ version, leader: 1n, ...(version >= "3.6" && since36), ...status });
}

function port(url: string, rsaBits?: number): PortSurvey {
  const certificate = {
    role: "server",
    commonName: "m",
    serial: "1",
    notBeforeMs: 0,
    notAfterMs: 9e12,
    rsaBits,
  } as const;
  return { url, isTls: rsaBits !== undefined, isOpen: true, certificates: ok(rsaBits ? [certificate] : []) };
}

function memberOf(staged: Staged, at: number, all: readonly Staged[]): MemberSurvey {
  const { isLearner = false, revision = 1 } = staged;
  const id = String(at + 1);
  const [url, peerUrl] = [`http://m${id}:2379`, `http://m${id}:2380`];
  const listed = { id, name: `m${id}`, isLearner, peerUrls: [peerUrl], clientUrls: [url] };
  const refused = failure("refused", "connection refused");
  const state = { ...stateFromStatus(statusOf(staged)), id, isLeader: at === 0, isLearner, revision };
  const lines = [
    `etcd_server_id{server_id="${id}"} 1`,
    staged.isOurs ? 'etcd_ts_build_info{version="1.2.3"} 1' : "go_info 1",
    ...all.map(({ isDown }, other) => `etcd_network_active_peers{Remote="${other + 1}"} ${isDown ? 0 : 1}`),
  ];
  const metrics = staged.hasMetrics === false ? refused : ok(parseMetrics(lines.join("\n")));
  const endpoint = {
    url,
    state,
    statusFailure: undefined,
    readFailure: undefined,
    list: ok([]),
    follow: staged.follows ? refused : undefined,
    metrics,
    port: port(url),
  };
  if (staged.isDown) {
    const closed = { ...port(url), isOpen: false };
    const silent = {
      ...endpoint,
      state: undefined,
      statusFailure: refused,
      list: refused,
      metrics: refused,
      port: closed,
    };
    return { ...listed, state: undefined, peerPorts: [], endpoint: silent };
  }
  const hash = isLearner ? undefined : (staged.hash ?? ok({ hash: 7, revision: 1, compactRevision: 0 }));
  return { ...listed, state, endpoint, peerPorts: [port(peerUrl, staged.rsaBits)], lagEntries: 0, hash };
}

async function assess(cluster: readonly Staged[], changes: Partial<Survey> = {}) {
  const members = cluster.map(memberOf);
  const survey = {
    atMs: 0,
    clusterId: "0",
    endpoints: [members[0]!.endpoint!],
    hasMemberList: true,
    members,
    ...changes,
  };
  const indexOf = (url: string): number => members.findIndex(({ clientUrls }) => clientUrls[0] === url);
  const page = async (url: string, path: string): Promise<Probe<Page>> => {
    const { cluster: version, args = [], pages } = cluster[indexOf(url)]!;
    const usual: Staged["pages"] = {
      "/version": { etcdcluster: version ?? minorText(cluster.map((each) => each.version).sort()[0]!) },
      "/debug/vars": { cmdline: ["/bin/etcd", ...args], "raft.status": { id: String(indexOf(url) + 1) } },
    };
    const body = pages?.[path] ?? usual[path] ?? 404;
    if (typeof body === "number") return ok({ status: body, text: "" });
    return ok({ status: 200, text: typeof body === "string" ? body : JSON.stringify(body) });
  };
  const status = async (url: string) => ok(statusOf(cluster[indexOf(url)]!));
  const setups = await surveySetups(survey, { page, status }, (args) => args.filter((arg) => arg === "--old"));
  const report = diagnose(survey);
  const migration = assessMigration({ survey, setups, report }, (url) => ["etcdctl", `--endpoints=${url}`]);
  return {
    ...migration,
    exit: overallStatus(report, migration),
    codes: migration.findings.map(({ code }) => code),
    passed: migration.checks.flatMap((check) => (check.status === "passed" ? check.name : [])),
    commands: migration.steps.flatMap(({ command }) => command?.slice(1).join(" ") ?? []),
    text: migrationText(migration).replace(/\s+/g, " "),
  };
}

test("a healthy cluster gets the steps to migrate a follower, and the rollback advice for its release", async () => {
  for (const [version, wayBack] of [
    ["3.5.26", /no direct way back to etcd 3\.5/],
    ["3.6.17", /can go back to etcd 3\.6 until the last one/],
    ["3.7.4", /go back to etcd 3\.7 at any time/],
  ] as const) {
    const { status, exit, commands, text } = await assess(three(version));
    assert.deepEqual([status, exit], ["possible", "healthy"]);
    assert.deepEqual(commands, [
      "--endpoints=http://m1:2379 snapshot save before-migration-19700101T000000Z.db",
      "--endpoints=http://m1:2379,http://m2:2379,http://m3:2379 doctor --migration",
    ]);
    assert.match(text, wayBack);
    assert.match(text, /machines: ETCD_\* variables.* Stop etcd on m2,.* etcd still runs on m3, m1\./);
    assert.doesNotMatch(text, /unavailable/);
  }
});

test("each obstacle blocks the migration, and no steps are printed", async () => {
  const keys = { node: { dir: true, nodes: [{ dir: true, nodes: [{ key: "/a/b" }] }] } };
  const cases: [string, Staged[]][] = [
    ["version-too-old", three("3.4.37")],
    ["version-too-old", three("3.5.37", { cluster: "3.4.0" })],
    ["version-unpatched", three("3.5.37", { version: "3.5.25" })],
    ["version-too-new", three("3.8.0")],
    ["version-too-new", three("3.7.1", { version: "3.8.0" })],
    ["version-too-new", three("3.7.1", { version: "4.0.0", status: { storageVersion: "" } })],
    ["downgrade-enabled", three("3.7.1", { status: { downgradeInfo: { enabled: true, targetVersion: "3.6.0" } } })],
    ["v2-keys", three("3.5.37", { pages: { [V2]: keys } })],
    ["rsa-key-short", three("3.6.17", { rsaBits: 1024 })],
    ["revision-too-high", three("3.6.17", { revision: 2 ** 53 })],
    ["cluster-unhealthy", three("3.6.17", { status: { errors: ["memberID:1 alarm:NOSPACE "] } })],
    ["cluster-unhealthy", three("3.6.17", { hash: ok({ hash: 8, revision: 1, compactRevision: 0 }) })],
    ["cluster-unhealthy", [...three("3.6.17"), { version: "3.6.17" }, { version: "3.6.17", isDown: true }]],
  ];
  for (const [code, cluster] of cases) {
    const { status, exit, codes, steps } = await assess(cluster);
    assert.deepEqual([status, exit, codes, steps], ["blocked", "critical", [code], []]);
  }
});

test("setups that only resemble an obstacle do not block the migration", async () => {
  const downgraded = { storageVersion: "3.7.0", downgradeInfo: { enabled: true, targetVersion: "3.7.0" } };
  for (const cluster of [
    three("3.6.17", { rsaBits: 2048, revision: 2 ** 53 - 1 }),
    three("3.5.37", { pages: { [V2]: { node: { dir: true, nodes: [{ dir: true }] } } } }),
    three("3.5.37", { args: ["--experimental-enable-v2v3=/p"], pages: { [V2]: { node: { dir: true, nodes: [{}] } } } }),
    [{ version: "3.8.0", cluster: "3.7.0", status: downgraded }],
    [...three("3.6.17"), { version: "3.6.17", isLearner: true }],
  ]) {
    const { status, codes } = await assess(cluster);
    assert.deepEqual([status, codes], ["possible", []]);
  }
});

test("unsupported flags are only a warning, because they are changed when the member is replaced", async () => {
  const { status, exit, codes, text } = await assess(three("3.6.17", { args: ["--old", "--password=secret"] }));
  assert.deepEqual([status, exit, codes], ["possible", "warning", ["flags-refused"]]);
  assert.match(text, /m1: --old .* Next steps:/);
  assert.doesNotMatch(text, /secret/);
});

test("a check that lacks its data does not pass, and the exit code shows that", async () => {
  const variables = (cmdline: string[], id: string) => ({ "/debug/vars": { cmdline, "raft.status": { id } } });
  const cases: [string, Partial<Staged>][] = [
    ["command-lines", { pages: { "/debug/vars": 404 } }],
    ["command-lines", { pages: { "/debug/vars": "<html>" } }],
    ["command-lines", { pages: { "/debug/vars": "null" } }],
    ["command-lines", { pages: variables(["etcd"], "2") }],
    ["command-lines", { pages: variables(["/opt/etcd/other", "--old"], "1") }],
    ["releases", { pages: { "/version": 403 } }],
    ["releases", { cluster: "not_decided" }],
    ["releases", { cluster: "3.0.0" }],
    ["health", { hash: failure("timeout", "timed out") }],
    ["health", { hash: ok({ hash: 8, revision: 1, compactRevision: 1 }) }],
  ];
  assert.deepEqual((await assess(three("3.6.17"))).passed, [
    ...["health", "releases", "downgrade", "command-lines", "v2-keys", "key-sizes", "revision"],
  ]);
  for (const [check, first] of cases) {
    const { status, exit, codes, passed } = await assess(three("3.6.17", first));
    assert.deepEqual([status, exit, codes, passed.includes(check)], ["incomplete", "warning", [], false], check);
  }
  assert.equal((await assess(three("3.5.37", { pages: { [V2]: 401 } }))).status, "incomplete");
});

test("a check of something that no client can see is never reported as passed", async () => {
  const { status, passed } = await assess(three("3.5.37", { args: ["--config-file", "etcd.yaml"], rsaBits: 2048 }));
  assert.deepEqual([status, passed], ["possible", ["health", "revision"]]);
});

test("while a member cannot be surveyed, no check passes, no step is printed, and the migration is not done", async () => {
  for (const { status, passed, steps } of [
    await assess(three("3.6.17"), { hasMemberList: false }),
    await assess([OURS, OURS, OURS], { hasMemberList: false }),
    await assess([OURS, OURS, { version: "3.6.17", isDown: true }]),
    await assess([{ version: "3.6.17", isDown: true }]),
    await assess([{ version: "" }]),
    await assess(three("3.6.17", { hash: failure("denied", "permission denied") })),
  ]) {
    assert.match(status, /^(blocked|incomplete)$/);
    assert.deepEqual([passed, steps], [[], []]);
  }
});

test("the leader is replaced last, after it has transferred leadership to a migrated voter", async () => {
  const { migrated, commands, text } = await assess([{ version: "3.6.17" }, { ...OURS, isLearner: true }, OURS, OURS]);
  assert.deepEqual(migrated, ["2", "3", "4"]);
  assert.equal(commands[0], "--endpoints=http://m1:2379 move-leader 3");
  assert.match(text, /One member of etcd 3\.6 is left.* Stop etcd on m1,/);
  assert.equal((await assess([OURS, OURS, OURS])).status, "done");
});

test("the steps announce an outage, point kubeadm users to their guide, and do not guess which server a member runs", async () => {
  for (const count of [1, 2])
    assert.match((await assess(three("3.7.1").slice(0, count))).text, /The cluster is unavailable meanwhile/);
  const kubeadm = await assess([{ version: "3.6.17", args: ["--cert-file=/etc/kubernetes/pki/etcd/server.crt"] }]);
  assert.match(kubeadm.text, /kubernetes\.md#switch-an-existing-cluster/);
  const unknown = await assess(three("3.7.1", { hasMetrics: false }));
  assert.match(unknown.text, /Nothing shows whether etcd-ts already runs on m1/);
  assert.equal(unknown.status, "incomplete");
  for (const { text } of [kubeadm, unknown]) assert.doesNotMatch(text, /Stop etcd/);
});

test("a standby is not mistaken for a migrated cluster", async () => {
  const { status, exit, text, steps } = await assess([{ ...OURS, follows: true }]);
  assert.deepEqual([status, exit, steps], ["incomplete", "warning", []]);
  assert.match(text, /m1 is a standby; run this check at its source/);
});
