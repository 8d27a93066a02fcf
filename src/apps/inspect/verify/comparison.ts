/**
 * Compares a trial restore with the live cluster at one revision.
 *
 * Hashes are comparable only if both sides cover the history since the same compaction. Otherwise, or if the member
 * returns no hash, every key is compared, with its value, revisions, version and lease.
 */

import { latin1 } from "../../../base/bytes.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import type { ReplayedDatabase } from "../../../etcd/member/bootstrap/replayed-database.ts";
import { FROM_KEY } from "../../../etcd/state/mvcc/ordered-keys.ts";
import { ClusterSource } from "../source/cluster-source.ts";
import { ALL_KEYS } from "../source/key-span.ts";
import { isSameEntry } from "../source/shared-past.ts";
import { hashOf } from "./trial-restore.ts";

/** A member reads its whole database for a hash, which can take longer than other calls may. */
const HASH_TIMEOUT_MS = 120_000;

export interface Comparison {
  readonly revision: number;
  readonly isEqual: boolean;
  readonly method: "hash" | "keys";
  /** Both hashes cover the history since `compactRevision`. Absent if they were not comparable. */
  readonly hashes?: { readonly backup: number; readonly cluster: number; readonly compactRevision: number };
  /** What differs, or why keys were compared in place of hashes. */
  readonly detail?: string;
}

/** Compares at the database's revision. Rejects with the client's EtcdError, such as `Compacted`. */
export async function compareWithCluster(database: ReplayedDatabase, client: EtcdClient): Promise<Comparison> {
  const { revision } = database;
  const byHash = await compareHashes(database, client);
  if (typeof byHash !== "string") return byHash;
  const difference = await keyDifference(database, client);
  return { revision, isEqual: difference === undefined, method: "keys", detail: difference ?? byHash };
}

/** Returns the reason if the hashes prove nothing. */
async function compareHashes(database: ReplayedDatabase, client: EtcdClient): Promise<Comparison | string> {
  const { revision, store } = database;
  const theirs = await client.maintenance.hashKv({ revision, timeoutMs: HASH_TIMEOUT_MS }).catch((error: unknown) => {
    if (error instanceof EtcdError) return error;
    throw error;
  });
  if (theirs instanceof EtcdError) return `the cluster returned no hash: ${theirs.message}`;
  const { compactRevision } = theirs;
  const otherCompaction = "the cluster's hash starts at another compaction";
  if (compactRevision < store.compactRevision) return otherCompaction;
  const own = await hashOf(database, compactRevision);
  const isEqual = own.hash === theirs.hash;
  if (!isEqual && (compactRevision !== store.compactRevision || own.isAmbiguous === true)) return otherCompaction;
  return {
    revision,
    isEqual,
    method: "hash",
    hashes: { backup: own.hash, cluster: theirs.hash, compactRevision },
    ...(!isEqual && {
      detail: `its hash is ${own.hash}, and that of member ${theirs.header!.memberId.toString(16)} is ${theirs.hash}`,
    }),
  };
}

async function keyDifference({ store, revision }: ReplayedDatabase, client: EtcdClient): Promise<string | undefined> {
  let clusterKeys = 0;
  for await (const theirs of new ClusterSource(client).entries(ALL_KEYS, { revision })) {
    const stored = store.get(latin1(theirs.key), revision);
    if (stored === undefined || !isSameEntry(KeyValue.decode(stored), theirs))
      return `the key ${JSON.stringify(rawText(theirs.key))} ${stored === undefined ? "is missing" : "differs"}`;
    clusterKeys++;
  }
  let ownKeys = 0;
  store.index.scan("\0", FROM_KEY, Number.POSITIVE_INFINITY, ({ isLive }) => {
    if (isLive) ownKeys++;
  });
  return ownKeys === clusterKeys ? undefined : `it has ${ownKeys} keys, and the cluster ${clusterKeys}`;
}
