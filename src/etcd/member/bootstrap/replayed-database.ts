/**
 * Offline replay: applies committed Raft entries to a copy of a database, through the server's own applier.
 *
 * The result depends only on the Raft log. Leases never expire, and there is no quota or request size limit. Alarm
 * entries are applied, because they made the cluster reject writes. If the result is for the same cluster, membership
 * changes are applied exactly. Otherwise they are tracked only as far as a restore needs them.
 */
import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { inTurns } from "../../../base/io/clock.ts";
import { closeAfterFailure } from "../../../base/io/closing.ts";
import { packageRequire } from "../../../base/io/package-files.ts";
import { ClusterMemberAttrSetRequest } from "../../../base/proto/generated/membership.ts";
import { ConfChange, ConfChangeType } from "../../../base/proto/generated/raft.ts";
import { AlarmType } from "../../../base/proto/generated/rpc.ts";
import { versionLessThan } from "../../../base/text/semver.ts";
import { BoltBackend } from "../../disk/bolt/backend.ts";
import { crc32c } from "../../disk/crc32c.ts";
import { type ToolEnvironment, withOpenErrors } from "../../disk/tool-environment.ts";
import { type Entry, EntryType } from "../../raft/types.ts";
import { AlarmStore } from "../../state/alarm/alarm-store.ts";
import { Applier } from "../../state/apply/applier.ts";
import { loadConsistentIndex, saveConfState, saveConsistentIndex } from "../../state/apply/consistent-index.ts";
import { BackendQuota } from "../../state/apply/quota-cost.ts";
import { RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import { translateV2Request } from "../../state/apply/v2-request.ts";
import { AuthStore, type TokenKeeper } from "../../state/auth/auth-store.ts";
import { ResponseHeaderEncoder } from "../../state/kv/response-header.ts";
import type { Lease } from "../../state/lease/lease.ts";
import { readLeaseRecords } from "../../state/lease/lease-record.ts";
import { Lessor } from "../../state/lease/lessor.ts";
import { RaftCluster } from "../../state/membership/cluster.ts";
import { parseConfChangeContext } from "../../state/membership/conf-change-context.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import { isStarted } from "../../state/membership/member.ts";
import { type Backend, Bucket } from "../../state/mvcc/backend.ts";
import { type CompactionJob, CompactionStep } from "../../state/mvcc/compaction.ts";
import { readCompactionMarks, writeScheduledCompact } from "../../state/mvcc/compaction-marks.ts";
import { revisionKey } from "../../state/mvcc/revision-key.ts";
import type { Store, StoreParts } from "../../state/mvcc/store.ts";
import { StoreRestore } from "../../state/mvcc/store-restore.ts";
import { detectStorageVersion, migrateStorage, storageVersionToSet } from "../../state/version/storage-version.ts";

const CACHE_BYTES = 64 << 20;
/** Commit after this many bytes, to bound the write buffer. Replay may never yield to the backend's commit timer. */
const COMMIT_BYTES = 2 << 20;
const KEYS_PER_STEP = 10_000;

export interface ReplayOptions {
  /** Keeps the key history that the replayed compactions would delete. */
  readonly skipCompactions?: boolean | undefined;
  /**
   * Set it if the result is for the same cluster: membership changes are then applied exactly, with this value of
   * --max-learners. The database must contain the member list as of its consistent index.
   */
  readonly learnersMax?: number | undefined;
  readonly cacheBytes?: number | undefined;
  /** A hook that may modify the opened database. It runs before anything but the keys is loaded. */
  readonly prepare?: ((backend: Backend) => void) | undefined;
}

export interface LeaseCount {
  readonly leases: number;
  readonly keys: number;
}

/**
 * A lessor with an adjustable minimum TTL. The minimum depends on the election timeout, so it can change within one
 * Raft log.
 */
class ReplayLessor extends Lessor {
  grantedTtlSecondsMin = 2;

  override grant(id: bigint, ttlSeconds: number, nowMs: number): Lease {
    return super.grant(id, Math.max(ttlSeconds, this.grantedTtlSecondsMin), nowMs);
  }
}

export class ReplayedDatabase {
  readonly backend: BoltBackend;
  readonly store: Store;
  readonly #lessor: ReplayLessor;
  readonly #alarms: AlarmStore;
  readonly #applier: Applier;
  readonly #request = new RaftRequestReader();
  readonly #skipCompactions: boolean;
  readonly #cluster: RaftCluster;
  readonly #isSameCluster: boolean;
  #index: number;
  #term: number;
  #uncommittedBytes = 0;

  private constructor(
    { backend, store, lessor }: { backend: BoltBackend; store: Store; lessor: ReplayLessor },
    tokens: TokenKeeper,
    options: ReplayOptions,
  ) {
    const { index, term } = loadConsistentIndex(backend);
    const { learnersMax = Number.POSITIVE_INFINITY } = options;
    const cluster = new RaftCluster({ localId: 0n, clusterId: 0n, backend, learnersMax });
    cluster.recover();
    this.backend = backend;
    this.store = store;
    this.#lessor = lessor;
    this.#alarms = new AlarmStore(backend);
    this.#applier = new Applier({
      store,
      lessor,
      cluster,
      auth: new AuthStore(backend, tokens),
      alarms: this.#alarms,
      quota: new BackendQuota(-1),
      keysPerStep: KEYS_PER_STEP,
      header: new ResponseHeaderEncoder({ clusterId: 0n, memberId: 0n }, term),
    });
    this.#skipCompactions = options.skipCompactions === true;
    this.#cluster = cluster;
    this.#isSameCluster = options.learnersMax !== undefined;
    this.#index = index;
    this.#term = term;
    backend.endBatch();
  }

  /** Opens the database at `path`, which replay modifies in place. Rejects with ToolError or FileError. */
  static async open(
    { fileSystem, clock, logger }: Pick<ToolEnvironment, "fileSystem" | "clock" | "logger">,
    path: string,
    options: ReplayOptions = {},
  ): Promise<ReplayedDatabase> {
    const tokens = offlineTokens();
    const cacheBytes = Math.min(options.cacheBytes ?? CACHE_BYTES, CACHE_BYTES);
    // The key index is built while the file opens, before the other parts exist.
    const parts = { crc32c } as StoreParts;
    const restore = new StoreRestore(parts);
    const backend = await withOpenErrors(
      BoltBackend.open({ fileSystem, clock, logger, path, cacheBytes }, (bucket, entry) => {
        if (bucket === Bucket.Key && !restore.add(entry)) throw new ToolError(`${path}: a stored revision is damaged`);
      }),
    );
    try {
      options.prepare?.(backend);
      const lessor = new ReplayLessor({ backend, minTtlSeconds: 0, checkpointIntervalMs: Number.POSITIVE_INFINITY });
      await inTurns(clock, lessor.load(KEYS_PER_STEP));
      Object.assign(parts, { backend, leases: lessor });
      const { store, resumed } = await inTurns(clock, restore.finish(KEYS_PER_STEP));
      const database = new ReplayedDatabase({ backend, store, lessor }, tokens, options);
      if (resumed !== undefined) await database.#compact(resumed);
      return database;
    } catch (error) {
      await closeAfterFailure(backend);
      throw error;
    }
  }

  /**
   * Opens the database, and closes it after `use`. If `use` rejects, nothing more is written, because an entry may be
   * half applied.
   */
  static async with(
    environment: Pick<ToolEnvironment, "fileSystem" | "clock" | "logger">,
    path: string,
    options: ReplayOptions,
    use: (database: ReplayedDatabase) => Promise<void>,
  ): Promise<void> {
    const database = await ReplayedDatabase.open(environment, path, options);
    try {
      await use(database);
    } catch (error) {
      database.backend.fail(error);
      await closeAfterFailure(database.backend);
      throw error;
    }
    await database.close();
  }

  /** The index of the last applied entry. */
  get index(): number {
    return this.#index;
  }

  get revision(): number {
    return this.store.revision;
  }

  get isMarkedCorrupt(): boolean {
    return this.#alarms.isRaised(AlarmType.CORRUPT);
  }

  /** Sets the minimum TTL of later lease grants. The default is that of etcd's default election timeout. */
  setMinLeaseTtl(seconds: number): void {
    this.#lessor.grantedTtlSecondsMin = seconds;
  }

  /** Applies the entries after {@link index}, stopping early at `untilRevision`. Rejects if one is missing. */
  async apply(entries: Iterable<Entry>, untilRevision: number = Number.POSITIVE_INFINITY): Promise<void> {
    for (const entry of entries) {
      if (this.revision >= untilRevision) return;
      if (entry.index <= this.#index) continue;
      if (entry.index !== this.#index + 1)
        throw new ToolError(`log entries ${this.#index + 1} to ${entry.index - 1} are missing`);
      const compaction = this.#applyEntry(entry);
      this.#index = entry.index;
      this.#term = entry.term;
      // A member's own database must have the right consistent index in every commit.
      if (this.#isSameCluster) saveConsistentIndex(this.backend, entry.index, entry.term);
      this.backend.endBatch();
      // With `skipCompactions`, only the deletion is skipped. The compaction is still scheduled, so transactions that
      // read below it fail as they did in the cluster.
      if (compaction !== undefined && !this.#skipCompactions) await this.#compact(compaction);
      this.#uncommittedBytes += entry.data.length;
      if (this.#uncommittedBytes < COMMIT_BYTES) continue;
      this.#uncommittedBytes = 0;
      await this.backend.commit();
    }
  }

  #applyEntry(entry: Entry): CompactionJob | undefined {
    const { type, index } = entry;
    if (type === EntryType.EntryConfChange) this.#changeMembers(ConfChange.decode(entry.data));
    if (type !== EntryType.EntryNormal || entry.data.length === 0) return undefined;
    const request = this.#request;
    request.read(entry.data);
    if (!this.#isSameCluster && (request.isV2 || request.field === RequestField.ClusterMemberAttrSet)) {
      followAttributes(this.#cluster, request, entry.data);
      return undefined;
    }
    const data = request.isV2 ? translateV2Request(request, entry.data) : entry.data;
    if (data === undefined) return undefined;
    if (data !== entry.data) request.read(data);
    for (;;) {
      const result = this.#applier.apply(request, data, false, { index, nowMs: 0 });
      if (!result.isUnfinished) return result.compaction;
    }
  }

  #changeMembers(change: ConfChange): void {
    const cluster = this.#cluster;
    if (!this.#isSameCluster) followChange(cluster, change);
    if (!this.#isSameCluster || cluster.refuse(change) !== undefined) return;
    cluster.apply(change);
    saveConfState(this.backend, confStateOf(cluster.members()));
  }

  async #compact(job: CompactionJob): Promise<void> {
    while (job.step() === CompactionStep.Again);
    const reader = await this.backend.pin();
    const deleteBatch = (): Promise<void> | undefined => {
      if (job.batchEntries < KEYS_PER_STEP) return undefined;
      job.deleteBatch(false);
      return this.backend.commit();
    };
    try {
      await reader.scanSlices(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value), deleteBatch);
    } finally {
      reader.release();
    }
    job.deleteBatch(true);
  }

  /**
   * Disarms NOSPACE alarms, which refer to members that a restored cluster does not have. Call it after the last entry.
   */
  clearSpaceAlarms(): void {
    for (const { memberID, alarm } of this.#alarms.get(AlarmType.NOSPACE)) this.#alarms.deactivate(memberID, alarm);
    this.backend.endBatch();
  }

  countLeases(): LeaseCount {
    const ids = this.#leaseIds();
    return { leases: ids.length, keys: ids.reduce((sum, id) => sum + (this.#lessor.lookup(id)?.keys?.size ?? 0), 0) };
  }

  /** Revokes all leases, and deletes their keys at one new revision. Call it after the last entry. */
  dropLeases(): void {
    this.store.deleteKeys(this.#leaseIds().flatMap((id) => [...this.#lessor.revoke(id)]));
    this.backend.endBatch();
  }

  #leaseIds(): bigint[] {
    return [...readLeaseRecords(this.backend, KEYS_PER_STEP)].flat().map(({ id }) => id);
  }

  /** Moves on to an index that no entry has, so that no replay of the Raft log can lead to this state. */
  skipIndex(term: number): void {
    this.#index++;
    this.#term = term;
    saveConsistentIndex(this.backend, this.#index, term);
  }

  /** Raises the stored revision, by default compacted as in `snapshot restore`. Only {@link close} may follow. */
  bumpRevision(amount: number, { compacts }: { compacts: boolean } = { compacts: true }): void {
    const revision = this.revision + amount;
    if (!Number.isSafeInteger(revision)) throw new ToolError(`revision ${this.revision} cannot grow by ${amount}`);
    this.backend.put(Bucket.Key, revisionKey(revision, 0), EMPTY_BYTES);
    if (compacts) writeScheduledCompact(this.backend, revision);
    this.backend.endBatch();
  }

  /** Records the consistent index, commits and closes the file. Until then the file is not usable. */
  async close(): Promise<void> {
    const { backend } = this;
    try {
      if (this.store.compaction !== undefined)
        writeScheduledCompact(backend, readCompactionMarks(backend).finished ?? 0);
      saveConsistentIndex(backend, this.#index, this.#term);
      if (!this.#isSameCluster) this.#followDowngrade();
      backend.endBatch();
    } finally {
      await backend.close();
    }
  }

  /**
   * Downgrades the storage version to match the cluster version. A member does this outside the Raft log, so replay
   * alone would not, and the release that the cluster was downgraded to would reject the file.
   */
  #followDowngrade(): void {
    const current = detectStorageVersion(this.backend);
    const target = storageVersionToSet(this.#cluster.version, current);
    if (target !== undefined && current !== undefined && versionLessThan(target, current))
      migrateStorage(this.backend, target, undefined);
  }
}

/** Login tokens are not stored in the database, so replay drops them. */
function offlineTokens(): TokenKeeper {
  const bcrypt = () => packageRequire(import.meta.url)("@node-rs/bcrypt") as typeof import("@node-rs/bcrypt");
  return {
    enable: () => undefined,
    disable: () => undefined,
    invalidateUser: () => undefined,
    assign: () => "",
    hashLegacyPassword: (password) => utf8(bcrypt().hashSync(password, 10)),
  };
}

/**
 * Tracks a membership change in a replay whose result is for a new cluster. The old cluster's --max-learners is
 * unknown, so `cluster` has no limit on learners, and a learner that the old cluster rejected is added here. Such a
 * learner never gets a name, and never blocks another member from using its peer URL.
 */
export function followChange(cluster: RaftCluster, change: ConfChange): void {
  const changed = parseConfChangeContext(change.context)?.member;
  if (change.type !== ConfChangeType.ConfChangeRemoveNode && changed?.id !== change.nodeId) return;
  const refusal = cluster.refuse(change);
  const isTaken = cluster
    .members()
    .filter((member) => isStarted(member) || !member.isLearner)
    .some(({ id, peerURLs }) => id !== change.nodeId && peerURLs.some((url) => changed?.peerURLs.includes(url)));
  if (refusal === undefined || (refusal === "PeerURLExists" && !isTaken)) cluster.apply(change);
}

/**
 * Records the name and client URLs that a member publishes. `request` must have parsed `payload`; for a v2 request it
 * is left pointing at the translated payload.
 */
export function followAttributes(cluster: RaftCluster, request: RaftRequestReader, payload: Uint8Array): void {
  const data = request.isV2 ? translateV2Request(request, payload) : payload;
  if (data === undefined) return;
  request.read(data);
  if (request.field !== RequestField.ClusterMemberAttrSet) return;
  const { memberID, memberAttributes } = ClusterMemberAttrSetRequest.decode(data, request.start, request.end);
  if (memberAttributes !== undefined && cluster.members().some(({ id }) => id === memberID))
    cluster.updateAttributes(memberID, { name: memberAttributes.name, clientURLs: memberAttributes.clientUrls });
}
