/**
 * A member's replicated state, backed by one database file: the MVCC store, leases, users, alarms and membership, and
 * the applier that changes them. The state is opened at startup, and again when a snapshot from the leader replaces the
 * database.
 */

import type { Crc32c } from "../../base/crc32c.ts";
import { inTurns } from "../../base/io/clock.ts";
import { closeAfterFailure } from "../../base/io/closing.ts";
import type { ResponseHeader } from "../../base/proto/generated/rpc.ts";
import { versionText } from "../../base/text/semver.ts";
import type { ClientMemory } from "../../wire/socket/client-memory.ts";
import { BoltBackend } from "../disk/bolt/backend.ts";
import type { BackendOptions } from "../disk/bolt/backend-options.ts";
import { crc32c } from "../disk/crc32c.ts";
import { AlarmStore } from "../state/alarm/alarm-store.ts";
import { Applier } from "../state/apply/applier.ts";
import { type ConsistentIndex, loadConsistentIndex } from "../state/apply/consistent-index.ts";
import type { QuotaReserve } from "../state/apply/quota-cost.ts";
import { BackendQuota } from "../state/apply/quota-cost.ts";
import { AuthStore, type TokenKeeper } from "../state/auth/auth-store.ts";
import type { ResponseHeaderEncoder } from "../state/kv/response-header.ts";
import { Lessor } from "../state/lease/lessor.ts";
import { RaftCluster } from "../state/membership/cluster.ts";
import type { Member } from "../state/membership/member.ts";
import type { Backend } from "../state/mvcc/backend.ts";
import type { CompactionJob } from "../state/mvcc/compaction.ts";
import type { LeaseHooks } from "../state/mvcc/lease-hooks.ts";
import type { Store, StoreParts } from "../state/mvcc/store.ts";
import { type RestoredStore, StoreRestore } from "../state/mvcc/store-restore.ts";
import { discoverAllRoots } from "../state/usage/root-discovery.ts";
import { detectStorageVersion } from "../state/version/storage-version.ts";
import { type MemberConfig, minLeaseTtlSeconds } from "./config/member-config.ts";
import { prefixLimits } from "./config/prefix-limits.ts";
import { entryCheck } from "./entry-check.ts";
import type { MemberEnvironment } from "./member-environment.ts";
import { MemoryGauge } from "./memory-gauge.ts";
import { IndexLoader } from "./saved-index/load-index.ts";
import { StateSamples } from "./state-samples.ts";

/**
 * An opened database with its key index and leases. The member ID and the cluster ID are not known yet at this stage.
 */
export interface OpenDatabase {
  readonly backend: BoltBackend;
  readonly store: Store;
  readonly lessor: Lessor;
  readonly resumedCompaction: CompactionJob | undefined;
  readonly consistent: ConsistentIndex;
  /** True if some keys refer to a lease that does not exist. */
  readonly hasOrphans: boolean;
}

/**
 * The store's dependencies. The scan that rebuilds the store needs this object first, so `backend` and `leases` are set
 * afterwards.
 */
class LateParts implements StoreParts {
  backend!: Backend;
  leases!: LeaseHooks;
  readonly crc32c: Crc32c = crc32c;
  readonly watchedPrefixes: readonly string[];

  constructor(config: MemberConfig) {
    this.watchedPrefixes = prefixLimits(config).map(({ prefix }) => prefix);
  }
}

const KEYS_PER_SLICE = 2000;
const LEASES_PER_SLICE = 2000;

/**
 * Opens the database, and rebuilds the key index during the same scan, yielding to the event loop as it goes. At
 * startup a saved index is loaded instead, if there is one. Rejects with the storage layer's typed errors.
 */
export async function openDatabase(environment: MemberEnvironment, isStart: boolean): Promise<OpenDatabase> {
  const { config, clock, fileSystem, logger, metrics } = environment;
  const path = environment.dirs.db;
  const startMs = clock.now();
  const parts = new LateParts(config);
  // Build the index in bulk only at startup. A bulk build blocks the event loop, which a running member that installs a
  // snapshot cannot afford.
  const restore = new StoreRestore(parts, isStart ? config.bulkRestoreKeysMin : undefined);
  const loader = isStart ? new IndexLoader(environment, parts.watchedPrefixes) : undefined;
  const options: BackendOptions = {
    fileSystem,
    clock,
    logger,
    path,
    batchIntervalMs: config.backendBatchIntervalMs,
    batchIntervalMaxMs: config.backendBatchIntervalMaxMs,
    batchLimit: config.backendBatchLimit,
    batchBytes: config.backendBatchBytes,
    waitingWritesMax: config.backendWaitingWrites,
    unsafeNoFsync: config.unsafeNoFsync,
    cacheBytes: config.backendCacheBytes,
    onFatal: environment.onFatal,
    onDamage: () => environment.onDamage?.(),
    onOutOfSpace: (outOfSpace) => {
      if (outOfSpace) logger.warn("the disk is full: writes are refused until there is space again", { path });
      else logger.info("the disk has space again: writes are accepted", { path });
    },
    observer: {
      commit: (seconds) => metrics.backendCommitSeconds.observe(seconds),
      spill: (seconds) => metrics.backendSpillSeconds.observe(seconds),
      write: (seconds) => metrics.backendWriteSeconds.observe(seconds),
      defragment: (seconds) => metrics.backendDefragSeconds.observe(seconds),
      snapshot: (seconds) => metrics.backendSnapshotSeconds.observe(seconds),
    },
  };
  const backend = await BoltBackend.open(options, entryCheck(path, restore), loader);
  logger.info("opened backend db", { path, took: `${(clock.now() - startMs).toFixed(3)}ms` });
  if (!backend.hasChecksums)
    logger.info("the database is not covered by checksums yet; its next defragmentation adds them", { path });
  try {
    const finishing = loader?.store?.finish(parts, KEYS_PER_SLICE) ?? restore.finish(KEYS_PER_SLICE);
    return await loadDatabase(environment, backend, finishing, parts);
  } catch (error) {
    await closeAfterFailure(backend);
    throw error;
  }
}

/** Finishes opening the database after the scan of its keys: loads the leases, and completes the store. */
async function loadDatabase(
  { config, clock, logger }: MemberEnvironment,
  backend: BoltBackend,
  finishing: Generator<void, RestoredStore, void>,
  parts: LateParts,
): Promise<OpenDatabase> {
  const lessor = new Lessor({
    backend,
    minTtlSeconds: minLeaseTtlSeconds(config),
    checkpointIntervalMs: config.features.LeaseCheckpoint ? config.leaseCheckpointMs : Number.POSITIVE_INFINITY,
  });
  await inTurns(clock, lessor.load(LEASES_PER_SLICE));
  parts.backend = backend;
  parts.leases = lessor;
  const { store, resumed, orphans } = await inTurns(clock, finishing);
  await inTurns(clock, discoverAllRoots(store));
  for (const { lease } of orphans.slice(0, 100))
    logger.error("failed to attach a lease", {
      "lease-id": lease.toString(16).padStart(16, "0"),
      error: "lease not found",
    });
  backend.endBatch();
  logger.info("kvstore restored", { "current-rev": store.revision });
  const consistent = loadConsistentIndex(backend);
  return { backend, store, lessor, resumedCompaction: resumed, consistent, hasOrphans: orphans.length > 0 };
}

export class MemberState {
  readonly backend: BoltBackend;
  readonly store: Store;
  readonly lessor: Lessor;
  readonly auth: AuthStore;
  readonly alarms: AlarmStore;
  readonly cluster: RaftCluster;
  readonly quota: BackendQuota;
  readonly header: ResponseHeaderEncoder;
  readonly memory: MemoryGauge;
  readonly applier: Applier;
  readonly samples: StateSamples = new StateSamples();
  readonly resumedCompaction: CompactionJob | undefined;
  readonly hasOrphans: boolean;
  readonly memberId: bigint;
  readonly clusterId: bigint;

  constructor(
    database: OpenDatabase,
    options: {
      config: MemberConfig;
      memberId: bigint;
      clusterId: bigint;
      tokens: TokenKeeper;
      /**
       * The members that are known before any log entry is applied. If undefined, they are loaded from the database.
       */
      seed: readonly Member[] | undefined;
      header: ResponseHeaderEncoder;
      auth: AuthStore | undefined;
      clientMemory: ClientMemory;
      reserve: QuotaReserve;
    },
  ) {
    const { config, memberId, clusterId } = options;
    this.memberId = memberId;
    this.clusterId = clusterId;
    this.backend = database.backend;
    this.store = database.store;
    this.lessor = database.lessor;
    this.resumedCompaction = database.resumedCompaction;
    this.hasOrphans = database.hasOrphans;
    if (options.auth === undefined) this.auth = new AuthStore(this.backend, options.tokens);
    else {
      this.auth = options.auth;
      this.auth.recover(this.backend);
    }
    this.alarms = new AlarmStore(this.backend);
    this.cluster = new RaftCluster({
      localId: memberId,
      clusterId,
      backend: this.backend,
      learnersMax: config.maxLearners,
    });
    if (options.seed === undefined) this.cluster.recover();
    else this.cluster.seed(options.seed);
    this.quota = new BackendQuota(config.quotaBackendBytes, options.reserve);
    this.header = options.header;
    this.memory = new MemoryGauge(config, database, options.clientMemory);
    this.applier = new Applier({
      store: this.store,
      lessor: this.lessor,
      auth: this.auth,
      alarms: this.alarms,
      cluster: this.cluster,
      quota: this.quota,
      keysPerStep: config.keysPerStep,
      header: this.header,
      memory: this.memory,
    });
    this.backend.endBatch();
  }

  /** Frees the key index and the leases of a stopped member, even if something still references this object. */
  release(): void {
    this.store.index.release();
    this.lessor.release();
  }

  versions(): { readonly cluster: string | undefined; readonly storage: string | undefined } {
    const storage = detectStorageVersion(this.backend);
    const { version } = this.cluster;
    return {
      cluster: version === undefined ? undefined : versionText(version),
      storage: storage === undefined ? undefined : versionText(storage),
    };
  }

  headerOf(revision: number): ResponseHeader {
    return { clusterId: this.clusterId, memberId: this.memberId, revision, raftTerm: this.header.raftTerm };
  }
}
