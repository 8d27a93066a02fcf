/**
 * Stores Raft snapshots on disk. The order is: write the .snap file, record the snapshot in the WAL, and only then
 * release older files (etcd server/storage/storage.go).
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { DataDir } from "../../disk/data-dir.ts";
import { Snapshotter } from "../../disk/snap/snapshotter.ts";
import { DiskFullRetry } from "../../disk/wal/disk-full-retry.ts";
import type { Wal } from "../../disk/wal/wal.ts";
import type { Entry, HardState, Snapshot } from "../../raft/types.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { MemberMetrics } from "../metrics/member-metrics.ts";
import { ReceivedDatabases } from "./received-databases.ts";

/** How many files of each kind are kept. 0 keeps all. */
type FileLimits = Pick<MemberConfig, "maxSnapshots" | "maxWals">;

export class SnapshotFiles {
  readonly databases: ReceivedDatabases;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #wal: Wal;
  readonly #limits: FileLimits;
  readonly #segmentsToKeep: () => Promise<number>;
  readonly #metrics: MemberMetrics;
  readonly #snapshotter: Snapshotter;
  /**
   * The index of the newest snapshot recorded in the WAL. An older snapshot must not be recorded after it, because a
   * start uses the last record and reads the entries after that.
   */
  #recordedIndex = 0;
  readonly #spaceWait: DiskFullRetry;
  /** Resolves when the .snap file of a received snapshot has been written or has failed. Never rejects. */
  #saving = Promise.resolve();
  /** The WAL's last segment as of the last {@link purgeSegments}, or undefined if segments were released since. */
  #purgedTail: File | undefined;

  constructor(options: {
    fileSystem: FileSystem;
    clock: Clock;
    logger: Logger;
    dirs: DataDir;
    wal: Wal;
    metrics: MemberMetrics;
    config: FileLimits;
    commitIndex(): number;
    /** Returns how many WAL segments to keep: `maxWals`, or more while a lagging member needs them. */
    segmentsToKeep(): Promise<number>;
  }) {
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#wal = options.wal;
    this.#limits = options.config;
    this.#segmentsToKeep = options.segmentsToKeep;
    this.#metrics = options.metrics;
    this.#snapshotter = new Snapshotter({
      fileSystem: options.fileSystem,
      log: options.logger,
      directory: options.dirs.snap,
      clock: options.clock,
      observer: {
        marshal: (seconds) => options.metrics.snapMarshalSeconds.observe(seconds),
        sync: (seconds) => options.metrics.snapSyncSeconds.observe(seconds),
        databaseSave: (seconds) => options.metrics.snapDatabaseSaveSeconds.observe(seconds),
        databaseSync: (seconds) => options.metrics.snapDatabaseSyncSeconds.observe(seconds),
      },
    });
    this.#spaceWait = new DiskFullRetry(options.clock, options.logger, "a received snapshot");
    this.databases = new ReceivedDatabases({
      ...options,
      snapshotter: this.#snapshotter,
      freeDiskSpace: () => this.freeDiskSpace(),
    });
  }

  /** Saves a snapshot that this member has taken. The database must already hold the snapshot's entries durably. */
  async save(snapshot: Snapshot): Promise<void> {
    const startMs = this.#clock.now();
    await this.#snapshotter.save(snapshot);
    this.#metrics.snapSaveSeconds.observe((this.#clock.now() - startMs) / 1000);
    const { index } = snapshot.metadata!;
    // A newer snapshot from the leader was recorded in the meantime.
    if (index < this.#recordedIndex) return;
    await this.#record(snapshot);
    await this.#releaseSegments(index);
    await this.#snapshotter.releaseDatabases((found) => found < index);
  }

  #record(snapshot: Snapshot): Promise<void> {
    const { index, term, confState } = snapshot.metadata!;
    this.#recordedIndex = index;
    return this.#wal.saveSnapshot({ index, term, confState });
  }

  /**
   * Saves a snapshot from the leader, whose database has already been received. A restart ignores a snapshot record
   * above the commit index. So the hard state is fsynced too, even if only its commit index has changed, before older
   * WAL segments are released.
   */
  async saveReceived(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    // A save that was queued after another one may only start after `close()`.
    if (this.#spaceWait.isEnded) throw new Error("a received snapshot was not saved: the member stops");
    // If the disk is full, wait for free space, as WAL writes do.
    const saved = this.#spaceWait.write(() => this.#snapshotter.save(snapshot));
    this.#saving = saved.catch(() => undefined);
    await saved;
    await this.#record(snapshot);
    const { index } = snapshot.metadata!;
    // Write the snapshot's commit index before the entries. Otherwise a torn write could keep the entries and lose the
    // hard state after them, leaving a gap after the old log.
    if (hardState !== undefined && entries.length > 0) await this.#wal.save({ ...hardState, commit: index }, []);
    await this.#wal.save(hardState, entries);
    await this.#wal.sync();
    await this.#releaseSegments(index);
  }

  async #releaseSegments(index: number): Promise<void> {
    await this.#wal.releaseTo(index);
    this.#purgedTail = undefined;
  }

  /**
   * Waits until no file is being written. Call after the peer connections have stopped, and before the WAL is closed.
   */
  async close(): Promise<void> {
    this.#spaceWait.end();
    await Promise.all([this.#saving, this.databases.idle]);
  }

  /**
   * Removes snapshot files and WAL segments beyond the limits.
   * DIVERGES: etcd keeps as many received databases as snapshots. Here a received database is removed once the applied
   * index is beyond it. An installation that waits for a slow disk still needs its database, however many newer ones
   * have arrived.
   */
  async purge(appliedIndex: number): Promise<void> {
    const { maxSnapshots, maxWals } = this.#limits;
    if (maxSnapshots > 0) await this.#snapshotter.purge(maxSnapshots);
    await this.#snapshotter.releaseDatabases((found) => found < appliedIndex);
    if (maxWals > 0) await this.#wal.purge(await this.#segmentsToKeep());
  }

  /**
   * Removes WAL segments beyond the limit if a segment was added or released since the last call. Otherwise does no
   * I/O.
   * DIVERGES: etcd purges only every 30 s. Heavy writes leave gigabytes in that time, and deleting them stalls the WAL.
   */
  async purgeSegments(): Promise<void> {
    const { maxWals } = this.#limits;
    if (maxWals <= 0 || this.#purgedTail === this.#wal.tailFile) return;
    this.#purgedTail = this.#wal.tailFile;
    await this.#wal.purge(await this.#segmentsToKeep());
  }

  /**
   * Frees disk space by removing all WAL segments that a restart would not read, unless --max-wals is 0. Resolves to
   * true if any were removed, and never rejects. Those segments are the reserve for a full disk: use it for work that
   * recovers space, not for more writes.
   */
  async freeDiskSpace(): Promise<boolean> {
    try {
      return this.#limits.maxWals > 0 && (await this.#wal.purge(1)).length > 0;
    } catch (error) {
      this.#logger.warn("failed to purge wal file", { error: reasonOf(error) });
      return false;
    }
  }
}
