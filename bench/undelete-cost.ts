/**
 * The time and memory that undelete needs to plan one deleted namespace of a large Kubernetes cluster.
 *
 *     npm run bench -- undelete-cost [--objects 150000] [--deleted 5000] [--bytes 2000]
 *
 * It plans once with every object still in the history, and once after a compaction, as under Kubernetes.
 * Target: 5,000 objects among 150,000, a fifth of them encrypted, in 10 s and 500 MiB.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { jsonValue, TERMINATING } from "../test/support/kubernetes-values.ts";
import { LEASE, leaseValue } from "../test/support/waiting-clock.ts";
import { cpuSeconds } from "./figures.ts";
import { NAMESPACES, withLargeCluster } from "./large-cluster.ts";
import { commandCpuSeconds, timedEtcdctl } from "./timed-etcdctl.ts";

const { values } = parseArgs({
  options: {
    objects: { type: "string", default: "150000" },
    deleted: { type: "string", default: "5000" },
    bytes: { type: "string", default: "2000" },
  },
});
const [objects, deleted] = [Number(values.objects), Number(values.deleted)];
const namespaceOf = (i: number): string => (i < deleted ? "shop" : `team-${i % NAMESPACES}`);

await withLargeCluster({ objects, bytes: Number(values.bytes), namespaceOf }, async (cluster) => {
  const { client, folder, flags, keyOf } = cluster;
  const putNamespace = (name: string, metadata = {}): Promise<{ header: { revision: number } }> =>
    client.put(`/registry/namespaces/${name}`, jsonValue(`Namespace/${name}`, metadata));
  await putNamespace("shop");
  await client.put(`/registry/${LEASE}`, leaseValue("leader"));
  const { revision } = (await putNamespace("kube-system")).header;
  await putNamespace("shop", TERMINATING);
  for (let at = 0; at < deleted; at += 100)
    await Promise.all(Array.from({ length: Math.min(100, deleted - at) }, (_, i) => client.delete(keyOf(at + i))));
  await client.delete("/registry/namespaces/shop");
  const args = ["undelete", "-n", "shop", ...flags];
  for (const history of ["whole history", "compacted history"]) {
    if (history !== "whole history") await client.compact(revision, { physical: true });
    const path = join(folder, "plan");
    const cpu = (): number[] => [commandCpuSeconds(), cpuSeconds({ child: cluster.process })];
    const before = cpu();
    const { seconds, peakMb } = await timedEtcdctl(args, path);
    assert.match(readFileSync(path, "utf8"), new RegExp(`^${deleted + 1} to restore`, "m"));
    const [own, served] = cpu().map((total, i) => (total - before[i]!).toFixed(1));
    const mib = (peakMb * 1e6) / 2 ** 20;
    console.log(
      `${history}: ${seconds.toFixed(1)} s, ${mib.toFixed(0)} MiB; CPU: ${own} s in etcdctl, ${served} s in the member`,
    );
  }
});
