/** Members of the program find their own cluster, and every command that they or doctor print is pasted. */
import assert from "node:assert/strict";
import { existsSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { ProcessMember } from "../real/process-cluster.ts";
import { eventually } from "../real/reference.ts";
import { freePort } from "../support/free-port.ts";
import { AUTO, LIMIT_MS, OperatedCluster } from "../support/operated-cluster.ts";
import { SKIP_WITHOUT_PROGRAM } from "../support/server-program.ts";
import { until } from "../support/until.ts";

/** A member compares its list with the cluster every two seconds. */
const RISK_CHECK_MS = 3000;

const after = (text: string | undefined, lead: string): string => text!.slice(text!.lastIndexOf(lead) + lead.length);
const quoted = (text: string | undefined): string => text!.split("`")[1]!;

async function startThree(operator: OperatedCluster, flags: string[]) {
  const members = await operator.plan(3);
  for (const member of members) operator.start(member, flags);
  await operator.serving(...members);
  await operator.client(members[0]).put("key", "value");
  return members;
}

async function requireData(operator: OperatedCluster, member: ProcessMember): Promise<void> {
  await operator.serving(member);
  assert.equal((await operator.client(member).get("key"))?.value, "value");
}

async function move(member: ProcessMember): Promise<void> {
  Object.assign(member.address, { peerUrl: `http://127.0.0.1:${await freePort()}` });
}

describe("a member recognizes its own cluster", { concurrency: 2, skip: SKIP_WITHOUT_PROGRAM }, () => {
  test("a late volume rejoins; a removed member stays out until the printed command is run", async (t) => {
    const operator = new OperatedCluster(t);
    const { cluster } = operator;
    const [a, , c] = await startThree(operator, [AUTO]);
    await cluster.stop(c, "SIGTERM");
    renameSync(c.dataDir, `${c.dataDir}.volume`);
    operator.start(c, [AUTO]);
    await operator.logged(c, "published local member");
    await cluster.stop(c, "SIGTERM");
    rmSync(c.dataDir, { recursive: true });
    renameSync(`${c.dataDir}.volume`, c.dataDir);
    operator.start(c, [AUTO]);
    await requireData(operator, c);
    assert.ok(existsSync(join((await operator.logged(c, "set this member's data aside")).path!, "member/snap/db")));

    await cluster.ready(LIMIT_MS);
    const client = operator.client(a);
    await eventually("the removal", () => client.cluster.remove(c.id), LIMIT_MS);
    await until(() => c.unexpectedEnd === "0", "it exits", LIMIT_MS);
    operator.start(c, [AUTO]);
    await until(() => c.unexpectedEnd === "1", "it exits again", LIMIT_MS);
    assert.equal((await client.cluster.list({ linearizable: true })).members.length, 2);
    await operator.paste(quoted((await operator.logged(c, "stays out")).hint));
    operator.start(c, [AUTO]);
    await requireData(operator, c);
  });

  test("a cluster with another token is joined only with the printed flag", async (t) => {
    const operator = new OperatedCluster(t);
    const [a, b] = await operator.plan(3);
    operator.start(b, [AUTO, "--initial-cluster-token=staging"], [b]);
    await operator.serving(b);
    const client = operator.client(b);
    await client.put("key", "value");
    const flags = [AUTO, "--initial-cluster-token=production"];
    operator.start(a, flags);
    const { reason } = await operator.logged(a, "it has another --initial-cluster-token");
    assert.equal((await client.cluster.list({ linearizable: true })).members.length, 1);
    await operator.cluster.stop(a, "SIGTERM");
    operator.start(a, [...flags, ...(await operator.flagsOf(`etcd ${after(reason, "with: ")}`))]);
    await requireData(operator, a);
  });

  test("a founder that lists only itself gets a warning, and rejoins when wiped, even without auto", async (t) => {
    const operator = new OperatedCluster(t);
    const flags = ["--initial-cluster-token=production"];
    const [a, b, c] = await operator.plan(3);
    operator.start(a, flags, [a]);
    await operator.serving(a);
    await operator.client(a).put("key", "value");
    operator.start(b, [...flags, AUTO]);
    operator.start(c, [`--join=${a.url}`]);
    await operator.serving(b, c);
    await operator.logged(a, "could start a second cluster");
    const list = await operator.flagsOf(await operator.remedy(b, "initial-cluster-incomplete", a));

    await operator.cluster.stop(a, "SIGKILL");
    rmSync(a.dataDir, { recursive: true });
    operator.start(a, flags, [a]);
    await requireData(operator, a);

    await operator.cluster.stop(a, "SIGTERM");
    operator.start(a, [...flags, ...list], [a]);
    await operator.serving(a);
    await delay(RISK_CHECK_MS);
    assert.ok((await operator.doctor(b)).every(({ code }) => code !== "initial-cluster-incomplete"));
  });

  test("with users and auto, the commands for credentials, a replacement, a move and a conflict work", async (t) => {
    const operator = new OperatedCluster(t);
    const { cluster } = operator;
    const [a, b, c] = await startThree(operator, [AUTO]);
    await operator.enableUsers(a);
    await operator.logged(b, "could not rejoin");
    const login = await operator.flagsOf(await operator.remedy(a, "cannot-rejoin", b));

    await cluster.stop(c, "SIGKILL");
    rmSync(c.dataDir, { recursive: true });
    operator.start(c, [AUTO, ...(await operator.flagsOf(await operator.remedy(a, "unreachable", c)))]);
    await requireData(operator, c);

    await cluster.stop(b, "SIGTERM");
    await move(b);
    operator.start(b, [AUTO, ...login]);
    await operator.paste(after((await operator.logged(b, "member update")).hint, "run: "));
    const { members } = await operator.client(a).cluster.list({ linearizable: true });
    assert.deepEqual(members.find(({ name }) => name === b.name)!.peerURLs, [b.address.peerUrl]);
    await operator.serving(b);
    const isChecked = async (): Promise<boolean> =>
      (await (await fetch(`${b.url}/metrics`)).text()).includes(
        'etcd_ts_maintenance_rejoin_risk{reason="credentials"} 0',
      );
    await until(isChecked, "the credentials are accepted", LIMIT_MS);

    await cluster.stop(b, "SIGKILL");
    rmSync(b.dataDir, { recursive: true });
    await move(b);
    operator.start(b, [AUTO, ...login]);
    const removal = after((await operator.logged(b, "only in part")).error, "run: ");
    await eventually("the removal", () => operator.paste(removal), LIMIT_MS);
    await until(() => b.process === undefined, "it exits", LIMIT_MS);
    operator.start(b, [AUTO, ...login]);
    await requireData(operator, b);
  });

  test("after all members have moved, the log and doctor print a recovery that works", async (t) => {
    const operator = new OperatedCluster(t);
    const stopAll = () => Promise.all(members.map((member) => operator.cluster.stop(member, "SIGTERM")));
    const members = await startThree(operator, [AUTO]);
    const [a, b, c] = members;
    await operator.cluster.hashes(LIMIT_MS);
    await stopAll();
    for (const member of members) await move(member);
    for (const member of members) operator.start(member, [AUTO]);
    const command = quoted((await operator.logged(a, "etcdutl recover")).hint);
    const [finding] = await operator.doctor(a, "--dial-timeout=1s --command-timeout=1s");
    await stopAll();
    assert.ok(JSON.stringify(finding!.remedy).includes(command), "doctor has the same command");
    assert.match(await operator.paste(command), /repeat the command with: --yes/);
    assert.match(await operator.paste(`${command} --yes`), /--name=m1 --initial-advertise-peer-urls=PEER_URL/);
    operator.start(a, [AUTO, `--data-dir=${a.dataDir}.recovered`]);
    for (const member of [b, c]) operator.start(member, [AUTO, `--data-dir=${member.dataDir}.empty`]);
    for (const member of members) await requireData(operator, member);
  });
});
