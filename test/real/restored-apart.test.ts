/** Clusters of ours and of real etcd whose members are restored from snapshots that are one write apart. */
import assert from "node:assert/strict";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { remove } from "./procedures/files.ts";
import { base64, type Machine, Site, shell } from "./procedures/site.ts";
import { missing, OUR_ETCD, reference } from "./reference.ts";

const options = { skip: missing("etcd", "etcdctl", "etcdutl"), timeout: 240_000 };
const KEY = base64("owner");
const BUMP = ["--bump-revision=1000", "--mark-compacted"];

interface Restore {
  readonly server: "ours" | "etcd";
  readonly value: "older" | "newer";
  readonly flags?: readonly string[];
}

/** Restores a, b and c with etcd's own etcdutl, and starts them. */
async function restoredApart(restores: readonly Restore[], check: (site: Site, machines: Machine[]) => Promise<void>) {
  const site = new Site("etcd");
  try {
    const machines = await site.cluster(3);
    for (const value of ["older", "newer"]) {
      await site.insist(machines[0], () => site.call(machines[0], "kv/put", { key: KEY, value: base64(value) }));
      await site.insist(machines[0], () => site.etcdctl(machines[0], "snapshot", "save", join(site.folder, value)));
    }
    await site.stop(machines, "SIGKILL");
    for (const [i, { name, dataDir, peerUrl, flags }] of machines.entries()) {
      const { value, flags: further = [] } = restores[i]!;
      const identity = [`--name=${name}`, `--data-dir=${dataDir}`, `--initial-advertise-peer-urls=${peerUrl}`];
      await remove(dataDir);
      await shell(
        reference("etcdutl")!,
        "snapshot",
        "restore",
        join(site.folder, value),
        ...identity,
        ...flags,
        ...further,
      );
    }
    for (const [i, machine] of machines.entries())
      site.start(machine, restores[i]!.server === "ours" ? { command: OUR_ETCD } : {});
    await check(site, machines);
  } finally {
    await site.close();
  }
}

/** The first value that a member serves, even to a serializable read. */
async function firstValue(site: Site, machine: Machine): Promise<string> {
  const read = () => site.call<{ kvs: { value: string }[] }>(machine, "kv/range", { key: KEY, serializable: true });
  return Buffer.from((await site.insist(machine, read)).kvs[0]!.value, "base64").toString();
}

async function alarmedIds(site: Site, machine: Machine): Promise<string[]> {
  const list = () => site.call<{ alarms?: { memberID: string }[] }>(machine, "maintenance/alarm");
  return ((await site.insist(machine, list)).alarms ?? []).map(({ memberID }) => memberID);
}

test("a member that differs from two etcd members serves only their data", options, () =>
  restoredApart(
    [
      { server: "ours", value: "older", flags: BUMP },
      { server: "etcd", value: "newer", flags: BUMP },
      { server: "etcd", value: "newer", flags: BUMP },
    ],
    async (site, machines) => {
      assert.equal(await firstValue(site, machines[0]!), "newer");
      await site.serve(machines);
      assert.deepEqual(await alarmedIds(site, machines[0]!), []);
    },
  ),
);

test("the CORRUPT alarm names the etcd member that was restored from a later snapshot", options, () =>
  restoredApart(
    [
      { server: "ours", value: "older" },
      { server: "etcd", value: "older" },
      { server: "etcd", value: "newer" },
    ],
    async (site, [a, , c]) => {
      assert.equal(await firstValue(site, a!), "older");
      const status = await site.insist(c!, () =>
        site.call<{ header: { member_id: string } }>(c!, "maintenance/status"),
      );
      await site.insist(a!, async () => assert.deepEqual(await alarmedIds(site, a!), [status.header.member_id]));
    },
  ),
);

test("members that differ from each other and from etcd serve nothing, and doctor says why", options, () =>
  restoredApart(
    [
      { server: "ours", value: "older" },
      { server: "ours", value: "older", flags: BUMP },
      { server: "etcd", value: "newer" },
    ],
    async (site, [a, b]) => {
      const reason = /its data differs from that of \w \(keys\) and c \(keys\), and no majority agrees/;
      for (const machine of [a!, b!]) {
        const read = () => site.call(machine, "kv/range", { key: KEY, serializable: true });
        await site.insist(machine, () => assert.rejects(read(), reason));
        for (const page of ["health", "readyz"]) {
          const response = await fetch(`${machine.clientUrl}/${page}`);
          assert.equal(response.status, 503);
          assert.match(await response.text(), /(DATA DIFFERS:|serves no data: )its data differs/);
        }
      }
      const etcdctl = join(dirname(OUR_ETCD[1]!), "etcdctl.js");
      const doctor = shell(OUR_ETCD[0]!, etcdctl, `--endpoints=${a!.clientUrl}`, "doctor");
      await assert.rejects(doctor, ({ stdout }) => /\[data-differs\].*etcdutl recover/s.test(stdout));
    },
  ),
);
