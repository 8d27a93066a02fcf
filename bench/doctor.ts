/**
 * How long `etcdctl doctor` takes on three members: healthy, one frozen, one killed. Target: 5 s with a member down.
 *
 *     npm run bench -- doctor [--megabytes 100] [--rounds 3] [--stock]
 *
 * Times cover the whole process with default flags, so they include the key hashes. A frozen member costs the dial
 * timeout, as a machine that is switched off does. `--stock` runs the cluster on etcd.
 */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { withClosing } from "../src/base/io/closing.ts";
import { EtcdClient } from "../src/client/etcd-client.ts";
import { ProcessCluster } from "../test/real/process-cluster.ts";
import { repository, run } from "../test/real/reference.ts";

const { values } = parseArgs({
  options: {
    megabytes: { type: "string", default: "100" },
    rounds: { type: "string", default: "3" },
    stock: { type: "boolean", default: false },
  },
});

async function fill(url: string): Promise<void> {
  const client = new EtcdClient({ endpoints: url });
  await withClosing(client, async () => {
    for (let megabyte = 0; megabyte < Number(values.megabytes); megabyte++)
      await Promise.all(Array.from({ length: 250 }, (_, at) => client.put(`/${megabyte}/${at}`, randomBytes(4000))));
  });
}

function measure(name: string, url: string, expected: RegExp): void {
  const seconds = Array.from({ length: Number(values.rounds) }, () => {
    const startMs = performance.now();
    const { stdout } = run([process.execPath, join(repository, "dist/cli/etcdctl.js"), `--endpoints=${url}`, "doctor"]);
    assert.match(stdout, expected);
    return (performance.now() - startMs) / 1000;
  }).sort((a, b) => a - b);
  console.log(`${name}: median ${seconds[seconds.length >> 1]!.toFixed(2)} s, longest ${seconds.at(-1)!.toFixed(2)} s`);
}

const kind = values.stock ? "real" : "ours";
const cluster = await ProcessCluster.start([kind, kind, kind]);
await withClosing(cluster, async () => {
  await fill(cluster.endpoints[0]!);
  const leader = await cluster.ready();
  const follower = cluster.members.find((member) => member !== leader)!;
  measure("healthy", leader.url, /3 of 3 voters/);
  cluster.freeze(follower);
  measure("one member frozen", leader.url, /\[unresponsive\]/);
  await cluster.stop(follower, "SIGKILL");
  measure("one member killed", leader.url, /\[unreachable\]/);
});
