/** Procedures that copy a data directory: file backups, kubeadm's rollback, clones, and a move to another disk. */
import { readdir } from "node:fs/promises";
import { join } from "node:path";
import { extended } from "../../support/variants.ts";
import { backUp, backupOf, copy, ETCD_FOLDERS, putBack, remove, settle } from "./files.ts";
import type { Procedure } from "./procedure.ts";
import { base64, type Machine, type Site, shell } from "./site.ts";

type Order = "before" | "after";

/** Backs up all members in two passes. Between the passes, the running members take more writes. */
async function backUpInOrder(site: Site, machines: readonly Machine[], markers: Order): Promise<readonly string[]> {
  let copied = site.acknowledged;
  for (const [pass, names] of (markers === "before"
    ? [undefined, ETCD_FOLDERS]
    : [ETCD_FOLDERS, undefined]
  ).entries()) {
    if (pass > 0 && machines[0]!.running !== undefined) {
      await site.write(machines[0]!);
      await settle();
    }
    if (names !== undefined) copied = site.acknowledged;
    for (const machine of machines) await backUp(machine, names);
  }
  return copied;
}

function fileBackup(size: number, state: "live" | "quiet", markers: Order): Procedure {
  return {
    name: `${size === 1 ? "one member returns" : "three members return"} from ${state} copies, markers ${markers} the WAL`,
    async run(site) {
      const machines = await site.cluster(size);
      if (state === "quiet") await site.stop(machines);
      const copied = await backUpInOrder(site, machines, markers);
      if (state === "quiet") await site.up(machines);
      await site.stop(machines, "SIGKILL");
      for (const machine of machines) await putBack(machine);
      site.acknowledged = copied;
      await site.up(machines);
    },
  };
}

/** `kubeadm upgrade` copies the running member's files in the order of their names, and puts them back if it fails. */
function kubeadmRollback(size: number): Procedure {
  return {
    name: `kubeadm backs up ${size === 1 ? "the only member" : "one of three members"}, and rolls back`,
    async run(site) {
      const machines = await site.cluster(size);
      const [a] = machines;
      const copied = await backUpInOrder(site, [a], "after");
      // etcd panics if the leader remembers a longer log of this member. A leader that is elected later does not.
      if (size > 1) await lead(site, a, machines);
      await site.stop([a], size > 1 ? "SIGKILL" : "SIGTERM");
      if (size > 1) await site.write(machines[1]!);
      else site.acknowledged = copied;
      await remove(join(a.dataDir, "member"));
      await copy(join(backupOf(a), "member"), a.dataDir);
      site.start(a);
      await site.serve(machines);
    },
  };
}

async function lead(site: Site, machine: Machine, machines: readonly Machine[]): Promise<void> {
  type Status = { header: { member_id: string }; leader: string };
  await site.insist(machine, async () => {
    const { header, leader } = await site.call<Status>(machine, "maintenance/status");
    if (leader === header.member_id) return;
    const request = { targetID: header.member_id };
    await Promise.any(machines.map((each) => site.call(each, "maintenance/transfer-leadership", request)));
  });
}

function clone(state: "live" | "quiet"): Procedure {
  return {
    name: `a ${state} copy becomes a cluster of its own with the flags of its original, which runs on`,
    async run(site) {
      const machines = await site.cluster(3);
      const [a] = machines;
      // With --force-new-cluster, etcd drops entries that its WAL does not mark as committed. Only a later write marks
      // them.
      await site.insist(a, () => site.call(a, "kv/put", { key: base64("later") }));
      await settle();
      if (state === "quiet") await site.stop([a]);
      const copied = await backUpInOrder(site, [a], "after");
      if (state === "quiet") await site.up([a]);
      const x = await site.machine("x");
      await copy(backupOf(a), x.dataDir);
      x.flags = [...a.flags, "--name=a", `--initial-advertise-peer-urls=${a.peerUrl}`];
      const original = site.acknowledged;
      site.acknowledged = copied;
      await site.up([x], { flags: ["--force-new-cluster"] });
      site.acknowledged = original;
      await site.serve(machines);
    },
  };
}

const lostWrites: Procedure = {
  name: "a member is moved to another disk, which later loses its last writes",
  harm: "loses an acknowledged write",
  async run(site) {
    const [a] = await site.cluster(1);
    await site.stop([a]);
    await copy(a.dataDir, backupOf(a));
    await putBack(a);
    await site.up([a]);
    await backUpInOrder(site, [a], "after");
    await site.stop([a], "SIGKILL");
    // Overwrites the files in place with their earlier contents.
    const wal = (await readdir(join(a.dataDir, "member/wal"))).find((name) => name.endsWith(".wal"))!;
    for (const file of ["member/snap/db", `member/wal/${wal}`])
      await shell("cp", join(backupOf(a), file), join(a.dataDir, file));
    await site.up([a]);
  },
};

export const COPIES: readonly Procedure[] = [
  ...[1, 3].flatMap((size) =>
    (["live", "quiet"] as const).flatMap((state) => [
      fileBackup(size, state, "before"),
      fileBackup(size, state, "after"),
    ]),
  ),
  kubeadmRollback(1),
  kubeadmRollback(3),
  clone("live"),
  ...extended(clone("quiet")),
  lostWrites,
];
