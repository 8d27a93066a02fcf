/**
 * Plans and applies an import. Both passes compare the file with the cluster batch by batch, so memory use does not
 * grow with the file, and a repeated import writes only the keys that still differ. Only the current revision is read,
 * so a concurrent compaction is harmless.
 */

import { rawText } from "../../../base/text/raw-text.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { op } from "../../../client/kv/operation.ts";
import { frameDamage } from "../../kubernetes/decode.ts";
import { haveSameContents, plainBytes } from "../../kubernetes/stored-value.ts";
import {
  ConflictError,
  type GuardedWrite,
  GuardedWriter,
  requireUnchanged,
  sendOrSplit,
  txnBytes,
  type WriteResult,
} from "../guarded-writes.ts";
import { entryOf } from "../source/cluster-source.ts";
import { progressCounter, type ScanOptions } from "../source/scan.ts";
import type { Entry } from "../source/source.ts";
import { storedObject } from "../undelete/stored-object.ts";
import { importedValue } from "./import-encryption.ts";
import type { ImportFile } from "./import-file.ts";
import type { KeyRecord } from "./records.ts";

/** What to do with keys that had a lease when they were exported: skip them, or write them without a lease. */
export const LEASE_POLICIES = ["skip", "detach"] as const;
export type LeasePolicy = (typeof LEASE_POLICIES)[number];

export interface ImportItem {
  readonly action: "add" | "change" | "skip";
  readonly reason?: string | undefined;
  readonly key: Uint8Array;
  /** The key's current version in the cluster. */
  readonly before: Entry | undefined;
  /** The key and value from the file. The entry's revisions are 0. */
  readonly after: Entry;
  /** True if the key had a lease when it was exported. */
  readonly isLeased: boolean;
}

type PassOptions = Omit<ScanOptions, "revision">;

export interface ImportOptions extends PassOptions {
  /** What to do with keys that had a lease. Default: `skip`. */
  readonly leases?: LeasePolicy | undefined;
  /** If set, planning rejects with ConflictError if a key to be written has changed since this revision. */
  readonly unchangedSince?: number | undefined;
  /** Called for each key that differs from the cluster, in file order. */
  readonly visit?: ((item: ImportItem) => void) | undefined;
}

export interface ImportPlan {
  readonly file: ImportFile;
  readonly leases: LeasePolicy;
  /**
   * The cluster's revision when the comparison started, or 0 for a file without keys. Keys written after this revision
   * are never overwritten.
   */
  readonly clusterRevision: number;
  readonly counts: Readonly<Record<ImportItem["action"] | "unchanged", number>>;
  readonly largestWrite: GuardedWrite | undefined;
  readonly warnings: readonly string[];
}

export async function planImport(
  client: EtcdClient,
  file: ImportFile,
  options: ImportOptions = {},
): Promise<ImportPlan> {
  const { leases = "skip" } = options;
  const tally = new Tally();
  let clusterRevision = 0;
  for await (const { items, revision } of compareBatches(client, { file, leases }, options)) {
    clusterRevision ||= revision;
    for (const item of items) {
      if (item.action !== "skip") requireUnchanged(item.before, options.unchangedSince);
      tally.add(item);
      options.visit?.(item);
    }
  }
  const { add, change, skip } = tally.counts;
  const counts = { add, change, skip, unchanged: file.count - add - change - skip };
  const warnings = [...file.warnings, ...tally.warnings({ fileRevision: file.revision, clusterRevision })];
  return { file, leases, clusterRevision, counts, largestWrite: tally.largestWrite, warnings };
}

/**
 * Writes the plan's keys. The plan's file must still be open. Rejects with ToolError, or with its subclass
 * ConflictError if a key has changed.
 */
export function applyImport(client: EtcdClient, plan: ImportPlan, options: PassOptions = {}): Promise<WriteResult> {
  const writer = new GuardedWriter(client, options);
  return writer.run(plan.counts.add + plan.counts.change, async () => {
    if (plan.largestWrite === undefined) return;
    await writer.requireFit(plan.largestWrite);
    let added = 0;
    for await (const { items } of compareBatches(client, plan, options)) {
      const writes = items.filter(({ action }) => action !== "skip").map(writeOf);
      for (const { current } of writes) requireUnchanged(current, plan.clusterRevision);
      added += writes.filter(({ current }) => current === undefined).length;
      if (added > plan.counts.add) throw new ConflictError("keys were deleted after the plan was made");
      await writer.write(writes);
    }
  });
}

async function* compareBatches(
  client: EtcdClient,
  { file, leases }: Pick<ImportPlan, "file" | "leases">,
  options: PassOptions,
): AsyncIterable<{ items: ImportItem[]; revision: number }> {
  const count = progressCounter(options);
  for await (const batch of file.batches()) {
    const items: ImportItem[] = [];
    let revision = 0;
    // Read the keys one by one. A range could contain any number of other keys, which the user may not be allowed to
    // read.
    await sendOrSplit(batch, async (part) => {
      const { header, results } = await client
        .txn()
        .then(...part.map(({ key }) => op.get(key)))
        .commit({ signal: options.signal });
      revision ||= header.revision;
      for (const [i, record] of part.entries()) {
        const live = results[i] && entryOf(results[i]);
        count();
        if (live === undefined || !haveSameContents(live, record)) items.push(itemOf(record, live, leases));
      }
    });
    yield { items, revision };
  }
}

function itemOf({ key, value, isLeased }: KeyRecord, before: Entry | undefined, leases: LeasePolicy): ImportItem {
  const after = { key, value, createRevision: 0, modRevision: 0, version: 1, lease: 0n };
  if (isLeased && leases === "skip")
    return { action: "skip", reason: "it was attached to a lease", key, before, after, isLeased };
  const action = before === undefined ? "add" : "change";
  return { action, reason: undefined, key, before, after: { ...after, value: importedValue(after, before) }, isLeased };
}

function writeOf({ key, before, after }: ImportItem): GuardedWrite {
  return { key, value: after.value, current: before };
}

class Tally {
  readonly counts = { add: 0, change: 0, skip: 0 };
  largestWrite: GuardedWrite | undefined;
  #detached = 0;
  #keptLeases = 0;
  #hasObjects = false;
  #hasCompactorKey = false;
  #allocations = 0;
  #damagedFrames = 0;
  #firstDamage = "";

  add(item: ImportItem): void {
    this.counts[item.action]++;
    if (item.action === "skip") return;
    if (item.before?.lease) this.#keptLeases++;
    else if (item.isLeased) this.#detached++;
    if (this.largestWrite === undefined || txnBytes(item.after) > txnBytes(this.largestWrite))
      this.largestWrite = writeOf(item);
    const key = rawText(item.key);
    if (key === "compact_rev_key") this.#hasCompactorKey = true;
    if (item.action === "change" && /\/ranges\/\w*service(ips|nodeports)$/.test(key)) this.#allocations++;
    const damage = frameDamage(plainBytes(item.after));
    if (damage !== undefined && this.#damagedFrames++ === 0) this.#firstDamage = `${key} (${damage})`;
    this.#hasObjects ||= storedObject(item.after, []).isFromApiServer;
  }

  warnings({ fileRevision, clusterRevision }: Record<"fileRevision" | "clusterRevision", number>): string[] {
    const { skip } = this.counts;
    const warnings: [boolean, string][] = [
      [skip > 0, `${skip} key(s) had a lease and are skipped; --leases=detach writes them without it`],
      [this.#detached > 0, `${this.#detached} key(s) lose their lease, and will not expire`],
      [this.#keptLeases > 0, `${this.#keptLeases} changed key(s) keep their current lease, and expire with it`],
      [
        this.#hasCompactorKey,
        "compact_rev_key is written: the API server's record of its last compaction gets the file's revision, which may be older or from another cluster",
      ],
      [
        this.#allocations > 0,
        `${this.#allocations} allocation record(s) under ranges/ are overwritten: until the API server has repaired them, it may hand out Service IPs and node ports that are in use`,
      ],
      [
        this.#damagedFrames > 0,
        `${this.#damagedFrames} compressed value(s) cannot be read, and could break listing their resource, such as ${this.#firstDamage}`,
      ],
      [
        this.#hasObjects,
        "Kubernetes objects are written without admission control and without the checks of undelete and revert",
      ],
      [
        this.#hasObjects && (fileRevision === 0 || fileRevision > clusterRevision),
        (fileRevision === 0
          ? "if the objects are from another cluster, their resource versions may go down"
          : `resource versions go down: the file is from revision ${fileRevision}, and the cluster is at ${clusterRevision}`) +
          ". Restart the API servers, controllers and kubelets that knew the objects, or they keep stale caches",
      ],
    ];
    return warnings.filter(([applies]) => applies).map(([, text]) => text);
  }
}
