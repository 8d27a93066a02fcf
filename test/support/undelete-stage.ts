/** A member on which a test plays Kubernetes, and undeletes. Keys are relative to /registry/. */
import { beforeEach } from "node:test";
import type { Plan } from "../../src/apps/inspect/rewind/plan.ts";
import { ClusterSource } from "../../src/apps/inspect/source/cluster-source.ts";
import { planUndelete, type UndeleteOptions, type UndeletePlan } from "../../src/apps/inspect/undelete/plan.ts";
import { decodeStored } from "../../src/apps/kubernetes/stored-value.ts";
import type { EtcdClient } from "../../src/client/etcd-client.ts";
import { jsonValue, TERMINATING } from "./kubernetes-values.ts";
import { servedClient } from "./served-client.ts";

export interface Stage {
  readonly client: EtcdClient;
  put(values: Readonly<Record<string, string | Uint8Array>>): Promise<void>;
  remove(...keys: string[]): Promise<void>;
  /** Sets the `deletionTimestamp`, and any other metadata. */
  mark(key: string, metadata?: object): Promise<void>;
  read(key: string): Promise<any>;
  compact(): Promise<void>;
  /** Selects a key, or by default the namespace `shop`. */
  plan(key?: string, options?: Partial<UndeleteOptions>): Promise<UndeletePlan>;
}

/** Each test begins with only the Namespace `shop`, and no history. */
export async function undeleteStage(): Promise<Stage> {
  const { client } = await servedClient();
  const cluster = new ClusterSource(client);
  const stage: Stage = {
    client,
    async put(values) {
      for (const [key, value] of Object.entries(values)) await client.put(`/registry/${key}`, value);
    },
    async remove(...keys) {
      for (const key of keys) await client.delete(`/registry/${key}`);
    },
    async mark(key, metadata) {
      const object = await stage.read(key);
      await stage.put({
        [key]: JSON.stringify({ ...object, metadata: { ...object.metadata, ...TERMINATING, ...metadata } }),
      });
    },
    async read(key) {
      const found = await client.get(`/registry/${key}`);
      return found && decodeStored({ key: found.keyBytes, value: found.valueBytes }).object;
    },
    async compact() {
      await client.compact((await client.put("/elsewhere", "")).header.revision);
    },
    plan(key, options) {
      const selection = key === undefined ? { namespace: "shop" } : { key: Buffer.from(`/registry/${key}`) };
      return planUndelete({ source: cluster, cluster, selection, ...options });
    },
  };
  beforeEach(async () => {
    await client.delete({ prefix: "" });
    await stage.put({ "namespaces/shop": jsonValue("Namespace/shop") });
    await stage.compact();
  });
  return stage;
}

/** The reasons of a plan's refusals, one on each line after its key. */
export function refusalsOf({ items }: Plan): string {
  return items
    .flatMap(({ action, wanted, reason }) => (action === "refuse" ? `${wanted.object.key}: ${reason}` : []))
    .join("\n");
}
