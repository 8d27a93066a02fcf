/**
 * The wanted state of an import: the keys of a file. The objects of a running control plane are planned together, like
 * those of a revert. All other keys are copies. Both passes compare these with the cluster batch by batch, so memory
 * use does not grow with them. Only the current revision is read, so a concurrent compaction is harmless.
 */
import { sharedPrefixLength } from "../../../base/bytes.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import { op } from "../../../client/kv/operation.ts";
import { LiveEncryption } from "../../kubernetes/live-encryption.ts";
import { DEFAULT_ROOTS, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { haveSameContents } from "../../kubernetes/stored-value.ts";
import { kubernetesRoots, rootsInUse, unitedRoots } from "../kubernetes-roots.ts";
import { type ClusterSource, entryOf } from "../source/cluster-source.ts";
import { progressCounter, type ScanOptions } from "../source/scan.ts";
import type { ImportFile } from "../transfer/import-file.ts";
import { recordEntry } from "../transfer/records.ts";
import { type ApplyOptions, largerWrite, requirePermitted, requireWritable, writeOf, writePlan } from "./apply.ts";
import { type Difference, WantedState } from "./differences.ts";
import { itemsOf } from "./items.ts";
import { type Plan, type PlanOptions, planWanted } from "./plan.ts";
import { LEASE_REASON, skipReason } from "./present.ts";
import { mayBeObject, storedObject } from "./stored-object.ts";
import { type Action, countsOf, isWritten, type PlanItem, type Wanted } from "./wanted.ts";
import { ConflictError, requireUnchanged, sendOrSplit, type Write, type WriteResult, Writer } from "./writer.ts";

/** What to do with keys that had a lease when they were exported: skip them, or write them without a lease. */
export const LEASE_POLICIES = ["skip", "detach"] as const;
export type LeasePolicy = (typeof LEASE_POLICIES)[number];

type PassOptions = Omit<ScanOptions, "revision">;

export interface ImportOptions extends PassOptions, Pick<PlanOptions, "isRestarted"> {
  /** What to do with keys that had a lease. Default: `skip`. */
  readonly leases?: LeasePolicy | undefined;
  /** If set, planning rejects with ConflictError if a key to be written has changed since this revision. */
  readonly unchangedSince?: number | undefined;
  /** The key prefixes of the Kubernetes API servers. Default: detected from the cluster's keys. */
  readonly roots?: readonly string[] | undefined;
  /** Called for each key that differs from the cluster: for the copies in file order, and then for the objects. */
  readonly visit?: ((item: PlanItem) => void) | undefined;
}

interface Layout {
  readonly file: ImportFile;
  readonly leases: LeasePolicy;
  readonly roots: readonly string[];
  /** The roots of the control planes that the cluster has. */
  readonly used: readonly string[];
}

export interface ImportPlan extends Layout, Pick<Plan, "pauses" | "warnings"> {
  readonly objects: Plan;
  /**
   * The cluster's revision when the comparison started, or 0 for a file without keys. A copy never overwrites a key
   * that was written after this revision.
   */
  readonly clusterRevision: number;
  readonly counts: Readonly<Record<Action | "unchanged", number>>;
  readonly largestWrite: Write | undefined;
}

export async function planImport(
  cluster: ClusterSource,
  file: ImportFile,
  options: ImportOptions = {},
): Promise<ImportPlan> {
  const { leases = "skip", signal, onProgress } = options;
  const { hasObjects, prefix } = await outlineOf(file);
  const roots =
    options.roots ??
    (hasObjects ? unitedRoots([...(await kubernetesRoots(cluster, { signal })), ...DEFAULT_ROOTS]) : []);
  const layout = {
    file,
    leases,
    roots,
    used: (await rootsInUse(cluster, roots, { signal, hidesAny: true })).flatMap(rootsOfCluster),
  };
  const state = new WantedState({
    deletesNew: false,
    isAsked: ({ resourcePrefix }) => prefix.startsWith(resourcePrefix),
  });
  const counts = countsOf([]);
  const tally = { leased: 0, keptLeases: 0, skippedLeases: 0, clusterRevision: 0 };
  let largestWrite: Write | undefined;
  const visit = (item: PlanItem): void => {
    counts[item.action]++;
    if (isWritten(item)) {
      if (item.wanted.goal !== "exists") requireUnchanged(item.before, options.unchangedSince);
      largestWrite = largerWrite(largestWrite, writeOf(item));
    }
    options.visit?.(item);
  };
  for await (const { copies, objects, revision, detached } of compareBatches(cluster.client, layout, options)) {
    tally.clusterRevision ||= revision;
    tally.leased += detached;
    tally.keptLeases += copies.filter((each) => isWritten(each) && each.before?.lease).length;
    tally.skippedLeases += copies.filter(({ reason }) => reason === LEASE_REASON).length;
    copies.forEach(visit);
    for (const difference of objects) state.add(difference);
  }
  const objects = await planWanted(state.all(), {
    cluster,
    clusterRevision: tally.clusterRevision,
    roots,
    signal,
    onProgress,
    isRestarted: options.isRestarted,
  });
  objects.items.forEach(visit);
  const { clusterRevision, leased, keptLeases, skippedLeases } = tally;
  const warnings: [boolean, string][] = [
    [skippedLeases > 0, `${skippedLeases} key(s) had a lease and are skipped; --leases=detach writes them without it`],
    [leased > 0, `${leased} key(s) lose their lease, and will not expire`],
    [keptLeases > 0, `${keptLeases} changed key(s) keep their current lease, and expire with it`],
    [
      hasObjects && largestWrite !== undefined && (file.revision === 0 || file.revision > clusterRevision),
      versionWarning(file.revision, clusterRevision),
    ],
  ];
  const extra = objects.items.filter(({ wanted }) => wanted.goal === "exists").length;
  return {
    ...layout,
    objects,
    clusterRevision,
    largestWrite,
    counts: { ...counts, unchanged: Object.values(counts).reduce((rest, count) => rest - count, file.count + extra) },
    pauses: objects.pauses,
    warnings: [
      ...file.warnings,
      ...warnings.filter(([applies]) => applies).map(([, text]) => text),
      ...objects.warnings,
    ],
  };
}

/**
 * Writes the plan's keys. The plan's file must still be open. Rejects with ToolError, or with its subclass
 * ConflictError if a key has changed.
 */
export async function applyImport(
  client: EtcdClient,
  plan: ImportPlan,
  options: ApplyOptions & PassOptions = {},
): Promise<WriteResult> {
  const { counts, objects, largestWrite } = plan;
  const writer = new Writer(client);
  requireWritable({ refused: counts.refuse, pauses: plan.pauses }, options);
  if (largestWrite === undefined) return { written: 0, transactions: 0 };
  await requirePermitted(writer, objects);
  await writer.requireFit(largestWrite);
  return await writer.run(counts.add + counts.change, async () => {
    await writePlan(writer, objects, { ...options, client });
    let added = countsOf(objects.items).add;
    for await (const { copies } of compareBatches(client, plan, options)) {
      const writes = copies.filter(isWritten).map(writeOf);
      for (const { current } of writes) requireUnchanged(current, plan.clusterRevision);
      added += writes.filter(({ current }) => current === undefined).length;
      if (added > counts.add) throw new ConflictError("keys were deleted after the plan was made");
      await writer.write(writes);
    }
  });
}

/** `prefix` is what all keys of the file begin with. */
async function outlineOf(file: ImportFile): Promise<{ hasObjects: boolean; prefix: string }> {
  let prefix: Uint8Array | undefined;
  let hasObjects = false;
  for await (const batch of file.batches()) {
    for (const record of batch) {
      prefix = record.key.subarray(0, sharedPrefixLength(prefix ?? record.key, record.key));
      hasObjects ||= mayBeObject(recordEntry(record));
    }
  }
  return { hasObjects, prefix: prefix === undefined ? "" : rawText(prefix) };
}

interface Batch {
  readonly copies: readonly PlanItem[];
  readonly objects: readonly Difference[];
  readonly revision: number;
  /** The number of keys that are written without the lease that they had. */
  readonly detached: number;
}

async function* compareBatches(
  client: EtcdClient,
  { file, leases, roots, used }: Layout,
  options: PassOptions,
): AsyncIterable<Batch> {
  const count = progressCounter(options);
  for await (const batch of file.batches()) {
    const differences: Difference[] = [];
    let [revision, detached] = [0, 0];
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
        if (live !== undefined && haveSameContents(live, record)) continue;
        if (record.isLeased && leases === "detach" && !live?.lease) detached++;
        const earlier = storedObject(recordEntry({ ...record, isLeased: record.isLeased && leases === "skip" }), roots);
        differences.push({ earlier, live: live && storedObject(live, roots) });
      }
    });
    const { objects = [], copies = [] } = Object.groupBy(differences, ({ earlier }) =>
      used.includes(earlier!.path?.root ?? "") ? "objects" : "copies",
    );
    yield { copies: copyItems(copies), objects, revision, detached };
  }
}

/** Only the values that the copies replace tell how those must be encrypted. */
function copyItems(differences: readonly Difference[]): PlanItem[] {
  const objects = new Map(differences.flatMap(({ live }) => (live ? [[live.key, live] as const] : [])));
  const encryptions = new LiveEncryption({ isSample: true });
  // Without a control plane there is no present, so Pods and Events are copied like any other key.
  const wanted = differences.map(
    ({ earlier }): Wanted => ({
      object: earlier!,
      goal: "equal",
      isCopy: true,
      skip: skipReason({ ...earlier!, path: undefined }),
    }),
  );
  for (const { path, entry } of objects.values()) if (path) encryptions.add(path.resourcePrefix, entry);
  return itemsOf(wanted, { objects, holders: [], encryptions }, { newUid: () => "", nowMs: 0 });
}

function versionWarning(fileRevision: number, clusterRevision: number): string {
  const cause =
    fileRevision === 0
      ? "if the objects are from another cluster, their resource versions may go down"
      : `resource versions go down: the file is from revision ${fileRevision}, and the cluster is at ${clusterRevision}`;
  return `${cause}. Restart the API servers, controllers and kubelets that knew the objects, or they keep stale caches`;
}
