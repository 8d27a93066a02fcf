/** A member with the ConfigMaps and encrypted Secrets of a large Kubernetes cluster. */
import type { ChildProcess } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { EtcdClient } from "../src/client/index.ts";
import { type Operation, op } from "../src/client/kv/operation.ts";
import { OUR_ETCD, startMember, temporaryFolder } from "../test/real/reference.ts";
import { encryptionConfig, sealWith } from "../test/support/encryption.ts";
import { message, protobufValue } from "../test/support/kubernetes-values.ts";

export const NAMESPACES = 300;
const BATCH = 100;
const PROVIDERS = ["aescbc/key", "aesgcm/key", "secretbox/key"];

export interface LargeCluster {
  readonly client: EtcdClient;
  readonly process: ChildProcess;
  readonly folder: string;
  /** The flags that give etcdctl the endpoint and the encryption keys. */
  readonly flags: readonly string[];
  readonly keyOf: (i: number) => string;
  /** Each fifth object is a Secret that the ConfigMap before it owns. They take the providers in turn. */
  readonly objectAt: (i: number, filler?: string) => Uint8Array;
  /** Runs so many operations, in transactions. */
  readonly commit: (count: number, operationAt: (i: number) => Operation<unknown>) => Promise<void>;
}

export async function withLargeCluster(
  { objects, bytes, namespaceOf }: { objects: number; bytes: number; namespaceOf: (i: number) => string },
  use: (cluster: LargeCluster) => Promise<void>,
): Promise<void> {
  const seals = await Promise.all(PROVIDERS.map(sealWith));
  const isSecret = (i: number): boolean => i % 5 === 1;
  const keyOf = (i: number): string =>
    `/registry/${isSecret(i) ? "secrets" : "configmaps"}/${namespaceOf(i)}/item-${i}`;
  const objectAt = (i: number, filler = "x"): Uint8Array => {
    const owner = isSecret(i) ? [message({ 1: "ConfigMap", 3: `item-${i - 1}`, 4: `uid-${i - 1}` })] : [];
    const metadata = message({ 1: `item-${i}`, 3: namespaceOf(i), 5: `uid-${i}`, 13: owner });
    const data = Array.from({ length: 10 }, (_, field) => message({ 1: `f${field}`, 2: filler.repeat(bytes / 10) }));
    const value = protobufValue(
      { apiVersion: "v1", kind: isSecret(i) ? "Secret" : "ConfigMap" },
      message({ 1: metadata, 2: data }),
    );
    return isSecret(i) ? seals[i % seals.length]!(keyOf(i), value) : value;
  };
  const folder = temporaryFolder("bench-large-cluster");
  const member = await startMember({ command: OUR_ETCD, dataDir: join(folder.path, "data") });
  const client = new EtcdClient({ endpoints: member.endpoint, timeoutMs: 60_000 });
  const commit: LargeCluster["commit"] = async (count, operationAt) => {
    for (let at = 0; at < count; at += BATCH) {
      const operations = Array.from({ length: Math.min(BATCH, count - at) }, (_, i) => operationAt(at + i));
      await client
        .txn()
        .then(...operations)
        .commit();
    }
  };
  try {
    await commit(objects, (i) => op.put(keyOf(i), objectAt(i)));
    const keys = join(folder.path, "keys.json");
    writeFileSync(keys, JSON.stringify(encryptionConfig(PROVIDERS, ["secrets"])));
    const flags = [`--endpoints=${member.endpoint}`, `--encryption-provider-config=${keys}`];
    await use({ client, process: member.process, folder: folder.path, flags, keyOf, objectAt, commit });
  } finally {
    await client.close();
    await member.stop("SIGKILL");
    folder.remove();
  }
}
