/**
 * Samples the contents of a resource (key prefix) that filled the database, and whose writes the members therefore
 * reject (quota-guard.ts). The cluster is already in trouble, so this lists the keys and reads only a few values.
 */
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import type { EtcdClient } from "../../client/etcd-client.ts";
import { confirmedObject } from "../kubernetes/confirmed-object.ts";
import { hasKubernetesHeader, unreadableReason } from "../kubernetes/decode.ts";
import { decodeStored } from "../kubernetes/stored-value.ts";
import { keyGroups, type ResourceContents, type SampledKey } from "./key-groups.ts";

const KEYS_MAX = 200_000;
const SAMPLES_MAX = 200;
const CONCURRENT_READS = 10;
/**
 * Used to pick sample keys. Multiples of the golden ratio spread evenly, and do not align with any periodic pattern in
 * the keys.
 */
const GOLDEN_RATIO = (Math.sqrt(5) - 1) / 2;

export async function readContents(client: EtcdClient, prefix: string): Promise<ResourceContents> {
  const keys: string[] = [];
  const listing = { keysOnly: true, serializable: true, limit: KEYS_MAX, pageSize: 10_000 };
  for await (const { keyBytes } of client.entries({ prefix }, listing)) keys.push(rawText(keyBytes));
  const spread = (_: unknown, i: number): string => keys[Math.floor(((i * GOLDEN_RATIO) % 1) * keys.length)]!;
  const chosen = keys.length <= SAMPLES_MAX ? [...keys] : [...new Set(Array.from({ length: SAMPLES_MAX }, spread))];
  const samples: SampledKey[] = [];
  const reasons: string[] = [];
  const sample = async (key: string): Promise<void> => {
    const value = (await client.get(rawBytes(key), { serializable: true }))?.valueBytes;
    if (value === undefined) return;
    const object = confirmedObject(key, value);
    samples.push({ key, bytes: key.length + value.length, object });
    const reason =
      object === undefined &&
      hasKubernetesHeader(value) &&
      unreadableReason(decodeStored({ key: rawBytes(key), value }));
    if (reason) reasons.push(reason);
  };
  while (chosen.length > 0) await Promise.all(chosen.splice(0, CONCURRENT_READS).map(sample));
  const unreadable =
    reasons.length === 0 ? undefined : { values: reasons.length, sampled: samples.length, reason: reasons[0]! };
  return {
    groups: keyGroups(prefix, keys, samples),
    listedKeys: keys.length,
    isPartial: keys.length === KEYS_MAX,
    unreadable,
  };
}
