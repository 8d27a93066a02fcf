/**
 * The time, memory and pause that a revert of a whole large Kubernetes cluster needs.
 *
 *     npm run bench -- revert-cost [--objects 150000] [--differences 5000] [--bytes 2000]
 *
 * The differences are spread over all namespaces: two fifths changed, two fifths deleted and one fifth new. No
 * controller manager runs, but its Lease has a holder and the default duration, so the command waits as it would.
 * Target: 5,000 differences among 150,000 objects in 60 s and 600 MiB, with the controllers paused for at most 40 s.
 */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { op } from "../src/client/kv/operation.ts";
import { jsonValue } from "../test/support/kubernetes-values.ts";
import { LEASE, leaseValue } from "../test/support/waiting-clock.ts";
import { NAMESPACES, withLargeCluster } from "./large-cluster.ts";
import { timedEtcdctl } from "./timed-etcdctl.ts";

const { values } = parseArgs({
  options: {
    objects: { type: "string", default: "150000" },
    differences: { type: "string", default: "5000" },
    bytes: { type: "string", default: "2000" },
  },
});
const [objects, differences] = [Number(values.objects), Number(values.differences)];
const namespaceOf = (i: number): string => `team-${Math.floor(i / 5) % NAMESPACES}`;

await withLargeCluster({ objects, bytes: Number(values.bytes), namespaceOf }, async (cluster) => {
  const { client, folder, flags, keyOf, objectAt, commit } = cluster;
  for (const name of ["kube-system", ...Array.from({ length: NAMESPACES }, (_, i) => `team-${i}`)])
    await client.put(`/registry/namespaces/${name}`, jsonValue(`Namespace/${name}`));
  const { revision } = (await client.put(`/registry/${LEASE}`, leaseValue("leader"))).header;
  await client.compact(revision, { physical: true });
  // Of each five objects, the first owns the second.
  await commit(differences, (i) =>
    i % 5 < 2
      ? op.delete(keyOf(i))
      : i % 5 < 4
        ? op.put(keyOf(i), objectAt(i, "y"))
        : op.put(keyOf(objects + i), objectAt(objects + i)),
  );
  const path = join(folder, "plan");
  const args = ["revert", "-A", `--rev=${revision}`, "--delete-new", "--yes", ...flags];
  const times: number[] = [];
  const watcher = client.watch(`/registry/${LEASE}`);
  const watching = (async () => {
    for await (const _ of watcher) times.push(performance.now());
  })();
  const { seconds, peakMb } = await timedEtcdctl(args, path);
  await watcher.cancel();
  await watching;
  assert.match(readFileSync(path, "utf8"), new RegExp(`^Wrote ${differences} key`, "m"));
  const paused = (times.at(-1)! - times[0]!) / 1000;
  console.log(
    `${seconds.toFixed(1)} s, ${((peakMb * 1e6) / 2 ** 20).toFixed(0)} MiB; paused for ${paused.toFixed(1)} s`,
  );
});
