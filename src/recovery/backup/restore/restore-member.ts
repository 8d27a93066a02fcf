/**
 * The restore (ADR 0062). `snapshot restore`, `backup restore`, `recover` and a new cluster's first start all run it.
 * They differ in the source, and in how the members are named (`restore-options.ts`).
 *
 * The new database is built and verified next to any old data, which is moved aside only afterwards. So a rejected
 * restore, or a damaged source, leaves the member unchanged.
 */
import { resolve, sep } from "node:path";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { sleep } from "../../../base/io/clock.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import { joinPath } from "../../../base/io/join-path.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { parentOf } from "../../../base/text/parent-path.ts";
import { BoltBackend } from "../../../etcd/disk/bolt/backend.ts";
import type { EntryVisitor } from "../../../etcd/disk/bolt/bolt-open.ts";
import { databasePath, makeDurableDirectory } from "../../../etcd/disk/data-dir.ts";
import { type ToolEnvironment, withOpenErrors } from "../../../etcd/disk/tool-environment.ts";
import { loadMembers } from "../../../etcd/state/membership/membership-store.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../../etcd/state/mvcc/key-value.ts";
import { isRevisionKey, mainOf } from "../../../etcd/state/mvcc/revision-key.ts";
import { DEFAULT_PEER_URL, showsKubernetes } from "../../offline/snapshot/restore-advice.ts";
import { requireCorrectDirectoryLevel } from "../../offline/snapshot/restore-place.ts";
import { requireVacant, requireVacantLog, type Staging, withStaging } from "../../offline/snapshot/restore-staging.ts";
import {
  clearSpaceAlarms,
  firstMissing,
  handOverMember,
  type NewCluster,
  rewriteDatabase,
  writeLog,
} from "../../offline/snapshot/restored-files.ts";
import { startObstacles } from "../../offline/start-obstacles.ts";
import { SET_ASIDE_FOLDER } from "../../rules/markers.ts";
import { addressesOf, type Origin, saveOrigin } from "../lineage/origin.ts";
import { type MemberNaming, namingByFlags, namingBySource } from "./member-naming.ts";
import { chooseBump } from "./new-revision.ts";
import { requireNewest } from "./newest-state.ts";
import { logDir, type MemberDirs, readMovedData, setOldDataAside, withOldDataLocked } from "./old-data.ts";
import type { NamedBySource, Restored, RestoreOptions, RestoreSource, SourceFindings } from "./restore-options.ts";

/** The page cache size while the database is rewritten. It can be small, because the walk reads each page once. */
const CACHE_BYTES = 32 << 20;
/** etcd tries a locked database again every 50 ms. */
const LOCK_WAITER_MS = 250;

interface Built {
  readonly result: Omit<Restored, "aside">;
  readonly origin: Origin | undefined;
  readonly obstacles: readonly string[];
}

/** Restores one member. Rejects with ToolError or FileError. */
export function restoreMember(
  environment: ToolEnvironment,
  options: NamedBySource,
  source: RestoreSource,
): Promise<Restored & SourceFindings>;
export function restoreMember(
  environment: ToolEnvironment,
  options: RestoreOptions,
  source: RestoreSource,
): Promise<Restored>;
export async function restoreMember(
  environment: ToolEnvironment,
  options: RestoreOptions,
  source: RestoreSource,
): Promise<Restored> {
  const { fileSystem } = environment;
  const { dataDir, walDir } = options;
  const naming =
    "seats" in options ? namingBySource(environment, options, source) : await namingByFlags(environment, options);
  const check = (): Promise<void> => requireDirectories(fileSystem, options);
  await check();
  const dataRoot = await firstMissing(environment, dataDir);
  const logRoots = walDir === "" ? [] : [await firstMissing(environment, walDir)];
  await source.check?.();
  const use = async (staging: Staging): Promise<Restored> => {
    const { result, origin, obstacles } = await withOldDataLocked(environment, options, async () => {
      const path = staging.databasePath;
      await source.fill(path);
      if ("seats" in options && options.newest !== undefined)
        await requireNewest(environment, options, options.newest, { path, clusterId: source.clusterId });
      return await build(environment, path, { options, source, naming });
    });
    // An etcd that waits for the lock has the old database open, and would go on with it after the move. Leave the lock
    // free for a moment, so that it shows itself. In an empty directory, too, a member may have started meanwhile.
    await source.release?.();
    if ((await fileSystem.stat(databasePath(dataDir))) !== undefined) await sleep(environment.clock, LOCK_WAITER_MS);
    const aside = await withOldDataLocked(environment, options, () =>
      install(environment, staging, options, result, origin),
    );
    for (const obstacle of obstacles) environment.logger.warn(obstacle);
    const added = aside === undefined ? [] : [joinPath(dataDir, SET_ASIDE_FOLDER)];
    await handOverMember(environment, { dataDir, dataRoot, logRoots, added });
    if (aside !== undefined) await requireUnused(environment, aside);
    return { ...result, aside };
  };
  return await withStaging(fileSystem, dataDir, { check, use });
}

/** Drops etcdutl's info messages, for a command whose own report they would bury. */
export function withWarningsOnly(environment: ToolEnvironment): ToolEnvironment {
  return { ...environment, logger: { ...SILENT_LOGGER, warn: environment.logger.warn.bind(environment.logger) } };
}

async function requireDirectories(fileSystem: FileSystem, options: RestoreOptions): Promise<void> {
  const { dataDir, walDir } = options;
  if ("seats" in options) {
    for (const path of walDir === "" ? [dataDir] : [dataDir, walDir])
      if ((await fileSystem.stat(path))?.isDirectory === false) throw new ToolError(`${goQuote(path)} is no directory`);
    await requireCorrectDirectoryLevel(fileSystem, dataDir);
  } else {
    await requireVacant(fileSystem, dataDir);
    await requireVacantLog(fileSystem, logDir(options), dataDir);
  }
  const holds = (path: string): boolean => `${resolve(path)}${sep}`.startsWith(`${resolve(walDir)}${sep}`);
  if (walDir !== "" && holds(parentOf(databasePath(dataDir))))
    throw new ToolError(`--wal-dir needs a directory of its own, but ${goQuote(walDir)} would hold the database`);
}

/** Decides the members and the revision, and writes them to the source's database at `path`, in one commit. */
async function build(
  environment: ToolEnvironment,
  path: string,
  { options, source, naming }: { options: RestoreOptions; source: RestoreSource; naming: MemberNaming },
): Promise<Built> {
  const { fileSystem, clock, logger } = environment;
  const named = await naming(path);
  const moved = await readMovedData(environment, options.dataDir, named.peerURLs);
  let latest = 0;
  let isKubernetes = false;
  const kv = new KeyValueReader();
  const visit: EntryVisitor = (bucket, entry) => {
    source.checkEntry?.(bucket, entry);
    if (bucket !== Bucket.Key || !isRevisionKey(entry.key)) return;
    latest = mainOf(entry.key);
    isKubernetes ||= kv.parse(entry.value) && showsKubernetes(kv.key);
  };
  const backend = await withOpenErrors(
    BoltBackend.open({ fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES }, visit),
  );
  return await withClosing(backend, async () => {
    const { scheduled = 0, finished = 0 } = readCompactionMarks(backend);
    const revision = Math.max(1, latest, scheduled, finished);
    const localSeen = Math.max(
      0,
      ...[...named.known.filter(({ hasRun }) => hasRun), ...moved].map((each) => each.revision ?? 0),
    );
    // Nothing may throw after the first write: a backend cannot be closed between a write and its `endBatch()`.
    const { amount, needed } = chooseBump({
      latest,
      requested: options.revisionBump,
      sourceSeen: Math.max(revision, source.seenRevision ?? 0),
      localSeen,
      peers: named.peers,
      nowMs: clock.wallNow(),
      agreedMs: source.agreedMs ?? named.agreedMs,
    });
    const cluster = named.cluster({ latest, amount });
    if (needed !== undefined) throw revisionRefusal(localSeen, needed, options);
    // Every restore without a peer URL stores the default one, so that says nothing about where a cluster runs.
    const origin = source.origin(addressesOf(loadMembers(backend).values()).filter((url) => url !== DEFAULT_PEER_URL));
    // Alarms affect how entries are applied. Independent peers may be restored by etcd's etcdutl, which keeps them.
    if (named.peers !== "independent") clearSpaceAlarms(environment, backend);
    rewriteDatabase(environment, backend, cluster, { latest, amount });
    const newRevision = amount === 0 ? revision : latest + amount;
    const result = { revision, ...cluster, revisionBump: amount, newRevision, isKubernetes };
    return { result, origin, obstacles: startObstacles(backend) };
  });
}

function revisionRefusal(seen: number, needed: number, options: RestoreOptions): ToolError {
  const flags = `--bump-revision=${needed}`;
  return new ToolError(
    `this member's old data shows that clients have seen revision ${seen}, which this restore would repeat`,
  ).withHint(
    "seats" in options
      ? `begin again on the first machine with ${flags}, and restore all members.`
      : `restore all members, also those that are done, with ${flags} --mark-compacted.`,
  );
}

/** Throws ToolError if an etcd was started just as the files moved, and has the old database now. */
async function requireUnused(environment: ToolEnvironment, aside: MemberDirs): Promise<void> {
  await sleep(environment.clock, LOCK_WAITER_MS);
  await withOldDataLocked(environment, aside, async () => undefined).catch((error: unknown) => {
    if (!(error instanceof ToolError)) throw error;
    throw new ToolError(
      `a member was started during the restore, and runs on the old database in ${goQuote(aside.dataDir)}`,
    ).withHint("stop it, and keep it from restarting. Then restore all members again.");
  });
}

async function install(
  environment: ToolEnvironment,
  staging: Staging,
  options: RestoreOptions,
  cluster: NewCluster,
  origin: Origin | undefined,
): Promise<MemberDirs | undefined> {
  const { fileSystem } = environment;
  const { dataDir } = options;
  return await staging.whileUnfinished(async (mark) => {
    const aside = "seats" in options ? await setOldDataAside(environment, options, mark) : undefined;
    const snapDir = parentOf(databasePath(dataDir));
    await makeDurableDirectory(fileSystem, snapDir);
    await fileSystem.rename(staging.databasePath, databasePath(dataDir));
    await fileSystem.syncDirectory(snapDir);
    await writeLog(environment, { walDir: logDir(options), snapDir }, cluster);
    if (origin !== undefined) await saveOrigin(fileSystem, dataDir, origin);
    return aside;
  });
}
