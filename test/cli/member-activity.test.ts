/** What doctor says of members that start or repair themselves, with a client certificate that no peer port accepts. */
import assert from "node:assert/strict";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { EventLog } from "../../src/apps/console/live/event-log.ts";
import { readActivities } from "../../src/apps/doctor/activity-survey.ts";
import { reportText } from "../../src/apps/doctor/printer.ts";
import { diagnose, type Report } from "../../src/apps/doctor/report.ts";
import { fetchPage, probePort } from "../../src/apps/doctor/socket-probes.ts";
import { Surveyor } from "../../src/apps/doctor/surveyor.ts";
import { RELEASE } from "../../src/base/release.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { ProcessCluster, type ProcessMember } from "../real/process-cluster.ts";
import { untilArchived } from "../support/archived-revision.ts";
import { CertificateAuthority } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { findingsApartFromLoad } from "../support/load-findings.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { poller, until } from "../support/until.ts";

const LIMIT_MS = 120_000;
/** A survey costs a dozen TLS handshakes. */
const poll = poller({ limitMs: LIMIT_MS, intervalMs: 200 });
const DISTURBING = /firewall|third member|member remove|--join-replace|Start it|Bring back/;

describe("doctor, with TLS and a peer CA", { skip: SKIP_WITHOUT_PROGRAM }, () => {
  const clientCa = new CertificateAuthority("clients");
  const { cert, key } = clientCa.issue();
  const tls = { ca: clientCa.cert, cert, key };
  const probing = { tls, dialTimeoutMs: 5000 };
  const secure = (url: string): string => url.replace("http:", "https:");
  const metricsUrls: string[] = [];
  const events = new EventLog();
  let told: string[] = [];
  let cluster: ProcessCluster;
  let [a, b, c] = [] as unknown as [ProcessMember, ProcessMember, ProcessMember];
  let surveyor: Surveyor;
  let client: EtcdClient;

  function flagsOf(at: number): string[] {
    const { url, address } = cluster.members[at]!;
    const file = (name: string): string => join(cluster.folder, name);
    return [
      ...["listen", "advertise"].map((flag) => `--${flag}-client-urls=${secure(url)}`),
      ...["listen", "initial-advertise"].map((flag) => `--${flag}-peer-urls=${secure(address.peerUrl)}`),
      `--listen-metrics-urls=${metricsUrls[at]}`,
      `--initial-cluster=${cluster.members.map((each) => `${each.name}=${secure(each.address.peerUrl)}`).join()}`,
      "--initial-cluster-state=auto",
      `--backup-url=file://${file("archive")}`,
      "--initial-cluster-from-backup",
      ...["", "peer-"].flatMap((side) => [
        `--${side}client-cert-auth`,
        ...["cert", "key", "trusted-ca"].map((name) => `--${side}${name}-file=${file(side + name)}`),
      ]),
    ];
  }

  before(async () => {
    cluster = ProcessCluster.empty({ flagsOf });
    [a, b, c] = [await cluster.plan("ours"), await cluster.plan("ours"), await cluster.plan("ours")];
    for (let i = 0; i < 3; i++) metricsUrls.push(`http://127.0.0.1:${await freePort()}`);
    for (const [side, ca] of Object.entries({ "": clientCa, "peer-": new CertificateAuthority("peers") })) {
      const issued = ca.issue();
      const files = { cert: issued.cert, key: issued.key, "trusted-ca": ca.cert };
      for (const [name, text] of Object.entries(files)) writeFileSync(join(cluster.folder, side + name), text);
    }
    surveyor = new Surveyor({ endpoints: cluster.members.map(({ url }) => secure(url)), ...probing });
    client = new EtcdClient({ endpoints: secure(a.url), tls, timeoutMs: LIMIT_MS });
  });

  after(async () => {
    await Promise.all([surveyor.close(), client.close()]);
    await cluster.close();
  });

  /** Surveys until `holds` accepts a report. */
  async function surveyUntil(what: string, holds: (text: string, report: Report) => boolean): Promise<Report> {
    let report!: Report;
    let text = "";
    const matches = async (): Promise<boolean> => {
      const survey = await surveyor.survey({ skipHashes: true, skipPeerPorts: true });
      report = diagnose(survey);
      told = events.add(survey, report.leaderId).flatMap((event) => (event.type === "repair" ? event.text : []));
      text = reportText(report).replace(/\s+/g, " ");
      return holds(text, report);
    };
    await poll(what, matches, () => [text, ...told].join("\n"));
    return report;
  }

  /** Surveys until a report's text matches. `each` sees all of them. */
  const reportWith = (pattern: RegExp, each?: (text: string, report: Report) => void): Promise<Report> =>
    surveyUntil(String(pattern), (text, report) => {
      each?.(text, report);
      return pattern.test(text);
    });
  /** Some events come from a member's metrics, which the first survey that finds it serving may not have. */
  const untilTold = (event: string): Promise<Report> => surveyUntil(event, () => told.includes(event));

  /** A member closes its peer port between the steps of a start. On a slow machine, a survey may then find it down. */
  function harmless(text: string, { members, unlisted = [] }: Report): void {
    const isHeard = [...members, ...unlisted].some(({ name, release }) => name === "m2" && release !== undefined);
    if (isHeard) assert.doesNotMatch(text, DISTURBING);
  }

  const codesOf = (report: Report): string[] =>
    findingsApartFromLoad(report)
      .map(({ code }) => code)
      .sort();
  const activityOf = async ({ url }: ProcessMember) =>
    (await readActivities(secure(url), (at, path) => fetchPage(at, path, probing)))[0]?.activity;

  async function wipe(member: ProcessMember, path = ""): Promise<void> {
    await cluster.stop(member, "SIGKILL");
    rmSync(join(member.dataDir, path), { recursive: true });
  }

  test("reports which members a member waits for, while its client port serves nothing else", async () => {
    cluster.spawn(a, "new");
    const report = await reportWith(/m0 is waiting for other members.*m1 does not respond.*m2 does not respond/);
    assert.deepEqual(codesOf(report), ["member-waiting", "unreachable", "unreachable"]);
    assert.equal(report.status, "critical");
    assert.doesNotMatch(reportText(report), /Stop them/);
    const refusals = [await surveyor.status(secure(a.url)), await surveyor.page(secure(a.url), "/health")];
    assert.deepEqual(
      refusals.map((probe) => !probe.ok && probe.kind),
      ["refused", "refused"],
    );
    const anonymous = { ...probing, tls: { ca: clientCa.cert } };
    assert.deepEqual(await readActivities(secure(a.url), (at, path) => fetchPage(at, path, anonymous)), []);
    assert.deepEqual(await readActivities(metricsUrls[0]!, (at, path) => fetchPage(at, path, probing)), []);
    for (const member of [b, c]) cluster.spawn(member, "new");
    await reportWith(new RegExp(`3 of 3 voters.* Running etcd-ts ${RELEASE}: m0, m1, m2 Passed`));
  });

  test("follows a wiped member that waits between its removal and its addition, and reports its death", async () => {
    // This learner takes the only learner slot.
    const addOther = () => client.cluster.add(["https://127.0.0.1:1"], { isLearner: true });
    await until(() => addOther().then(Boolean, () => false), "a learner is added", LIMIT_MS);
    await wipe(c);
    cluster.spawn(c, "new");
    const report = await reportWith(/m2 - joining.*Let m2 become a voter/);
    assert.deepEqual(codesOf(report), ["member-joining", "member-unstarted", "no-fault-tolerance"]);
    assert.equal((await probePort(secure(c.url), probing)).isOpen, false);
    await client.cluster.remove((await client.cluster.members()).find(({ isLearner }) => isLearner)!.id);
    await reportWith(/it is a learner/, harmless);
    await cluster.stop(c, "SIGKILL");
    await reportWith(/m2 is unreachable, also for its peers/);
  });

  test("advises nothing that would disturb a rejoin, which is ready only when it serves", async () => {
    await wipe(c);
    cluster.spawn(c, "new");
    await reportWith(/m2 is (starting|joining)/);
    const isReady = () =>
      fetch(`${metricsUrls[2]}/readyz`).then(
        ({ ok }) => ok,
        () => false,
      );
    const ready = until(isReady, "m2 is ready", LIMIT_MS).then(() => surveyor.status(secure(c.url)));
    await reportWith(/3 of 3 voters.*m2 \w+ follower/, harmless);
    assert.equal((await ready).ok, true);
    await untilTold("m2 rejoined the cluster under a new ID");
    assert.deepEqual(told, ["m2 rejoined the cluster under a new ID", "m2 began to join the cluster"]);
  });

  test("shows a repair that waits for a quorum", async () => {
    await cluster.stop(b, "SIGKILL");
    await wipe(c, "member/wal");
    cluster.spawn(c, "new");
    await reportWith(/m2 is repairing itself/);
    assert.equal(told[0], "m2 began to repair itself");
    cluster.spawn(b, "new");
    await reportWith(/m2 \w+ joining/);
  });

  test("says that two wiped members of three cannot rejoin", async () => {
    await reportWith(/3 of 3 voters/);
    for (const member of [b, c]) await cluster.stop(member, "SIGKILL");
    for (const member of [b, c]) renameSync(member.dataDir, `${member.dataDir}.kept`);
    for (const member of [b, c]) cluster.spawn(member, "new");
    const report = await reportWith(/m1 has no data - m2 has no data.*etcdutl recover .*--backup-url/);
    assert.doesNotMatch(reportText(report), /needs no help|loses no data/);
    for (const member of [b, c]) {
      await wipe(member);
      renameSync(`${member.dataDir}.kept`, member.dataDir);
      cluster.spawn(member, "new");
    }
    await reportWith(/3 of 3 voters/);
  });

  test("shows a restore, while no member serves", async () => {
    const { header } = await client.put("key", "value");
    await untilArchived(`file://${join(cluster.folder, "archive")}`, header.revision);
    for (const member of [a, b, c]) await cluster.stop(member, "SIGKILL");
    for (const member of [a, b, c]) await wipe(member);
    for (const member of [a, b]) cluster.spawn(member, "new");
    await reportWith(/m0 - waiting.*m1 - waiting/);
    cluster.spawn(c, "new");
    await until(async () => (await activityOf(a))?.kind === "restoring", "m0 restores", LIMIT_MS);
    await reportWith(/3 of 3 voters.*(m\d \w+ (leader|follower) .*){3}/);
    await untilTold("m0 restored its data from a backup or snapshot");
  });
});
