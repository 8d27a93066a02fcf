/** doctor against members, ours and stock etcd, that look like one cluster but are not, and against sound ones. */
import assert from "node:assert/strict";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { diagnose, type Report } from "../../src/apps/doctor/report.ts";
import { type SurveyOptions, Surveyor } from "../../src/apps/doctor/surveyor.ts";
import { withClosing } from "../../src/base/io/closing.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { withoutChecksums } from "../support/page-checksums.ts";
import { until } from "../support/until.ts";
import { type Kind, ProcessCluster, type ProcessClusterOptions, type ProcessMember } from "./process-cluster.ts";
import { eventually, missing } from "./reference.ts";

const LIMIT_MS = 60_000;
const CODES = ["separate-clusters", "state-mismatch", "hash-mismatch", "initial-cluster-ignored"];
const skip = missing("etcd");

async function doctor(endpoints: readonly string[], options: SurveyOptions = {}): Promise<Report> {
  const surveyor = new Surveyor({ endpoints, dialTimeoutMs: 20_000, timeoutMs: 20_000 });
  const report = diagnose(await withClosing(surveyor, () => surveyor.survey(options)));
  return { ...report, findings: report.findings.filter(({ code }) => CODES.includes(code)) };
}

/** Waits for a finding, since an election on a starved machine makes a comparison inconclusive. */
function finding(code: string, endpoints: readonly string[], options: SurveyOptions = {}) {
  const find = async () => (await doctor(endpoints, options)).findings.find((each) => each.code === code);
  return eventually(code, find, LIMIT_MS);
}

async function start(t: TestContext, kinds: readonly Kind[], options: ProcessClusterOptions = {}) {
  const cluster = await ProcessCluster.start(kinds, options);
  const client = new EtcdClient({ endpoints: (await cluster.ready()).url, timeoutMs: LIMIT_MS });
  t.after(() => Promise.all([client.close(), cluster.close()]));
  return { cluster, client };
}

async function serving({ url }: ProcessMember): Promise<void> {
  await eventually(`${url} serves`, async () => (await fetch(`${url}/health`)).ok || undefined, LIMIT_MS);
}

for (const kind of ["ours", "real"] as const) {
  test(`doctor sees an ignored --initial-cluster, and copies of a data directory (${kind})`, { skip }, async (t) => {
    const { cluster } = await start(t, [kind]);
    const [first, second] = [cluster.members[0]!, await cluster.plan(kind)];
    const alone = await doctor([first.url, first.url.replace("127.0.0.1", "localhost")]);
    assert.deepEqual(alone.findings, []);
    assert.match(alone.checks.find(({ name }) => name === "membership")!.notes![0]!, /all lead to m0$/);

    await cluster.stop(first, "SIGTERM");
    cpSync(first.dataDir, second.dataDir, { recursive: true });
    cluster.spawn(first, "new");
    await serving(first);
    const { evidence } = await finding("initial-cluster-ignored", [first.url]);
    assert.deepEqual(evidence, ["m0 lists m1, which the cluster does not have"]);
    if (kind === "ours")
      await until(() => /--initial-cluster is not in force.*"absent":\["m1"\]/.test(cluster.log(first)));

    cluster.spawn(second, "new", [second]);
    await serving(second);
    for (const skipHashes of [false, true]) {
      const copies = await finding("separate-clusters", [first.url, second.url], { skipHashes });
      assert.match(copies.evidence.join("\n"), /^several processes respond as member.*name: m0 at .* but m1 at/s);
    }
  });

  test(`doctor accepts busy and restarting members, and sees one with another state (${kind})`, { skip }, async (t) => {
    const { cluster, client } = await start(t, [kind, "real", "real"]);
    const urls = cluster.endpoints;
    // The changed member is stock etcd, because etcd-ts would repair itself.
    const [restarted, , changed] = cluster.members as [ProcessMember, ProcessMember, ProcessMember];
    const change = async (): Promise<boolean> => {
      const lease = await client.lease(60);
      await client.compact((await client.put("key", "value", { lease: lease.id })).header.revision);
      await lease.revoke();
      return true;
    };
    let isBusy = true;
    const changes = (async () => {
      while (isBusy) {
        await eventually("a round of writes", change, LIMIT_MS);
      }
    })();
    try {
      assert.deepEqual((await doctor(urls)).findings, []);
      await cluster.stop(restarted, "SIGKILL");
      assert.deepEqual((await doctor(urls)).findings, []);
      cluster.spawn(restarted, "existing");
      await serving(restarted);
      assert.deepEqual((await doctor(urls)).findings, []);
    } finally {
      isBusy = false;
      await changes;
    }

    const hasRole = async (): Promise<boolean> => (await client.auth.roles()).length > 0;
    await eventually("the role", async () => (await hasRole()) || client.auth.addRole("original-role"), LIMIT_MS);
    await eventually(
      "the role is applied",
      async () =>
        (await doctor(urls)).checks.some(({ name, status }) => name === "hashes" && status === "passed") || undefined,
      LIMIT_MS,
    );
    await cluster.stop(changed, "SIGTERM");
    const path = join(changed.dataDir, "member/snap/db");
    const image = readFileSync(path, "latin1").replaceAll("original-role", "modified-role");
    writeFileSync(path, withoutChecksums(Buffer.from(image, "latin1")));
    cluster.spawn(changed, "existing");
    await serving(changed);
    const { summary, evidence } = await finding("state-mismatch", urls);
    assert.equal(summary, `at the same Raft index, the state of ${changed.name} differs from the majority's`);
    assert.match(evidence[0]!, /^roles: .*modified-role/);
  });
}

test("doctor sees a member that was forced into a cluster of its own, and accepts a shrunk one", {
  skip,
}, async (t) => {
  const flagsOf = (at: number): string[] => (at === 3 ? ["--force-new-cluster"] : []);
  const { cluster } = await start(t, ["real", "real", "ours"], { flagsOf });
  const [lost, ...rest] = cluster.members as [ProcessMember, ProcessMember, ProcessMember];
  await cluster.stop(lost, "SIGTERM");
  // At its old address, this member would tell the others that they were removed, and they would exit.
  const forced = await cluster.plan("real");
  cpSync(lost.dataDir, forced.dataDir, { recursive: true });
  cluster.spawn(forced, "new", [forced]);
  await serving(forced);
  await finding("separate-clusters", cluster.endpoints);
  assert.deepEqual((await doctor([forced.url])).findings, []);

  await cluster.stop(forced, "SIGKILL");
  await using client = new EtcdClient({ endpoints: rest[0].url, timeoutMs: LIMIT_MS });
  const isRemoved = async (): Promise<boolean> => (await client.cluster.members()).length === 2;
  await eventually("the removal", async () => (await isRemoved()) || (await client.cluster.remove(lost.id)), LIMIT_MS);
  assert.deepEqual((await doctor(cluster.endpoints)).findings, []);
});
