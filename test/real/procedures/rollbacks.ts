/** Procedures in which stock etcd runs between two runs of the server, whose own files are stale afterwards. */
import { join } from "node:path";
import { extended } from "../../support/variants.ts";
import { reference } from "../reference.ts";
import { backUp, backupOf, copy, ETCD_FOLDERS, remove, settle } from "./files.ts";
import type { Procedure } from "./procedure.ts";

const stock = (): readonly string[] => [reference("etcd")!];

function thereAndBack(size: number, signal: NodeJS.Signals): Procedure {
  return {
    name: `${size === 1 ? "one member goes" : "three members go"} to stock etcd and back, stopped by ${signal}`,
    async run(site) {
      const machines = await site.cluster(size);
      for (const command of [stock(), site.server]) {
        for (const machine of machines) {
          await site.stop([machine], signal);
          site.start(machine, { command });
          await site.serve(machines);
        }
        await site.insist(machines[0], () => site.etcdctl(machines[0], "defrag"));
      }
    },
  };
}

const olderData: Procedure = {
  name: "older snap and wal folders are put back, stock etcd runs on them, and the server returns",
  async run(site) {
    const [a] = await site.cluster(1);
    await backUp(a, ETCD_FOLDERS);
    const copied = site.acknowledged;
    // Writes more entries than stock etcd will, in a later term.
    await site.stop([a]);
    await site.up([a]);
    for (let i = 0; i < 20; i++) await site.write(a);
    await settle();
    await site.stop([a]);
    for (const name of ETCD_FOLDERS) {
      await remove(join(a.dataDir, "member", name));
      await copy(join(backupOf(a), "member", name), join(a.dataDir, "member"));
    }
    site.acknowledged = copied;
    await site.up([a], { command: stock() });
    await site.stop([a]);
    await site.up([a]);
  },
};

const forcedByStock: Procedure = {
  name: "stock etcd forces a new cluster from one of three members, and the server returns",
  async run(site) {
    const machines = await site.cluster(3);
    const [a] = machines;
    await settle();
    await site.stop([a]);
    await site.stop(machines, "SIGKILL");
    await site.up([a], { command: stock(), flags: ["--force-new-cluster"] });
    await site.stop([a]);
    await site.up([a]);
  },
};

export const ROLLBACKS: readonly Procedure[] = [
  thereAndBack(1, "SIGTERM"),
  thereAndBack(1, "SIGKILL"),
  thereAndBack(3, "SIGTERM"),
  ...extended(thereAndBack(3, "SIGKILL")),
  olderData,
  forcedByStock,
];
