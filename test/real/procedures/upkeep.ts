/** Procedures on a member that stays where it is: a run as root, a full quota, and --force-new-cluster by mistake. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmod, chown, copyFile, mkdir } from "node:fs/promises";
import { join } from "node:path";
import { eventually, OUR_ETCD } from "../reference.ts";
import { settle } from "./files.ts";
import type { Procedure } from "./procedure.ts";
import { base64, type Machine } from "./site.ts";

const FORCE = { flags: ["--force-new-cluster"] };
const NOBODY = 65_534;
const QUOTA_BYTES = 10_000_000;

function noSecondUser(): string | false {
  if (process.getuid?.() !== 0) return "a second user needs root";
  const { status } = spawnSync(OUR_ETCD[0]!, [OUR_ETCD[1]!, "--version"], { uid: NOBODY, gid: NOBODY, cwd: "/" });
  return status === 0 ? false : "another user cannot read this checkout";
}

const runAsRoot: Procedure = {
  name: "a service's member runs once as root, and then as its user again",
  skip: noSecondUser(),
  async run(site) {
    const a = await site.machine("a");
    await chmod(site.folder, 0o755);
    await mkdir(a.dataDir, { mode: 0o700 });
    await chown(a.dataDir, NOBODY, NOBODY);
    // Stock etcd is installed in root's home.
    const command = site.server === OUR_ETCD ? OUR_ETCD : [join(site.folder, "etcd")];
    if (command !== OUR_ETCD) await copyFile(site.server[0]!, command[0]!);
    await site.up([a], { command, uid: NOBODY });
    await site.stop([a]);
    await site.up([a], FORCE);
    await settle();
    await site.stop([a]);
    await site.up([a], { command, uid: NOBODY });
  },
};

/** etcd's "Maintenance" guide, on the keys of an API server. */
const fullQuota: Procedure = {
  name: "history fills the quota beside over 90% of live data: compact, defragment and disarm",
  async run(site) {
    const a = await site.machine("a");
    a.flags = [...a.flags, `--quota-backend-bytes=${QUOTA_BYTES}`];
    await site.up([a]);
    const put = (key: string, bytes = 20_000): Promise<unknown> =>
      site.call(a, "kv/put", { key: base64(`/registry/${key}`), value: base64("x".repeat(bytes)) }, 30_000);
    const status = (): Promise<{ dbSize: string; header: { revision: string } }> => site.call(a, "maintenance/status");
    const defragmentedShare = async (): Promise<number> => {
      await site.etcdctl(a, "defrag");
      return Number((await status()).dbSize) / QUOTA_BYTES;
    };
    await put("namespaces/kube-system", 1);
    let pods = 0;
    for (let share = 0; share < 0.92; share = await defragmentedShare())
      for (let left = 3 + 250 * (0.92 - share); left > 0; left--) await put(`pods/default/${pods++}`);
    // The restart makes the member forget which resources have grown recently.
    await site.stop([a]);
    await site.up([a]);
    await assert.rejects(async () => {
      for (let i = 0; i < 10 * pods; i++) await put(`pods/default/${i % pods}`);
    }, /database space exceeded/);

    await site.etcdctl(a, "compaction", "--physical", (await status()).header.revision);
    const share = await defragmentedShare();
    assert.ok(share > 0.9 && share < 0.99, `the live data fills ${share} of the quota`);
    await site.etcdctl(a, "alarm", "disarm");
    for (const key of ["pods/default/new", "events/default/new"]) await put(key, 1000);
    await site.stop([a]);
    await site.up([a]);
    await put("pods/default/after-restart", 1000);
  },
};

const forgottenFlag: Procedure = {
  name: "--force-new-cluster stays in a unit, the cluster grows again, and all machines restart",
  harm: "loses an acknowledged write",
  async run(site) {
    const [a] = await site.cluster(1);
    await site.stop([a]);
    await site.up([a], FORCE);
    const others = [await site.machine("b"), await site.machine("c")];
    await site.grow(a, others);
    await site.stop([a], "SIGKILL");
    await site.write(others[0]!);
    await site.stop(others, "SIGKILL");
    site.start(a, FORCE);
    // etcd serves alone. A member that declines to force a new cluster waits for the others.
    const responds = (): Promise<true> => site.call(a, "kv/range", { key: base64("k") }, 1000).then(() => true);
    const isAlone = await eventually("a response", responds, 8000).catch(() => false);
    if (isAlone) await site.serve([a]);
    for (const machine of others) site.start(machine);
    await site.serve([a]);
    await site.serve(others);
  },
};

const forcedBesideQuorum: Procedure = {
  name: "--force-new-cluster is given to one member while the other two serve",
  harm: "loses an acknowledged write",
  async run(site) {
    const [a, b] = (await site.cluster(3)) as [Machine, Machine];
    await site.stop([a]);
    await site.write(b);
    site.start(a, FORCE);
    await site.serve([a]);
  },
};

export const UPKEEP: readonly Procedure[] = [runAsRoot, fullQuota, forgottenFlag, forcedBesideQuorum];
