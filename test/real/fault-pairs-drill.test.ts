/**
 * A seeded sample of the plans of `test/support/fault-plans.ts`, with real processes under a supervisor. PAIRS sets
 * their number, and SEED chooses them. Plans with EIO are left to the simulator.
 */
import assert from "node:assert/strict";
import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { setTimeout as wait } from "node:timers/promises";
import { NodeFileSystem } from "../../src/base/io/node/file-system.ts";
import { EtcdClient } from "../../src/client/etcd-client.ts";
import { claimDirectory } from "../../src/recovery/markers/member-record.ts";
import { SeededRandom } from "../sim/random.ts";
import { etcdutl } from "../support/etcdutl.ts";
import {
  allPlans,
  expectationOf,
  type Image,
  type Images,
  type Plan,
  planName,
  prepare,
  VALUE_TEXT,
} from "../support/fault-plans.ts";
import { ProcessCluster, type ProcessMember } from "./process-cluster.ts";

const [EARLY_KEYS, ALL_KEYS] = [20, 35];
const LATE_MS = 5000;
const HEAL_MS = 180_000;
const ROOT = { username: "root", password: "secret" };
const LOGIN = { auth: ROOT };

const expectedValue = (key: string): string => `${VALUE_TEXT}${key} `.repeat(25);

function imageOf(directory: string): Image {
  const paths = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const files = paths.filter((path) => !path.endsWith(".tmp") && statSync(join(directory, path)).isFile());
  // A WAL segment has 64 MB, and its first megabyte is more than enough.
  const read = (path: string): Uint8Array => Buffer.from(readFileSync(join(directory, path)).subarray(0, 1 << 20));
  return new Map(files.map((path) => [path, read(path)]));
}

async function makeImages(cluster: ProcessCluster): Promise<Images[]> {
  const { members, folder } = cluster;
  for (const member of members) cluster.spawn(member, "new");
  await cluster.ready(60_000);
  const put = async (from: number, to: number, login = {}): Promise<void> => {
    await using client = new EtcdClient({ endpoints: cluster.endpoints, timeoutMs: 30_000, ...login });
    for (let i = from; i < to; i++) await client.put(`key${i}`, expectedValue(`key${i}`));
  };
  await put(0, EARLY_KEYS);
  await using client = new EtcdClient({ endpoints: members[0]!.url, timeoutMs: 30_000 });
  const chunks: Uint8Array[] = [];
  for await (const chunk of client.maintenance.snapshot()) chunks.push(chunk);
  writeFileSync(`${folder}/snapshot.db`, Buffer.concat(chunks));
  await client.auth.addUser(ROOT.username, ROOT.password);
  await client.auth.grantRole(ROOT.username, "root");
  await client.auth.enable();
  await wait(2000);
  const old = members.map(({ dataDir }) => imageOf(dataDir));
  // A graceful stop hands the leadership over.
  if (members.length === 3) await cluster.stop(members[2]!, "SIGTERM");
  await put(EARLY_KEYS, ALL_KEYS, LOGIN);
  await wait(3000);
  await Promise.all(members.map((member) => cluster.stop(member, "SIGKILL")));
  const list = members.map(({ name, address }) => `${name}=${address.peerUrl}`).join();
  const images: Images[] = [];
  for (const { name, address, dataDir, at } of members) {
    const target = [
      `--data-dir=${dataDir}.restored`,
      `--name=${name}`,
      `--initial-advertise-peer-urls=${address.peerUrl}`,
    ];
    const { code, stderr } = await etcdutl(
      "snapshot",
      "restore",
      `${folder}/snapshot.db`,
      ...target,
      `--initial-cluster=${list}`,
    );
    assert.equal(code, 0, stderr);
    images.push({ current: imageOf(dataDir), old: old[at]!, restored: imageOf(`${dataDir}.restored`) });
  }
  return images;
}

/** Whether the member serves. Throws if it serves anything but all keys. */
async function serves({ url, name }: ProcessMember): Promise<boolean> {
  await using client = new EtcdClient({ endpoints: url, timeoutMs: 1000, ...LOGIN });
  const found = await client.range({ prefix: "key" }).catch(() => undefined);
  if (found === undefined) return false;
  const right = found.kvs.filter(({ key, value }) => value === expectedValue(key));
  assert.equal(right.length, ALL_KEYS, `the keys of ${name}`);
  return true;
}

async function runPlan(plan: Plan): Promise<void> {
  const forced = new Set<number>();
  const flags = ["--bcrypt-cost=4", ...(plan.isAuto ? ["--initial-cluster-state=auto"] : [])];
  const flagsOf = (at: number): string[] => [
    ...(forced.has(at) ? ["--force-new-cluster"] : []),
    ...(plan.isAuto ? ["--join-user=root", `--join-password-file=${cluster.folder}/password`] : []),
  ];
  const cluster: ProcessCluster = ProcessCluster.empty({ flags, flagsOf });
  try {
    writeFileSync(`${cluster.folder}/password`, ROOT.password);
    for (let i = 0; i < plan.size; i++) await cluster.plan("ours");
    const { members } = cluster;
    const images = await makeImages(cluster);
    for (const { at, dataDir } of members) {
      const { files, isForced } = prepare(images[at]!, plan.faults[at]!);
      if (isForced) forced.add(at);
      rmSync(dataDir, { recursive: true });
      for (const [path, bytes] of files) {
        mkdirSync(dirname(join(dataDir, path)), { recursive: true });
        writeFileSync(join(dataDir, path), bytes);
      }
      // Claims the copied directory, so that the member takes the damaged files for its own.
      if (files.has("member/record.json"))
        await claimDirectory({ fileSystem: new NodeFileSystem(), dirs: { root: dataDir } });
    }
    const { serving } = expectationOf(plan);
    const startsMs = plan.size === 1 ? [0] : plan.isFirstLate ? [2 * LATE_MS, LATE_MS, 0] : [0, LATE_MS, 0];
    const [exited, served] = [new Set<number>(), new Set<number>()];
    const beginMs = performance.now();
    const isSettled = (elapsedMs: number): boolean =>
      serving.every((at) => served.has(at)) &&
      (members.every(({ at }) => served.has(at) || exited.has(at)) || elapsedMs > 4 * LATE_MS);
    for (let elapsedMs = 0; !isSettled(elapsedMs); elapsedMs = performance.now() - beginMs) {
      assert.ok(
        elapsedMs < HEAL_MS,
        `only ${[...served].join()} serve: ${members.map((each) => cluster.log(each).slice(-1500)).join("\n")}`,
      );
      for (const member of members) {
        if (member.unexpectedEnd !== undefined) exited.add(member.at);
        if (member.process === undefined && elapsedMs >= startsMs[member.at]!) cluster.spawn(member, "new");
      }
      await wait(500);
      await Promise.all(cluster.running.map(async (member) => (await serves(member)) && served.add(member.at)));
    }
    const intact = serving.filter((at) => plan.faults[at]!.length === 0);
    assert.deepEqual(
      intact.filter((at) => exited.has(at)),
      [],
      "intact members that have exited",
    );
  } finally {
    await cluster.close();
  }
}

const plans = allPlans().filter(
  (plan) => expectationOf(plan).excuse === undefined && !planName(plan).includes("unreadable"),
);
const random = new SeededRandom(Number(process.env.SEED ?? 1));
for (let i = 0; i < Number(process.env.PAIRS ?? 1); i++) {
  const plan = plans[random.integer(plans.length)]!;
  test(planName(plan), () => runPlan(plan));
}
