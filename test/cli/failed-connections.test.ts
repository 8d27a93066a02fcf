/** The common ways in which a connection fails, with etcdctl's last line and doctor's advice for each. */
import assert from "node:assert/strict";
import { renameSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { reportText } from "../../src/apps/doctor/printer.ts";
import { diagnose, type Report } from "../../src/apps/doctor/report.ts";
import { failure } from "../../src/apps/doctor/survey.ts";
import { Surveyor } from "../../src/apps/doctor/surveyor.ts";
import { eventually } from "../real/reference.ts";
import { CertificateAuthority, type TestCertificate } from "../support/certificate-authority.ts";
import { freePort } from "../support/free-port.ts";
import { LIMIT_MS, OperatedCluster } from "../support/operated-cluster.ts";
import { pasted } from "../support/pasted.ts";

const AUTHORITY = new CertificateAuthority("ca");
const EXPIRED = { notBeforeMs: Date.UTC(2020, 0), notAfterMs: Date.UTC(2021, 0) };

/** Returns the path without its extension. */
function save({ cluster }: OperatedCluster, name: string, { cert, key }: TestCertificate): string {
  const path = join(cluster.folder, name);
  writeFileSync(`${path}.crt`, cert);
  writeFileSync(`${path}.key`, key);
  return path;
}

/** Repeats the command with growing timeouts, so that a slow machine gets the same output. */
async function expectOutput(command: string, expected: RegExp): Promise<string> {
  for (let ms = 200; ; ms *= 2) {
    const { stdout, stderr } = await pasted(`${command} --dial-timeout=${ms}ms --command-timeout=${ms}ms`);
    const output = stdout || stderr.trimEnd().split("\n").at(-1)!;
    if (expected.test(output)) return output;
    assert.ok(ms < 10_000, `${command}: ${output}`);
  }
}

test("etcdctl and doctor name the cause of a failure and a next step", async (t) => {
  const operated = new OperatedCluster(t);
  const [member, absent] = await operated.plan(2);
  const [ca, server] = [
    save(operated, "ca", AUTHORITY),
    save(operated, "server", AUTHORITY.issue({ hosts: ["127.0.0.1"] })),
  ];
  const old = save(operated, "old", AUTHORITY.issue(EXPIRED));
  const port = await freePort();
  const secure = `https://127.0.0.1:${port}`;
  const tls = [`--cert-file=${server}.crt`, `--key-file=${server}.key`, `--trusted-ca-file=${ca}.crt`];
  operated.start(member, [`--listen-client-urls=${member.url},${secure}`, ...tls], [member]);
  await operated.serving(member);
  const cases: [name: string, flags: string, advice: RegExp][] = [
    ["nothing listens", absent.url, /Start (etcd|it)/],
    ["TLS to a plain port", `https://${member.address.client} --cacert=${ca}.crt`, /Try http:/],
    ["plain text to a TLS port", `http://127.0.0.1:${port}`, /use https:/],
    ["unknown CA", secure, /its CA with --cacert/],
    ["other host name", `https://localhost:${port} --cacert=${ca}.crt`, /Use a name from the certificate/],
    ["no client certificate", `${secure} --cacert=${ca}.crt`, /client certificate.*--cert/],
    [
      "expired client certificate",
      `${secure} --cacert=${ca}.crt --cert=${old}.crt --key=${old}.key`,
      /valid client certificate/,
    ],
  ];
  for (const [name, flags, advice] of cases)
    await t.test(name, async () => {
      await Promise.all(
        ["get key", "doctor -w json"].map((words) => expectOutput(`etcdctl --endpoints=${flags} ${words}`, advice)),
      );
    });

  await t.test("a v2 client", async () => {
    const response = await fetch(`${member.url}/v2/machines`);
    assert.match(`${response.status} ${await response.text()}`, /^404 .*v2 API was removed.*etcd3/);
    await operated.logged(member, "removed v2 API");
  });

  await t.test("an environment variable that is set together with its flag", async () => {
    await expectOutput(`ETCDCTL_ENDPOINTS=${member.url} etcdctl --endpoints=${member.url} put key value`, /^OK/);
    await expectOutput(
      `ETCDCTL_ENDPOINTS=${absent.url} etcdctl --endpoints=${member.url} put key value`,
      /conflicting/,
    );
  });

  await t.test("a moved data directory", async () => {
    renameSync(member.dataDir, `${member.dataDir}.moved`);
    await operated.logged(member, "removed, moved or replaced");
    await expectOutput(`etcdctl --endpoints=${member.url} doctor`, /move them back/);
  });
});

test("doctor finds expired certificates of a member that has never had a quorum", async (t) => {
  const operated = new OperatedCluster(t);
  const [member] = await operated.plan(2);
  const [ca, old] = [save(operated, "ca", AUTHORITY), save(operated, "old", AUTHORITY.issue(EXPIRED))];
  const [url, peerUrl] = [`https://${member.address.client}`, member.address.peerUrl.replace("http", "https")];
  const tls = ["--", "--peer-"].flatMap((lead) => [`${lead}cert-file=${old}.crt`, `${lead}key-file=${old}.key`]);
  operated.start(member, [`--listen-client-urls=${url}`, `--listen-peer-urls=${peerUrl}`, ...tls]);
  await operated.logged(member, "now serving peer");
  const doctor = `etcdctl --endpoints=${url} --cacert=${ca}.crt doctor`;
  await expectOutput(`${doctor} --cert=${old}.crt --key=${old}.key`, /^CRITICAL: the client certificate expired/);
  const { findings } = JSON.parse(await expectOutput(`${doctor} -w json`, /expired peer certificate/)) as Report;
  const step = String(findings[0]!.remedy[1]!.command).replace("PEER_URL", peerUrl);
  await expectOutput(step, /^CRITICAL: the server certificate expired/);
});

test("through a port-forward to a follower, doctor distinguishes unreachable members from stopped ones", async (t) => {
  const operated = new OperatedCluster(t);
  const members = await operated.plan(3);
  for (const member of members)
    operated.start(member, [`--advertise-client-urls=http://127.0.0.1:${await freePort()}`]);
  const { follower, leader, surveyor, survey } = await eventually(
    "a healthy report",
    async () => {
      const leader = await operated.cluster.ready(LIMIT_MS);
      const follower = members.find((member) => member !== leader)!;
      const surveyor = new Surveyor({ endpoints: [follower.url] });
      t.after(() => surveyor.close());
      const survey = await surveyor.survey();
      const { findings, leaderId, quorum } = diagnose(survey);
      assert.deepEqual([findings, leaderId, quorum?.available], [[], leader.id.toString(16), 3]);
      return { follower, leader, surveyor, survey };
    },
    LIMIT_MS,
  );
  assert.match(reportText(diagnose(survey)), /leader\*.*is up, but not reachable from here/s);

  const third = members.find((member) => member !== leader && member !== follower)!;
  const metrics = failure("other", "no metrics");
  const blind = diagnose({
    ...survey,
    members: survey.members.map((each) => ({ ...each, endpoint: { ...each.endpoint!, metrics } })),
  });
  assert.deepEqual([blind.findings, blind.quorum], [[], undefined]);
  assert.deepEqual(
    [leader, third].map(({ at }) => blind.members[at]!.isAvailable),
    [true, undefined],
  );

  await operated.cluster.stop(third, "SIGKILL");
  const { findings } = await eventually(
    "a report of the stopped member",
    async () => {
      const report = diagnose(await surveyor.survey());
      assert.deepEqual(
        report.findings.map(({ code }) => code),
        ["no-fault-tolerance", "unreachable"],
      );
      return report;
    },
    LIMIT_MS,
  );
  assert.match(findings[1]!.summary, new RegExp(`${third.name} .* down`));
  assert.ok(findings[1]!.remedy.at(-1)!.command!.includes(`--join=${survey.members[follower.at]!.clientUrls[0]}`));
});
