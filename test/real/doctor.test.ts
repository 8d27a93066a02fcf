/** `etcdctl doctor` against staged faults in clusters of processes, ours and stock etcd. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import type { Report } from "../../src/apps/doctor/report.ts";
import {
  AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  MaintenanceService,
} from "../../src/base/proto/generated/rpc.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { until } from "../support/until.ts";
import { NamespaceNetwork, namespacesMissing } from "./member-network.ts";
import { type Kind, ProcessCluster, type ProcessClusterOptions, type ProcessMember } from "./process-cluster.ts";
import { eventually, missing, type RunResult, reference, repository, temporaryFolder } from "./reference.ts";

const ETCDCTL = join(repository, "dist/cli/etcdctl.js");
const DAY_MS = 86_400_000;
const LIMIT_MS = 60_000;
const EXIT_CODES = { healthy: 0, warning: 4, critical: 5 };
const PATIENT = ["--dial-timeout=20s", "--command-timeout=20s"];
const skip = missing("etcd");

function execute(program: string, args: readonly string[], env: NodeJS.ProcessEnv = {}): Promise<RunResult> {
  return new Promise((resolve) => {
    execFile(program, args, { env: { ...process.env, ...env } }, (error, stdout, stderr) =>
      resolve({ code: error === null ? 0 : Number(error.code), stdout, stderr }),
    );
  });
}

async function doctor(endpoints: string, ...flags: string[]): Promise<Report> {
  const ran = await execute(process.execPath, [ETCDCTL, "doctor", `--endpoints=${endpoints}`, ...flags, "-w", "json"]);
  assert.equal(ran.stderr, "");
  const report = JSON.parse(ran.stdout) as Report;
  assert.equal(ran.code, EXIT_CODES[report.status]);
  // Drops the findings that persist for as long as the test's machine is busy.
  return { ...report, findings: report.findings.filter(({ code }) => code !== "short-of-cpu") };
}

/** Waits until doctor reports exactly these codes: a fault takes a moment to show. */
function expectFindings(codes: readonly string[], endpoints: string, ...flags: string[]): Promise<Report> {
  const attempt = async (): Promise<Report> => {
    const report = await doctor(endpoints, ...flags);
    assert.deepEqual(new Set(report.findings.map(({ code }) => code)), new Set(codes), JSON.stringify(report.findings));
    return report;
  };
  return eventually(`findings [${codes.join()}]`, attempt, LIMIT_MS);
}

/** Runs the commands of a finding in a shell, as an operator would. */
async function paste(report: Report, code: string, edit = (command: string) => command): Promise<void> {
  for (const { command } of report.findings.find((finding) => finding.code === code)!.remedy) {
    if (command === undefined) continue;
    const script = `etcdctl() { "$NODE" "$PROGRAM" "$@"; }; ${edit(String(command))}`;
    const ran = await execute("sh", ["-c", script], { NODE: process.execPath, PROGRAM: ETCDCTL });
    assert.equal(ran.code, 0, ran.stderr);
  }
}

async function start(t: TestContext, kinds: readonly Kind[], options: ProcessClusterOptions = {}) {
  const cluster = await ProcessCluster.start(kinds, options);
  const leader = await cluster.ready();
  const client = new EtcdClient({ endpoints: leader.url, timeoutMs: LIMIT_MS });
  t.after(() => Promise.all([client.close(), cluster.close()]));
  const followers = cluster.members.filter((member) => member !== leader) as [ProcessMember, ProcessMember];
  return { cluster, client, leader, followers, url: leader.url };
}

async function putMany(client: EtcdClient, count: number): Promise<void> {
  for (let done = 0; done < count; done += 100)
    await Promise.all(Array.from({ length: 100 }, (_, at) => client.put(`key-${at}`, "value")));
}

for (const kind of ["ours", "real"] as const) {
  test(`doctor names the faults of three members (${kind})`, { skip }, async (t) => {
    const { cluster, client, leader, followers, url } = await start(t, [kind, kind, kind]);
    const [first, second] = followers;
    await client.put("marker", "original-value");
    // The leader proposes the cluster version by itself, some time after the start.
    await until(async () => (await (await fetch(`${url}/version`)).text()).includes('"etcdcluster":"3.7'));

    await t.test("a healthy cluster has no findings, also under writes, and doctor writes nothing", async () => {
      await Promise.all([expectFindings([], url), putMany(client, 500)]);
      // Only an election or a sick member, which a starved machine can cause, is a reason to try again.
      const { report, appended } = await eventually("a run without an election", async () => {
        const before = await client.maintenance.status();
        const found = await doctor(url, ...PATIENT);
        await client.get("marker");
        const after = await client.maintenance.status();
        const isStable = after.raftTerm === before.raftTerm && found.members.every(({ role }) => role !== "leaderless");
        const isWell = found.findings.every(({ code }) => code !== "member-sick");
        return isStable && isWell ? { report: found, appended: after.raftIndex - before.raftIndex } : undefined;
      });
      assert.deepEqual([report.findings, appended], [[], 0]);
      assert.deepEqual(report.quorum, { voters: 3, needed: 2, available: 3, tolerance: 1 });
      for (const name of ["hashes", "disk-latency", "peer-urls", "space"])
        assert.equal(report.checks.find((check) => check.name === name)!.status, "passed", name);
    });

    await t.test("an endpoint of another cluster", async (sub) => {
      const other = await start(sub, [kind]);
      await expectFindings([], other.url);
      const report = await expectFindings(["foreign-member"], `${other.url},${url}`);
      assert.ok(report.findings[0]!.summary.startsWith(other.url));
    });

    await t.test("an unstarted member, which the printed command removes", async () => {
      const peerUrl = `http://127.0.0.1:${await freePort()}`;
      await eventually("member add", () => client.cluster.add([peerUrl], { isLearner: true }), LIMIT_MS);
      await paste(await expectFindings(["member-unstarted"], url), "member-unstarted");
    });

    await t.test("a stale peer URL, which the printed command corrects", async () => {
      await client.cluster.update(first.id, [`http://127.0.0.1:${await freePort()}`]);
      const report = await expectFindings(["stale-peer-url"], url);
      await paste(report, "stale-peer-url", (command) => command.replace("PEER_URL", first.address.peerUrl));
    });

    await t.test("a CORRUPT alarm", async () => {
      const request = AlarmRequest.create({
        action: AlarmAction.ACTIVATE,
        memberID: first.id,
        alarm: AlarmType.CORRUPT,
      });
      await leader.admin.unary(MaintenanceService.alarm.path, AlarmRequest, AlarmResponse, request);
      const report = await expectFindings(["alarm-corrupt"], url);
      assert.deepEqual(report.findings[0]!.evidence, [`raised for ${first.name}`]);
      await client.maintenance.disarm();
    });

    await t.test("a frozen member", async (sub) => {
      cluster.freeze(first);
      sub.after(() => cluster.thaw(first));
      await expectFindings(["unresponsive", "no-fault-tolerance"], url);
    });

    await t.test("a stopped member", async () => {
      await cluster.stop(first, "SIGTERM");
      const report = await expectFindings(["unreachable", "no-fault-tolerance"], `${first.address.client},${url}`);
      assert.deepEqual(
        report.findings.map(({ memberId }) => memberId),
        [undefined, first.id.toString(16)],
      );
    });

    await t.test("a changed value in one database", async () => {
      const path = join(first.dataDir, "member/snap/db");
      const changed = readFileSync(path, "latin1").replaceAll("original-value", "modified-value");
      writeFileSync(path, withoutChecksums(Buffer.from(changed, "latin1")));
      cluster.spawn(first, "existing");
      await cluster.ready();
      const report = await expectFindings(["hash-mismatch"], url);
      assert.match(report.findings[0]!.summary, new RegExp(`data of ${first.name} differs`));
      await expectFindings([], url, "--skip-hashes=true");
    });

    await t.test("no quorum, and then no member", async () => {
      await Promise.all([first, second].map((member) => cluster.stop(member, "SIGKILL")));
      const report = await expectFindings(["no-quorum", "unreachable"], url, "--command-timeout=2s");
      assert.equal(report.findings[0]!.evidence[0], "1 of 3 voters responded, and a quorum needs 2");
      await cluster.stop(leader, "SIGKILL");
      const { checks, status } = await expectFindings(["unreachable"], url);
      assert.equal(status, "critical");
      assert.ok(checks.every((check) => check.status !== "passed"));
    });
  });

  test(`doctor's commands make a full database writable again (${kind})`, { skip }, async (t) => {
    const flags = ["--quota-backend-bytes=2000000", ...(kind === "ours" ? ["--auto-maintenance=false"] : [])];
    const { client, url } = await start(t, [kind], { flags });
    const fill = async (): Promise<never> => {
      for (;;) await client.put("key", "x".repeat(50_000));
    };
    await assert.rejects(fill(), { kind: "NoSpace" });
    await paste(await expectFindings(["alarm-nospace", "quota-near"], url), "alarm-nospace");
    await client.put("key", "value");
    await expectFindings([], url);
  });

  test(`doctor names a refused login, and a lost quorum that prevents any login (${kind})`, { skip }, async (t) => {
    const { cluster, client, followers, url } = await start(t, [kind, kind], { flags: ["--bcrypt-cost=4"] });
    await client.auth.addUser("root", "secret-word");
    await client.auth.grantRole("root", "root");
    await client.auth.enable();
    await expectFindings(["access-denied"], url);
    const report = await expectFindings(["no-fault-tolerance"], url, "--user=root:secret-word");
    assert.match(String(report.findings[0]!.remedy[0]!.command), / --user=root endpoint/);
    await cluster.stop(followers[0], "SIGKILL");
    await expectFindings(["no-quorum"], url, "--user=root:secret-word", "--command-timeout=1s");
  });

  test(`doctor names TLS faults (${kind})`, { skip }, async (t) => {
    const folder = temporaryFolder("doctor");
    const save = (name: string, { cert, key }: TestCertificate): string => {
      writeFileSync(join(folder.path, `${name}.crt`), cert);
      writeFileSync(join(folder.path, `${name}.key`), key);
      return join(folder.path, name);
    };
    const authority = new CertificateAuthority("ca");
    const expiring = (days: number): TestCertificate =>
      authority.issue({ notBeforeMs: Date.now() - 365 * DAY_MS, notAfterMs: Date.now() + days * DAY_MS });
    const [ca, server, user] = [save("ca", authority), save("server", expiring(365)), save("user", expiring(365))];
    const url = `https://127.0.0.1:${await freePort()}`;
    const flags: string[] = [];
    const { cluster, leader } = await start(t, [kind], { flags });
    t.after(folder.remove);
    flags.push(`--listen-client-urls=${url},${leader.url}`, `--advertise-client-urls=${url}`, "--client-cert-auth");
    flags.push(`--cert-file=${server}.crt`, `--key-file=${server}.key`, `--trusted-ca-file=${ca}.crt`);
    await cluster.restart(leader, "SIGTERM");
    const tls = [`--cacert=${ca}.crt`, `--cert=${user}.crt`, `--key=${user}.key`];

    const { checks } = await expectFindings([], url, ...tls, ...PATIENT);
    const statusOf = (name: string): string => checks.find((check) => check.name === name)!.status;
    assert.equal(statusOf("disk-latency"), "passed");
    assert.equal(statusOf("certificates"), kind === "real" ? "incomplete" : "passed");
    await expectFindings(["handshake-failed"], url, tls[0]!);
    await expectFindings(["handshake-failed"], url.replace("https", "http"));
    save("user", expiring(3));
    const { findings } = await expectFindings(["certificate-expiring"], url, ...tls);
    assert.equal(findings[0]!.summary, "the client certificate expires in 3 days");
    save("user", expiring(365));
    save("server", expiring(-3));
    await expectFindings(["handshake-failed", "certificate-invalid"], url, ...tls);
  });
}

test("doctor names a missing and an old backup of stock etcd", { skip }, async (t) => {
  const { cluster, url } = await start(t, ["real"]);
  const archive = `file://${cluster.folder}/archive`;
  await expectFindings(["backup-stale"], url, `--backup-url=${archive}`);
  const saved = await execute(process.execPath, [ETCDCTL, `--endpoints=${url}`, "backup", "run", archive]);
  assert.equal(saved.code, 0, saved.stderr);
  assert.equal((await expectFindings([], url, `--backup-url=${archive}`)).checks.at(-1)!.status, "passed");
  await expectFindings(["backup-stale"], url, `--backup-url=${archive}`, "--backup-max-age=1ms");
});

test("doctor names mixed minor versions", { skip: missing("etcd", "etcd-3.6") }, async (t) => {
  const { url } = await start(t, ["ours", "ours", "real"], { ours: [reference("etcd-3.6")!] });
  await expectFindings(["version-skew"], url);
});

test("doctor names a partitioned member and its lag", { skip: skip || namespacesMissing() }, async (t) => {
  const network = new NamespaceNetwork();
  const { client, leader, followers, url } = await start(t, ["ours", "ours", "real"], { network });
  const [isolated, other] = followers;
  for (const peer of [leader, other]) {
    network.cut(isolated.at, peer.at);
    network.cut(peer.at, isolated.at);
  }
  await putMany(client, 1200);
  await expectFindings(["member-isolated", "member-lagging", "peers-disconnected", "no-fault-tolerance"], url);
});
