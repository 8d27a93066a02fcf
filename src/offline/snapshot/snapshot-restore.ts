/**
 * `etcdutl snapshot restore`: creates a data directory from a snapshot, in the state that a founding member of a new
 * cluster has after its first entries. It contains the database without the old members, a WAL that adds the new
 * members at term 1, and a Raft snapshot of that state.
 *
 * The options are checked before anything is written. All changes to the database form one commit, so the database is
 * walked once (etcdutl opens it four times). Source of behaviour: etcd etcdutl/snapshot/v3_snapshot.go (Restore).
 */

import { assert } from "../../base/assert.ts";
import { idHex } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { parseUrlList } from "../../base/go/go-url.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { AlarmStore } from "../../core/alarm/alarm-store.ts";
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
import type { FileSystem } from "../../io/file-system.ts";
import { joinPath } from "../../io/join-path.ts";
import { bootstrapRefusal } from "../../net/peer/verify-bootstrap.ts";
import { Metadata } from "../../proto/generated/etcdserver.ts";
import { ConfChange, Entry, EntryType } from "../../proto/generated/raft.ts";
import { AlarmType } from "../../proto/generated/rpc.ts";
import { BoltBackend } from "../../storage/bolt/backend.ts";
import type { EntryVisitor } from "../../storage/bolt/bolt-open.ts";
import { databasePath, makeDurableDirectory, RESTORE_MARK } from "../../storage/data-dir.ts";
import { writeMarker } from "../../storage/marker-file.ts";
import { Snapshotter } from "../../storage/snap/snapshotter.ts";
import { Wal } from "../../storage/wal/wal.ts";
import { handOver, ownerOf } from "../ownership.ts";
import { startObstacles } from "../start-obstacles.ts";
import { type ToolEnvironment, withOpenErrors } from "../tool-environment.ts";
import { listContents, RestoreStaging, requireVacant, requireVacantLog } from "./restore-staging.ts";
import { copySnapshot, openSnapshot, stripHash } from "./snapshot-copy.ts";
import { identifySnapshot } from "./snapshot-format.ts";
import { unpackSnapshot } from "./unpack.ts";

export interface RestoreOptions {
  readonly snapshotPath: string;
  readonly name: string;
  readonly dataDir: string;
  /** The WAL directory. An empty string means `<dataDir>/member/wal`. */
  readonly walDir: string;
  readonly peerURLs: readonly string[];
  readonly initialCluster: string;
  readonly initialClusterToken: string;
  readonly skipHashCheck: boolean;
  /** Only logged, for compatibility. This implementation does not memory-map the database. */
  readonly initialMemoryMapBytes: bigint;
  /** The amount to add to the latest revision. All earlier revisions are then marked as compacted. 0 disables both. */
  readonly revisionBump: number;
  /** Called for every database entry. It throws for an entry that would prevent a member from starting. */
  readonly checkEntry?: EntryVisitor | undefined;
  /**
   * Returns the record of which backup the restored data came from (`origin.ts`). Called after the database is written.
   */
  readonly origin?: (() => { readonly kind: string }) | undefined;
}

/** The page cache size while the database is rewritten. It can be small, because the walk reads each page once. */
const CACHE_BYTES = 32 << 20;
const TERM = 1;

export interface RestorePlan {
  readonly members: readonly Member[];
  readonly clusterId: bigint;
  readonly local: Member;
}

/** Writes the database, without a SHA-256 trailer, to `stagedPath` in the data directory. */
export type Fill = (stagedPath: string) => Promise<void>;

/**
 * Restores a snapshot file. Throws ToolError with etcdutl's message. A compressed snapshot needs no space outside the
 * data directory.
 */
export function restoreSnapshot(environment: ToolEnvironment, options: RestoreOptions): Promise<void> {
  return restore(environment, options, (build) => withSnapshotSource(environment.fileSystem, options, build));
}

/** Checks that the file is a snapshot, and then calls `build` with a function that copies or unpacks it. */
export async function withSnapshotSource(
  fileSystem: FileSystem,
  { snapshotPath: path, skipHashCheck }: Pick<RestoreOptions, "snapshotPath" | "skipHashCheck">,
  build: (fill: Fill) => Promise<void>,
): Promise<void> {
  const compression = await identifySnapshot(fileSystem, path);
  if (compression === undefined) {
    const source = await openSnapshot(fileSystem, path, skipHashCheck);
    return await withClosing(source.file, () => build((target) => copySnapshot(fileSystem, source, target)));
  }
  await build(async (target) => {
    await unpackSnapshot(fileSystem, { path, compression }, target);
    await stripHash(fileSystem, target, skipHashCheck);
  });
}

/** Like {@link restoreSnapshot}, for a database that `fill` produces. `snapshotPath` is only logged. */
export function restoreDatabase(environment: ToolEnvironment, options: RestoreOptions, fill: Fill): Promise<void> {
  return restore(environment, options, (build) => build(fill));
}

/**
 * Runs a restore. `withSource` is called once the options are checked, and may reject its input before `build` creates
 * any file.
 */
async function restore(
  environment: ToolEnvironment,
  options: RestoreOptions,
  withSource: (build: (fill: Fill) => Promise<void>) => Promise<void>,
): Promise<void> {
  const { fileSystem, logger } = environment;
  const plan = await planRestore(environment, options);
  const { dataDir } = options;
  await requireVacant(fileSystem, dataDir);
  const walDir = options.walDir === "" ? joinPath(dataDir, "member", "wal") : options.walDir;
  await requireVacantLog(fileSystem, walDir, dataDir);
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
  const logRoots = options.walDir === "" ? [] : [await firstMissing(environment, walDir)];
  const dataRoot = await firstMissing(environment, dataDir);
  let obstacles: readonly string[] = [];
  await withSource(async (fill) => {
    const staging = await RestoreStaging.claim(fileSystem, dataDir);
    await withClosing(staging, async () => {
      await fill(staging.databasePath);
      obstacles = await rewriteDatabase(environment, staging.databasePath, plan, options);
      await staging.install(databasePath(dataDir));
      await requireNoFiles(fileSystem, walDir);
      await writeLog(environment, { walDir, snapDir }, plan);
      if (options.origin !== undefined)
        await writeMarker({ fileSystem, dirs: { root: dataDir } }, "origin", JSON.stringify(options.origin()));
      await staging.finish();
    });
  });
  logger.info("restored snapshot", fields);
  for (const obstacle of obstacles) logger.warn(obstacle);
  await handOverMember(environment, { dataDir, dataRoot, logRoots, added: [] });
}

/** Gives the new files to the owner of the data directory. `dataRoot` and `logRoots` come from {@link firstMissing}. */
export async function handOverMember(
  environment: ToolEnvironment,
  paths: Record<"dataDir" | "dataRoot", string> & Record<"logRoots" | "added", readonly string[]>,
): Promise<void> {
  const { dataDir, dataRoot, logRoots, added } = paths;
  const owner = await ownerOf(environment, dataDir);
  if (owner !== undefined) await handOver(environment, [joinPath(dataDir, "member"), ...logRoots, ...added], owner);
  if (owner?.uid === 0 && process.geteuid?.() === 0)
    environment.logger.warn(
      `the files belong to root. If etcd runs as another user, run: ${shellCommand(changing`chown -R USER: ${dataRoot} ${logRoots}`)}`,
    );
}

/** Returns the topmost directory that creating `path` would create, or `path` itself if it exists. */
export async function firstMissing(environment: ToolEnvironment, path: string): Promise<string> {
  const parent = parentOf(path);
  const hasParent = parent === path || (await environment.fileSystem.stat(parent)) !== undefined;
  return hasParent ? path : await firstMissing(environment, parent);
}

/** Derives the new cluster's members from the flags. Throws ToolError if the flags are invalid. */
async function planRestore(environment: ToolEnvironment, options: RestoreOptions): Promise<RestorePlan> {
  const peerUrls = parseUrlList(options.peerURLs);
  if (!peerUrls.ok) throw new ToolError(peerUrls.reason);
  const cluster = parseUrlsMap(options.initialCluster);
  if (!cluster.ok) throw new ToolError(cluster.reason);
  const config = { name: options.name, advertisePeerUrls: peerUrls.urls, discovery: { endpoints: [] } };
  const refusal = await bootstrapRefusal(config, cluster.members, environment.resolve);
  if (refusal !== undefined) {
    const entry = shellCommand([options.peerURLs.map((url) => `${options.name}=${url}`).join(",")]);
    throw new ToolError(refusal).withHint(
      `--initial-cluster must list --name with its --initial-advertise-peer-urls, here ${entry}. ` +
        "To take all three from the source, give --member in place of them.",
    );
  }
  const planned = staticMembers(cluster.members, options.initialClusterToken);
  if (!planned.ok) throw new ToolError(planned.reason);
  const local = planned.members.find((member) => member.name === options.name);
  assert(local !== undefined, "a cluster that was not refused has the local member");
  return { members: planned.members, clusterId: planned.clusterId, local };
}

/**
 * Replaces the membership in the database and applies the revision bump. Resolves to the {@link startObstacles} that
 * remain.
 */
export async function rewriteDatabase(
  environment: ToolEnvironment,
  path: string,
  plan: RestorePlan,
  { revisionBump, checkEntry }: Pick<RestoreOptions, "revisionBump" | "checkEntry">,
): Promise<string[]> {
  const { fileSystem, clock, logger } = environment;
  let latest = 0;
  const noteLatest = (bucket: string, entry: StoredEntry): void => {
    checkEntry?.(bucket, entry);
    const { key } = entry;
    if (bucket === Bucket.Key && isRevisionKey(key)) latest = mainOf(key);
  };
  const options = { fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES };
  const backend = await withOpenErrors(BoltBackend.open(options, revisionBump > 0 ? noteLatest : checkEntry));
  return await withClosing(backend, async () => {
    const revision = latest + revisionBump;
    // Check before the first write, because a backend cannot be closed between a write and its `endBatch()`.
    if (!Number.isSafeInteger(revision)) throw new ToolError(`revision ${latest} cannot grow by ${revisionBump}`);
    // Clear alarms only for a single-member cluster. Alarms affect how entries are applied, and other members may be
    // restored by etcd's own etcdutl, which keeps them, so the members would diverge.
    if (plan.members.length === 1) clearSpaceAlarms(environment, backend);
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
    return startObstacles(backend);
  });
}

function clearSpaceAlarms({ logger }: ToolEnvironment, backend: BoltBackend): void {
  const alarms = new AlarmStore(backend);
  if (!alarms.isRaised(AlarmType.NOSPACE)) return;
  for (const { memberID, alarm } of alarms.get(AlarmType.NOSPACE)) alarms.deactivate(memberID, alarm);
  logger.warn(
    `cleared the snapshot's NOSPACE alarm. It returns unless --quota-backend-bytes is above ${humanBytes(backend.sizeBytes)}; ` +
      "in that case `etcdctl doctor` prints the commands that shrink the database",
  );
}

/**
 * Checks that the WAL directory is still empty. If --wal-dir names a parent of the database, it now contains that
 * database.
 */
async function requireNoFiles(fileSystem: FileSystem, walDir: string): Promise<void> {
  const found = (await fileSystem.stat(walDir)) === undefined ? [] : await listContents(fileSystem, walDir);
  const names = found.filter((name) => name !== RESTORE_MARK);
  if (names.length > 0)
    throw new ToolError(`expected ${goQuote(walDir)} to be empty, got [${names.map(goQuote).join(" ")}]`);
}

export async function writeLog(
  environment: ToolEnvironment,
  { walDir, snapDir }: { readonly walDir: string; readonly snapDir: string },
  plan: RestorePlan,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  const { members, local, clusterId } = plan;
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
    await wal.save({ term: TERM, vote: members.find(({ isLearner }) => !isLearner)!.id, commit }, entries);
    const confState = confStateOf(members);
    const snapshotter = new Snapshotter({ fileSystem, log: logger, directory: snapDir });
    await snapshotter.save({
      data: encodeV2Membership({ members, removedIds: [], version: undefined }),
      metadata: { confState, index: commit, term: TERM },
    });
    await wal.saveSnapshot({ index: commit, term: TERM, confState });
  });
}
