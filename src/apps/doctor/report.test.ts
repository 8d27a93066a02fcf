import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { StatusResponse } from "../../base/proto/generated/rpc.ts";
import { wrappedCommand } from "../../base/text/wrapped-text.ts";
import { withLeaderContact } from "./leader-contact.ts";
import { stateFromStatus } from "./member-state.ts";
import { parseMetrics } from "./metrics.ts";
import { reportText } from "./printer.ts";
import { diagnose, type Report } from "./report.ts";
import { type Certificate, failure, type MemberState, type MemberSurvey, type PortSurvey } from "./survey.ts";

const NOW_MS = Date.UTC(2027, 0, 1);
const HOUR_MS = 3_600_000;
const CONNECTED = ["1", "2", "3"].map((id) => `etcd_network_active_peers{Remote="${id}"} 1\n`).join("");

function port(url: string, certificates: Certificate[] = []): PortSurvey {
  return { url, isTls: certificates.length > 0, isOpen: true, certificates: { ok: true, value: certificates } };
}

function closed(url: string): PortSurvey {
  return { ...port(url), isOpen: false, certificates: failure("refused", "connection refused") };
}

function member(id: string, metrics = "", changes: Partial<MemberState> = {}): MemberSurvey {
  const status = StatusResponse.create({ version: "3.7.0", leader: 1n, dbSizeQuota: 2e9 });
  const state = { ...stateFromStatus(status), id, isLeader: id === "1", ...changes };
  const [url, peerUrl] = [`http://m${id}:2379`, `http://m${id}:2380`];
  return {
    id,
    name: `m${id}`,
    isLearner: false,
    peerUrls: [peerUrl],
    clientUrls: [url],
    state,
    peerPorts: [port(peerUrl)],
    endpoint: {
      url,
      state,
      statusFailure: undefined,
      readFailure: undefined,
      list: { ok: true, value: [] },
      metrics: { ok: true, value: parseMetrics(CONNECTED + metrics) },
      port: port(url),
    },
  };
}

function report(first: MemberSurvey, second = member("2"), third = member("3")): Report {
  const members = [first, second, third];
  return diagnose({ atMs: NOW_MS, clusterId: "0", endpoints: [third.endpoint!], hasMemberList: true, members });
}

function codes(...members: Parameters<typeof report>): string[] {
  return report(...members).findings.map(({ code }) => code);
}

function buckets(name: string, counts: Record<string, number>, labels = ""): string {
  return Object.entries(counts)
    .map(([le, count]) => `${name}_bucket{${labels}le="${le}"} ${count}\n`)
    .join("");
}

test("parseMetrics() reads escapes, exponents and infinity, and ignores other lines", () => {
  const metrics = parseMetrics('# HELP a b\na{x="q\\"} ,\\\\\\n",y="2"} 1.5e+03\nb +Inf\n<html>\n');
  assert.deepEqual(Object.fromEntries(metrics), {
    a: [{ labels: { x: 'q"} ,\\\n', y: "2" }, value: 1500 }],
    b: [{ labels: {}, value: Number.POSITIVE_INFINITY }],
  });
});

test("doctor reports a slow disk, but not a few stalls", () => {
  const syncs = (fast: number, medium: number, all: number): MemberSurvey =>
    member("1", buckets("etcd_disk_wal_fsync_duration_seconds", { 0.032: fast, 0.512: medium, "+Inf": all }));
  assert.deepEqual(codes(syncs(5, 30, 40)), []);
  assert.deepEqual(codes(syncs(99_000, 99_900, 100_000)), []);
  assert.deepEqual(codes(syncs(100, 1000, 1000)), ["slow-disk"]);
  const [finding] = report(syncs(900, 950, 1000)).findings;
  assert.deepEqual(finding!.evidence, ["50 of 1000 WAL syncs since its start took more than 512 ms"]);
  assert.deepEqual(finding!.remedy[1]!.command, ["etcdctl", "--endpoints=http://m1:2379", "move-leader", "2"]);
});

test("a member that waits for a CPU core is reported as short of CPU, not for a slow disk or slow round trips", () => {
  const slow =
    buckets("etcd_disk_wal_fsync_duration_seconds", { 0.032: 100, 0.512: 1000, "+Inf": 1000 }) +
    buckets("etcd_network_peer_round_trip_time_seconds", { 0.2048: 2, "+Inf": 10 }, 'To="2",');
  const waiting = (ratio: number, throttled: number): MemberSurvey =>
    member(
      "1",
      `${slow}etcd_ts_cpu_wait_ratio ${ratio}\netcd_ts_cpu_wait_seconds_total 90\netcd_ts_cpu_throttled_seconds_total ${throttled}\n`,
    );
  assert.deepEqual(codes(waiting(0.1, 0)), ["slow-disk", "slow-peer"]);
  assert.match(report(waiting(0, 80)).findings[0]!.remedy[0]!.text, /CPU limit.*restart it and check again/);
  assert.deepEqual(codes(waiting(0.4, 0)), ["short-of-cpu"]);
  assert.match(report(waiting(0.4, 0)).findings[0]!.remedy[0]!.text, /Reserve a core/);
  assert.match(report(waiting(0.4, 80)).findings[0]!.remedy[0]!.text, /its CPU limit/);
});

test("a sick member is named with its cause by its peers, even if it does not respond itself", () => {
  const naming = (id: string, cause: string) => member(id, `etcd_ts_member_sick{member="1",cause="${cause}"} 1\n`);
  const silent = { ...member("1"), state: undefined, endpoint: undefined };
  const sick = (...members: Parameters<typeof report>) =>
    report(...members)
      .findings.filter(({ code }) => code === "member-sick")
      .map(({ memberId, summary, evidence }) => [memberId, summary, ...evidence]);
  assert.deepEqual(sick(silent, naming("2", "cpu-starved"), naming("3", "network-slow")), [
    ["1", "member m1 is sick: it is starved of CPU", "reported by m2 as cpu-starved"],
  ]);
  assert.equal(sick(silent, naming("2", "disk-full")).length, 1);
  // Other findings already report these two cases.
  assert.deepEqual([sick(member("1"), naming("2", "disk-full")), sick(silent, naming("2", "unreachable"))], [[], []]);
});

test("a voter whose WAL has stalled does not count towards the quorum, although it serves", () => {
  const stalled = (...ids: string[]) =>
    report(member("1", ids.map((id) => `etcd_ts_member_sick{member="${id}",cause="wal-stalled"} 1\n`).join("")));
  const [one, two] = [stalled("3"), stalled("2", "3")];
  assert.deepEqual([one.quorum!.available, one.status, one.findings[0]!.code], [2, "critical", "no-fault-tolerance"]);
  assert.match(one.findings[0]!.remedy[0]!.text, /^Fix the disk of m3 before any restart/);
  assert.deepEqual(
    two.findings.map(({ code }) => code),
    ["no-quorum", "member-sick", "member-sick"],
  );
});

test("the network is not blamed for a sick member that cannot serve", () => {
  const advice = (metrics: string) =>
    report(member("1"), member("2", metrics), member("3", "", { hasLeader: false })).findings.find(
      ({ code }) => code === "member-isolated",
    )!.remedy[0]!.text;
  assert.match(advice(""), /^Check its network path/);
  assert.match(
    advice('etcd_ts_member_sick{member="3",cause="wal-stalled"} 1\n'),
    /^Fix this first: the disk of its WAL/,
  );
});

test("the finding for slow round trips names the slow peer", () => {
  const trips = (fast: number): MemberSurvey =>
    member("1", buckets("etcd_network_peer_round_trip_time_seconds", { 0.2048: fast, "+Inf": 10 }, 'To="2",'));
  assert.deepEqual(codes(trips(8)), []);
  const [finding] = report(trips(2)).findings;
  assert.deepEqual([finding!.code, finding!.remedy[0]!.command!.at(-1)], ["slow-peer", "m2"]);
});

test("the backup's age is taken from the member that uploaded last", () => {
  const shipped = (id: string, ms: number): MemberSurvey =>
    member(id, `etcd_ts_backup_restorable_timestamp_seconds ${ms / 1000}\n`);
  assert.deepEqual(codes(shipped("1", 0), shipped("2", NOW_MS - 70_000)), []);
  assert.equal(report(shipped("1", NOW_MS - 3 * HOUR_MS)).findings[0]!.summary, "the backup is 3 hours old");
  assert.equal(report(shipped("1", 0)).findings[0]!.summary, "no backup has succeeded");
  assert.equal(report(member("1")).checks.at(-1)!.status, "incomplete");
});

function backingUp(
  id: string,
  { ageSeconds = 1, upSeconds = 9000, ships = 1, failures = 0, failingSeconds = 0, more = "" },
) {
  return member(
    id,
    `etcd_ts_backup_restorable_timestamp_seconds ${Math.max(0, NOW_MS / 1000 - ageSeconds)}\n` +
      `etcd_ts_backup_is_shipping ${ships}\netcd_ts_backup_failures_total ${failures}\n` +
      `etcd_ts_backup_failing_seconds ${failingSeconds}\nprocess_start_time_seconds ${NOW_MS / 1000 - upSeconds}\n${more}`,
  );
}

test("doctor reports a member whose own archive is stale or failing, even if another member has a recent one", () => {
  const found = (state: Parameters<typeof backingUp>[1]): string[] =>
    report(backingUp("1", {}), backingUp("2", state)).findings.map(
      (each) => `${each.code} ${each.memberId}: ${each.summary}`,
    );
  const expected = (text: string): string[] => [`backup-stale 2: the backup of member m2 ${text}`];
  assert.deepEqual(found({ ageSeconds: 600 }), expected("is 10 min old"));
  assert.deepEqual(found({ ageSeconds: Infinity, ships: 0, failures: 9 }), expected("has never succeeded"));
  assert.deepEqual(
    found({ ageSeconds: 45, upSeconds: 45, failures: 40, failingSeconds: 40 }),
    expected("has been failing for 1 min"),
  );
});

test("no stale backup is reported for a member that is idle, has recovered, has just started or has no leader", () => {
  const status = (state: Parameters<typeof backingUp>[1]) =>
    report(backingUp("1", {}), backingUp("2", state), backingUp("3", { ships: 0 })).checks.at(-1)!.status;
  const passed = status({});
  assert.equal(status({ ships: 0, ageSeconds: 400 }), passed);
  assert.equal(status({ ships: 0, ageSeconds: Infinity, upSeconds: 2 }), passed);
  assert.equal(status({ ships: 0, ageSeconds: 120, failures: 50 }), passed);
  assert.equal(status({ failures: 3, failingSeconds: 5 }), passed);
  assert.equal(status({ ageSeconds: 7200, upSeconds: 5, failures: 1 }), "incomplete");
  assert.equal(status({ failures: 9, failingSeconds: 90, more: "etcd_server_has_leader 0\n" }), "incomplete");
});

test("a failed first backup is reported immediately, even after a restart", () => {
  const started = (failures: number): MemberSurvey =>
    member(
      "1",
      `etcd_ts_backup_restorable_timestamp_seconds 0\netcd_ts_backup_failures_total ${failures}\n` +
        `process_start_time_seconds ${NOW_MS / 1000 - 5}\n`,
    );
  assert.deepEqual(codes(started(0)), []);
  assert.deepEqual(codes(started(1)), ["backup-stale"]);
});

test("for a mostly empty database file, doctor advises defragmentation without compaction", () => {
  assert.deepEqual(codes(member("1", "", { sizeBytes: 5e7, sizeInUseBytes: 1e6 })), []);
  assert.deepEqual(codes(member("1", "", { sizeBytes: 5e8, sizeInUseBytes: 1e6 })), ["fragmented"]);
  const [finding] = report(member("1", "", { sizeBytes: 1.9e9, sizeInUseBytes: 1e6 })).findings;
  assert.deepEqual([finding!.code, ...finding!.remedy.map(({ command }) => command![2])], ["quota-near", "defrag"]);
});

test("a short-lived peer certificate is reported only shortly before it expires", () => {
  const withLeft = (hours: number): MemberSurvey => {
    const notAfterMs = NOW_MS + hours * HOUR_MS;
    const times = { notBeforeMs: notAfterMs - 24 * HOUR_MS, notAfterMs };
    return {
      ...member("1"),
      peerPorts: [port("https://m1:2380", [{ role: "server", commonName: "", serial: "1", ...times }])],
    };
  };
  assert.deepEqual(codes(withLeft(9)), []);
  assert.deepEqual(codes(withLeft(2)), ["certificate-expiring"]);
  assert.deepEqual(codes(withLeft(25)), ["certificate-invalid"]);
});

test("a firewall between doctor and a member is not reported as a cluster failure", () => {
  const shielded = (id: string): MemberSurvey => ({ ...member(id), peerPorts: [closed(`http://m${id}:2380`)] });
  assert.deepEqual(codes(shielded("1"), shielded("2")), []);
  const endpoint = { ...member("1").endpoint!, state: undefined, port: closed("http://m1:2379") };
  const { findings, quorum } = report({ ...member("1"), state: undefined, endpoint });
  assert.deepEqual([findings.map(({ code }) => code), quorum!.tolerance], [["client-url-unreachable"], 1]);
});

test("hashes are compared only at the same compaction revision, and a member is blamed only if a majority agrees", () => {
  const hashed = (id: string, hash: number, compactRevision = 1): MemberSurvey => ({
    ...member(id),
    hash: { ok: true, value: { hash, compactRevision, revision: 9 } },
  });
  assert.deepEqual(codes(hashed("1", 7, 5), hashed("2", 8), hashed("3", 8)), []);
  assert.equal(report(hashed("1", 7), hashed("2", 8)).findings[0]!.summary, "the members' data differs");
});

test("with a CORRUPT alarm, doctor advises a replacement only if a majority agrees, and disarming only if all hashes match", () => {
  /** Takes one hash for each voter, or 0 for a voter that is down. */
  const advice = (memberId: string, ...hashes: number[]): string[] => {
    const members = hashes.map((hash, at): MemberSurvey => {
      const up = member(String(at + 1), "", { alarms: [{ memberId, type: "CORRUPT" }] });
      if (hash === 0) return { ...up, state: undefined, endpoint: undefined };
      return { ...up, hash: { ok: true, value: { hash, compactRevision: 1, revision: 9 } } };
    });
    const { findings } = diagnose({ atMs: NOW_MS, clusterId: "0", endpoints: [], hasMemberList: true, members });
    return findings
      .filter(({ code }) => code === "alarm-corrupt" || code === "hash-mismatch")
      .flatMap(({ remedy }) => remedy.flatMap(({ command }) => command?.[command[0] === "etcd" ? 1 : 2] ?? []));
  };
  assert.deepEqual(advice("1", 7), ["alarm"]);
  assert.deepEqual(advice("2", 7, 8), ["doctor", "snapshot", "snapshot"]);
  assert.deepEqual(advice("2", 7, 8, 0), ["doctor", "snapshot", "snapshot"]);
  assert.deepEqual(advice("2", 7, 8, 9), ["doctor", "snapshot", "snapshot", "snapshot"]);
  assert.deepEqual(advice("2", 7, 0, 0), ["doctor"]);
  assert.deepEqual(advice("2", 7, 8, 7), ["doctor", "snapshot", "--name=m2"]);
  assert.deepEqual(advice("2", 8, 7, 7), ["doctor", "snapshot", "--name=m1"]);
  assert.deepEqual(advice("2", 7, 0, 7), ["doctor", "--name=m2"]);
  assert.deepEqual(advice("0", 7, 0, 7), ["doctor"]);
  assert.deepEqual(advice("2", 7, 7, 0), ["alarm"]);
  assert.deepEqual(advice("replaced", 7, 7, 7), ["alarm"]);
});

test("a hash mismatch that the members detected is reported even if doctor requests no hashes", () => {
  assert.deepEqual(codes(member("1", "etcd_ts_maintenance_hash_mismatch 0")), []);
  assert.deepEqual(codes(member("1", "etcd_ts_maintenance_hash_mismatch 1")), ["compaction-hash-mismatch"]);
});

test("doctor reports a member that could not rejoin after losing its data", () => {
  const risky = (reason: string, value = 1): MemberSurvey =>
    member("1", `etcd_ts_maintenance_rejoin_risk{reason="${reason}"} ${value}`);
  assert.deepEqual(codes(risky("initial-cluster", 0)), []);
  assert.deepEqual(
    [...codes(risky("credentials")), ...codes(risky("client-urls"))],
    ["cannot-rejoin", "cannot-rejoin"],
  );
  assert.deepEqual(report(risky("initial-cluster")).findings[0]!.remedy[0]!.command, [
    "etcd",
    "--initial-cluster=m1=http://m1:2380,m2=http://m2:2380,m3=http://m3:2380",
  ]);
});

test("the replacement command includes a login if the cluster has users, unless the members' flags already have one", () => {
  const lastFlag = (metrics: string): string | undefined => {
    const errors = ["etcdserver: this member's disk is damaged: db: page 4"];
    const { findings } = report(member("1", metrics, { errors }), member("2", metrics), member("3", metrics));
    return findings[0]!.remedy[0]!.command!.at(-1);
  };
  const checked = ["credentials", "client-urls"]
    .map((reason) => `etcd_ts_maintenance_rejoin_risk{reason="${reason}"} 0\n`)
    .join("");
  assert.equal(lastFlag("etcd_ts_maintenance_join_needs_root 0"), "--join-replace");
  assert.equal(lastFlag("etcd_ts_maintenance_join_needs_root 1"), "--join-password-file=PASSWORD_FILE");
  assert.equal(lastFlag(`${checked}etcd_ts_maintenance_join_needs_root 1`), "--join-replace");
});

test("a damaged disk produces one finding, from the status or the metric, and its remedy uses another member's endpoint", () => {
  const errors = ["etcdserver: this member's disk is damaged: db: page 4"];
  const [finding, ...others] = report(member("1", "", { errors })).findings;
  assert.deepEqual([finding!.code, finding!.evidence, others], ["disk-damaged", ["db: page 4"], []]);
  assert.ok(finding!.remedy[0]!.command!.includes("--join=http://m2:2379"));
  assert.deepEqual(codes(member("1", 'etcd_ts_disk_damaged{part="wal"} 1')), ["disk-damaged"]);
  assert.deepEqual(codes(member("1", 'etcd_ts_disk_damaged{part="wal"} 0')), []);
});

test("the text report fits in 100 columns and has no control characters, whatever the names are", () => {
  const name = `it's $(x) \x1b[2J\n${"n".repeat(200)}`;
  const state = { alarms: [{ memberId: "1", type: "CORRUPT" }], errors: [name], version: name };
  const diagnosed = report({ ...member("1", "", state), name });
  assert.deepEqual(
    diagnosed.findings.map(({ code }) => code),
    ["alarm-corrupt", "member-error", "version-skew"],
  );
  for (const line of reportText(diagnosed).split("\n")) assert.match(line, /^\P{Cc}{0,100}$/u);
});

test("a shell parses a line-wrapped command into the original words", {
  skip: process.platform === "win32" && "no sh",
}, () => {
  const words = ["", "a b", `--name=${"it's $HOME; ".repeat(30)}`, "x".repeat(300), "last"];
  const printed = execFileSync("sh", ["-c", wrappedCommand(["printf", "%s|", ...words], "    ")], { encoding: "utf8" });
  assert.equal(printed, `${words.join("|")}|`);
});

test("a peer that stock etcd reports as active counts as up only if the leader receives traffic from it", async () => {
  const stock = (bytes: number, isLeader = 1): string =>
    `go_info 1\netcd_server_is_leader ${isLeader}\netcd_network_peer_received_bytes_total{From="3"} ${bytes}`;
  const hidden = (id: string): MemberSurvey => {
    const { endpoint, ...rest } = member(id);
    return { ...rest, state: undefined, endpoint: { ...endpoint!, state: undefined, port: closed(endpoint!.url) } };
  };
  const outcome = async (leader: MemberSurvey, later: string): Promise<unknown[]> => {
    const members = [leader, member("2", stock(0, 0)), hidden("3")];
    const [a, b, c] = await withLeaderContact(members, async () => ({ ok: true, value: parseMetrics(later) }), 0);
    const { quorum, checks } = report(a!, b, c);
    return [quorum?.available, checks.find(({ name }) => name === "quorum")?.status];
  };
  const leader = member("1", stock(10));
  assert.deepEqual(await outcome(leader, stock(20)), [3, "passed"]);
  assert.deepEqual(await outcome(leader, stock(10)), [2, "failed"]);
  assert.deepEqual(await outcome(leader, stock(10, 0)), [3, "incomplete"]);
  const metrics = { ok: true, value: parseMetrics("") } as const;
  assert.deepEqual(await outcome({ ...leader, endpoint: { ...leader.endpoint!, metrics } }, ""), [2, "failed"]);
  assert.deepEqual(await outcome(hidden("1"), ""), [3, "incomplete"]);
});

test("remedies name flags, and members that may have a configuration file get one note", () => {
  const risk = 'etcd_ts_maintenance_rejoin_risk{reason="credentials"} 1\n';
  const configured = (labels: string): string => `${risk}etcd_ts_maintenance_configured_by{${labels}} 1\n`;
  const reportOf = (...metrics: string[]): Report => {
    const members = metrics.map((text, at) => member(String(at + 1), text));
    const survey = { atMs: NOW_MS, clusterId: "0", endpoints: [members[0]!.endpoint!], hasMemberList: true, members };
    return diagnose(survey);
  };
  const [flags, file] = [configured('form="flags"'), configured('form="file",path="/e.yaml"')];
  const notes = (...metrics: string[]): number => reportText(reportOf(...metrics)).split("Note: Messages").length - 1;
  assert.deepEqual(reportOf(file).findings, reportOf(flags).findings);
  assert.deepEqual([notes(flags, flags, flags), notes(flags, file, file), notes(risk, risk, risk)], [0, 1, 1]);
});

test("the remedy for cannot-rejoin asks only for credentials that exist", () => {
  const commands = (method: string, user = ""): string[] => {
    const metrics = `etcd_ts_maintenance_rejoin_risk{reason="credentials"} 1
etcd_ts_maintenance_root_login{method="${method}",new_user="${user}"} 1`;
    return report(member("1", metrics)).findings[0]!.remedy.map(({ command }) => command!.slice(1).join(" "));
  };
  const certificate = "--join-cert=ROOT_CERT_FILE --join-key=ROOT_KEY_FILE";
  assert.deepEqual(commands("password"), ["--join-user=root --join-password-file=PASSWORD_FILE"]);
  assert.deepEqual(commands("other-user"), ["--join-user=USER --join-password-file=PASSWORD_FILE"]);
  assert.deepEqual(commands("certificate-alone"), [certificate]);
  assert.deepEqual(commands("certificate", "m"), [
    certificate,
    "--endpoints=http://m1:2379 user add m --no-password",
    "--endpoints=http://m1:2379 user grant-role m root",
  ]);
});

test("a join counts as stuck only after being blocked for 30 s, and an unreachable member that serves may be firewalled", () => {
  const silent = (changes: Partial<MemberSurvey>): MemberSurvey => {
    const own = member("1");
    const refusal = failure("refused", "connection refused");
    const endpoint = { ...own.endpoint!, state: undefined, statusFailure: refusal, port: closed(own.endpoint!.url) };
    return { ...own, isLearner: true, state: undefined, endpoint, release: "1.2.3", ...changes };
  };
  const joining = (blockedSeconds: number): MemberSurvey =>
    silent({
      activity: { kind: "joining", step: "it is a learner", stepSeconds: 99, obstacle: "no way", blockedSeconds },
    });
  assert.deepEqual(codes(joining(29)), ["member-joining", "no-fault-tolerance"]);
  assert.deepEqual(codes(joining(30)), ["member-stuck", "no-fault-tolerance"]);
  assert.match(reportText(report(joining(30))), /m1 +1 +stuck.*etcd-ts 1\.2\.3: m1.*held up for 30s: no way/s);
  assert.match(reportText(report(silent({}))), /client-url-unreachable.*firewall/s);

  const activity = {
    kind: "waiting",
    step: "it waits",
    stepSeconds: 9,
    obstacle: "a copy",
    nextStep: "vouch",
  } as const;
  const leaderless = ["2", "3"].map((id) => member(id, "", { hasLeader: false }));
  const { findings } = report(silent({ isLearner: false, activity }), ...leaderless);
  const remedy = findings.find(({ code }) => code === "no-quorum")!.remedy.map(({ text }) => text);
  assert.match(remedy.join("\n"), /advice of m1 below.*\nOnly if a majority is lost/);
});

test("doctor advises waiting for a damaged member that is repairing itself", () => {
  const damaged = member("1", 'etcd_ts_disk_damaged{part="database"} 1\n');
  const activity = { kind: "repairing", step: "it is replacing its damaged database", stepSeconds: 1 } as const;
  assert.match(reportText(report(damaged)), /--join-replace/);
  assert.doesNotMatch(reportText(report({ ...damaged, activity })), /--join-replace|Stop it/);
});

test("the report shows which members run etcd and which run etcd-ts, with the release", () => {
  const members = [member("1", "go_info 1\n"), member("2", 'etcd_ts_build_info{version="1.2.3"} 1\n')] as const;
  const text = reportText(report(...members, member("3", "etcd_ts_disk_damaged 0\n")));
  assert.match(text, /\nRunning etcd: m1\nRunning etcd-ts 1\.2\.3: m2\n(?!Running)/);
});

/** Three members that advertise only one URL, at which the first has responded with these metrics. */
function balanced(metrics: string | undefined): Report {
  const first = member("1", "", { leaderId: "1" });
  const url = "http://balancer:2379";
  const scraped =
    metrics === undefined ? failure("other", "none") : ({ ok: true, value: parseMetrics(metrics) } as const);
  const endpoint = { ...first.endpoint!, url, metrics: scraped };
  const others = ["2", "3"].map((id) => ({ ...member(id), state: undefined }));
  const members = [first, ...others].map((each) => ({ ...each, clientUrls: [url], endpoint }));
  return diagnose({ atMs: NOW_MS, clusterId: "0", endpoints: [endpoint], hasMemberList: true, members });
}

test("behind a URL that all members advertise, only the peers' metrics say who is down", () => {
  const outcome = ({ findings, quorum }: Report): unknown[] => [findings.map(({ code }) => code), quorum?.available];
  assert.deepEqual(outcome(balanced(CONNECTED)), [["shared-client-url"], 3]);
  assert.deepEqual(outcome(balanced(undefined)), [["shared-client-url"], undefined]);
  const oneDown = balanced('etcd_network_active_peers{Remote="2"} 1\n');
  assert.deepEqual(outcome(oneDown), [["no-fault-tolerance", "shared-client-url", "unreachable"], 2]);
  assert.equal(oneDown.findings.at(-1)!.memberId, "3");
});

test("a shared client URL is only a note if each member has responded", () => {
  const sharing = (id: string): MemberSurvey => ({ ...member(id), clientUrls: ["http://balancer:2379"] });
  const { findings, checks } = report(sharing("1"), sharing("2"), sharing("3"));
  assert.deepEqual(findings, []);
  assert.match(checks[0]!.notes![0]!, /several members advertise http:\/\/balancer:2379/);
});

test("a member that runs on its earlier data is not called unstarted", () => {
  const old = member("9", "", { clusterId: "8" });
  const endpoint = { ...old.endpoint!, list: { ok: true, value: [{ ...old, name: "m3" }] } } as const;
  const members = [member("1"), member("2"), { ...member("3"), clientUrls: [], state: undefined, endpoint: undefined }];
  const { findings } = diagnose({ atMs: NOW_MS, clusterId: "0", endpoints: [endpoint], hasMemberList: true, members });
  assert.deepEqual(
    findings.map(({ code }) => code),
    ["foreign-member", "no-fault-tolerance"],
  );
  assert.deepEqual(findings[0]!.remedy[0]!.command!.slice(2, 4), ["snapshot", "save"]);
  assert.match(findings[0]!.remedy[1]!.text, /stop m3, move its data directory aside/);
});
