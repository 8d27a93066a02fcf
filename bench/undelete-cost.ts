/**
 * The time and memory that undelete needs to plan one deleted namespace of a large Kubernetes cluster.
 *
 *     npm run bench -- undelete-cost [--objects 150000] [--deleted 5000] [--bytes 2000]
 *
 * It plans once with every object still in the history, and once after a compaction, as under Kubernetes.
 * Target: 5,000 objects among 150,000, a fifth of them encrypted, in 10 s and 500 MiB.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { EtcdClient } from "../src/client/index.ts";
import { op } from "../src/client/kv/operation.ts";
import { OUR_ETCD, startMember, temporaryFolder } from "../test/real/reference.ts";
import { encryptionConfig, sealWith } from "../test/support/encryption.ts";
import { jsonValue, message, protobufValue, TERMINATING } from "../test/support/kubernetes-values.ts";
import { cpuSeconds } from "./figures.ts";
import { commandCpuSeconds, timedEtcdctl } from "./timed-etcdctl.ts";

const { values } = parseArgs({
  options: {
    objects: { type: "string", default: "150000" },
    deleted: { type: "string", default: "5000" },
    bytes: { type: "string", default: "2000" },
  },
});
const [objects, deleted] = [Number(values.objects), Number(values.deleted)];
const BATCH = 100;
const NAMESPACES = 300;
const DATA = Array.from({ length: 10 }, (_, i) => message({ 1: `f${i}`, 2: "x".repeat(Number(values.bytes) / 10) }));

const PROVIDERS = ["aescbc/key", "aesgcm/key", "secretbox/key"];
const seals = await Promise.all(PROVIDERS.map(sealWith));

const isSecret = (i: number): boolean => i % 5 === 1;
const namespaceOf = (i: number): string => (i < deleted ? "shop" : `team-${i % NAMESPACES}`);
const keyOf = (i: number): string => `/registry/${isSecret(i) ? "secrets" : "configmaps"}/${namespaceOf(i)}/item-${i}`;

/** Each Secret is owned by the ConfigMap before it, and encrypted with one of the providers in turn. */
function objectAt(i: number): Uint8Array {
  const owner = isSecret(i) ? [message({ 1: "ConfigMap", 3: `item-${i - 1}`, 4: `uid-${i - 1}` })] : [];
  const metadata = message({ 1: `item-${i}`, 3: namespaceOf(i), 5: `uid-${i}`, 13: owner });
  const kind = isSecret(i) ? "Secret" : "ConfigMap";
  const value = protobufValue({ apiVersion: "v1", kind }, message({ 1: metadata, 2: DATA }));
  return isSecret(i) ? seals[i % seals.length]!(keyOf(i), value) : value;
}

async function inBatches(count: number, write: (batch: number[]) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < count; at += BATCH)
    await write(Array.from({ length: Math.min(BATCH, count - at) }, (_, i) => at + i));
}

const folder = temporaryFolder("bench-undelete-cost");
const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "data") });
const client = new EtcdClient({ endpoints: member.endpoint, timeoutMs: 60_000 });
try {
  const putNamespace = (name: string, metadata = {}): Promise<{ header: { revision: number } }> =>
    client.put(`/registry/namespaces/${name}`, jsonValue(`Namespace/${name}`, metadata));
  await putNamespace("shop");
  await inBatches(objects, (batch) =>
    client
      .txn()
      .then(...batch.map((i) => op.put(keyOf(i), objectAt(i))))
      .commit(),
  );
  const { revision } = (await putNamespace("kube-system")).header;
  await putNamespace("shop", TERMINATING);
  await inBatches(deleted, (batch) => Promise.all(batch.map((i) => client.delete(keyOf(i)))));
  await client.delete("/registry/namespaces/shop");
  const keys = join(folder.path, "keys.json");
  writeFileSync(keys, JSON.stringify(encryptionConfig(PROVIDERS, ["secrets"])));
  const args = [`--endpoints=${member.endpoint}`, "undelete", "-n", "shop", `--encryption-provider-config=${keys}`];
  for (const history of ["whole history", "compacted history"]) {
    if (history !== "whole history") await client.compact(revision, { physical: true });
    const path = join(folder.path, "plan");
    const cpu = (): number[] => [commandCpuSeconds(), cpuSeconds({ child: member.process })];
    const before = cpu();
    const { seconds, peakMb } = await timedEtcdctl(args, path);
    assert.match(readFileSync(path, "utf8"), new RegExp(`^${deleted + 1} to restore`, "m"));
    const [own, served] = cpu().map((total, i) => (total - before[i]!).toFixed(1));
    const mib = (peakMb * 1e6) / 2 ** 20;
    console.log(
      `${history}: ${seconds.toFixed(1)} s, ${mib.toFixed(0)} MiB; CPU: ${own} s in etcdctl, ${served} s in the member`,
    );
  }
} finally {
  await client.close();
  await member.stop("SIGKILL");
  folder.remove();
}
