/**
 * `etcdutl snapshot restore`: a new data directory from a snapshot, as the first member of a new cluster would have it after its first
 * entries: the database without the old members, a log that adds the new ones at term 1, a raft snapshot of that.
 *
 * Everything is checked before the first byte is written. All changes to the database are one commit, so it is walked once (the original
 * opens it four times). Source of behaviour: etcd etcdutl/snapshot/v3_snapshot.go (Restore).
 */
import { assert } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parseUrlList } from "../../base/go/go-url.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { saveConsistentIndex } from "../../core/apply/consistent-index.ts";
import { staticMembers } from "../../core/membership/bootstrap-members.ts";
import { addChange } from "../../core/membership/conf-change-context.ts";
import { confStateOf } from "../../core/membership/conf-state-json.ts";
import type { Member } from "../../core/membership/member.ts";
import { parseUrlsMap } from "../../core/membership/member-urls.ts";
import { saveMember, trimMembership } from "../../core/membership/membership-store.ts";
import { encodeV2Membership } from "../../core/membership/v2-snapshot.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { writeScheduledCompact } from "../../core/mvcc/compaction-marks.ts";
import { isRevisionKey, mainOf, revisionKey } from "../../core/mvcc/revision-key.ts";
import type { StoredEntry } from "../../core/mvcc/stored-entry.ts";
import { withClosing } from "../../io/closing.ts";
import { bootstrapRefusal } from "../../net/peer/verify-bootstrap.ts";
import { Metadata } from "../../proto/generated/etcdserver.ts";
import { ConfChange, Entry, EntryType } from "../../proto/generated/raft.ts";
import { BoltBackend } from "../../storage/bolt/backend.ts";
import { makeDurableDirectory, RESTORE_MARK } from "../../storage/data-dir.ts";
import { Snapshotter } from "../../storage/snap/snapshotter.ts";
import { Wal } from "../../storage/wal/wal.ts";
import { databasePath, joinPath, type ToolEnvironment, ToolError, withOpenErrors } from "../tool-environment.ts";
import { RestoreStaging, requireVacant } from "./restore-staging.ts";
import { copySnapshot, openSnapshot } from "./snapshot-copy.ts";

export interface RestoreOptions {
  readonly snapshotPath: string;
  readonly name: string;
  readonly dataDir: string;
  /** Empty: `<dataDir>/member/wal`. */
  readonly walDir: string;
  readonly peerURLs: readonly string[];
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly skipHashCheck: boolean;
  /** Accepted and logged: there is no memory map here. */
  readonly initialMemoryMapBytes: bigint;
  /** How much the latest revision grows; what is before is marked as compacted. 0: not at all. */
  readonly revisionBump: number;
}

/** Memory for pages while the database is rewritten; the walk reads each page once. */
const CACHE_BYTES = 32 << 20;
const TERM = 1;

interface RestorePlan {
  readonly members: readonly Member[];
  readonly clusterId: bigint;
  readonly local: Member;
}

/** Throws ToolError with the original's text. */
export async function restoreSnapshot(environment: ToolEnvironment, options: RestoreOptions): Promise<void> {
  const { fileSystem, logger } = environment;
  const plan = await planRestore(environment, options);
  const { dataDir } = options;
  await requireVacant(fileSystem, dataDir);
  const walDir = options.walDir === "" ? joinPath(dataDir, "member", "wal") : options.walDir;
  if ((await fileSystem.stat(walDir)) !== undefined) throw new ToolError(`wal-dir ${goQuote(walDir)} exists`);
  const snapDir = joinPath(dataDir, "member", "snap");
  const fields = {
    caller: "snapshot/v3_snapshot.go",
    path: options.snapshotPath,
    "wal-dir": walDir,
    "data-dir": dataDir,
    "snap-dir": snapDir,
    "initial-memory-map-size": options.initialMemoryMapBytes,
  };
  logger.info("restoring snapshot", fields);
  const source = await openSnapshot(fileSystem, options.snapshotPath, options.skipHashCheck);
  await withClosing(source.file, async () => {
    const staging = await RestoreStaging.claim(fileSystem, dataDir);
    await withClosing(staging, async () => {
      await copySnapshot(fileSystem, source, staging.databasePath);
      await rewriteDatabase(environment, staging.databasePath, plan, options.revisionBump);
      await staging.install(databasePath(dataDir));
      await writeLog(environment, { walDir, snapDir }, plan);
      await staging.finish();
    });
  });
  logger.info("restored snapshot", fields);
}

/** The members of the new cluster, or the reason why these flags make none. */
async function planRestore(environment: ToolEnvironment, options: RestoreOptions): Promise<RestorePlan> {
  const peerUrls = parseUrlList(options.peerURLs);
  if (!peerUrls.ok) throw new ToolError(peerUrls.reason);
  const cluster = parseUrlsMap(options.initialCluster);
  if (!cluster.ok) throw new ToolError(cluster.reason);
  const config = { name: options.name, advertisePeerUrls: peerUrls.urls, discovery: { endpoints: [] } };
  const refusal = await bootstrapRefusal(config, cluster.members, environment.resolve);
  if (refusal !== undefined) throw new ToolError(refusal);
  const planned = staticMembers(cluster.members, options.initialClusterToken);
  if (!planned.ok) throw new ToolError(planned.reason);
  const local = planned.members.find((member) => member.name === options.name);
  assert(local !== undefined, "a cluster that was not refused has the local member");
  return { members: planned.members, clusterId: planned.clusterId, local };
}

async function rewriteDatabase(
  environment: ToolEnvironment,
  path: string,
  plan: RestorePlan,
  revisionBump: number,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  let latest = 0;
  const noteLatest = (bucket: string, { key }: StoredEntry): void => {
    if (bucket === Bucket.Key && isRevisionKey(key)) latest = mainOf(key);
  };
  const options = { fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES };
  const backend = await withOpenErrors(BoltBackend.open(options, revisionBump > 0 ? noteLatest : undefined));
  await withClosing(backend, async () => {
    const revision = latest + revisionBump;
    // Before the first write: a backend cannot be closed in the middle of a batch.
    if (!Number.isSafeInteger(revision)) throw new ToolError(`revision ${latest} cannot grow by ${revisionBump}`);
    logger.info("Trimming membership information from the backend...", { caller: "schema/membership.go" });
    trimMembership(backend);
    if (revisionBump > 0) {
      logger.info("bumping latest revision", {
        caller: "snapshot/v3_snapshot.go",
        "latest-revision": latest,
        "bump-amount": revisionBump,
        "new-latest-revision": revision,
      });
      backend.put(Bucket.Key, revisionKey(revision, 0), new Uint8Array(0));
      logger.info("marking revision compacted", { caller: "snapshot/v3_snapshot.go", revision });
      writeScheduledCompact(backend, revision);
    }
    for (const member of plan.members) {
      saveMember(backend, member);
      logger.info("added member", {
        caller: "membership/cluster.go",
        "cluster-id": idHex(plan.clusterId),
        "local-member-id": "0",
        "added-peer-id": idHex(member.id),
        "added-peer-peer-urls": member.peerURLs,
        "added-peer-is-learner": false,
      });
    }
    saveConsistentIndex(backend, plan.members.length, TERM);
    backend.endBatch();
  });
}

async function writeLog(
  environment: ToolEnvironment,
  { walDir, snapDir }: { readonly walDir: string; readonly snapDir: string },
  plan: RestorePlan,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  const { members, local, clusterId } = plan;
  // It did not exist before: this is our own database, when the flag named a folder above it.
  const found = (await fileSystem.stat(walDir)) === undefined ? [] : await fileSystem.list(walDir);
  const names = found.filter((name) => name !== RESTORE_MARK);
  if (names.length > 0)
    throw new ToolError(`expected ${goQuote(walDir)} to be empty, got [${names.map(goQuote).join(" ")}]`);
  const metadata = Metadata.encode({ nodeID: local.id, clusterID: clusterId });
  await makeDurableDirectory(fileSystem, parentOf(walDir));
  const wal = await Wal.create({ fileSystem, clock, log: logger, directory: walDir, failsWhenFull: true }, metadata);
  await withClosing(wal, async () => {
    const entries = members.map((member, i) =>
      Entry.create({
        type: EntryType.EntryConfChange,
        term: TERM,
        index: i + 1,
        data: ConfChange.encode(ConfChange.create(addChange(member))),
      }),
    );
    const commit = entries.length;
    await wal.save({ term: TERM, vote: members[0]!.id, commit }, entries);
    const confState = confStateOf(members);
    const snapshotter = new Snapshotter({ fileSystem, log: logger, directory: snapDir });
    await snapshotter.save({
      data: encodeV2Membership({ members, removedIds: [], version: undefined }),
      metadata: { confState, index: commit, term: TERM },
    });
    await wal.saveSnapshot({ index: commit, term: TERM, confState });
  });
}
