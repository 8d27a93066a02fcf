/**
 * Raft snapshots on disk: the .snap file first, then its record in the log, then what lies before it may go
 * (etcd server/storage/storage.go).
 */
import type { Entry, HardState, Snapshot } from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";
import type { File, FileSystem } from "../../../io/file-system.ts";
import type { Logger } from "../../../io/logger.ts";
import type { DataDir } from "../../../storage/data-dir.ts";
import { Snapshotter } from "../../../storage/snap/snapshotter.ts";
import { RoomWait } from "../../../storage/wal/room-wait.ts";
import type { Wal } from "../../../storage/wal/wal.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { MemberMetrics } from "../metrics/member-metrics.ts";
import { ReceivedDatabases } from "./received-databases.ts";

/** How many files are kept; 0: all. */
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
  /** Of the newest snapshot in the log: a start takes the record that stands last, and reads the entries behind it. */
  #recordedIndex: number;
  readonly #room: RoomWait;
  /** The file of a received snapshot; never rejects. */
  #saving: Promise<void>;
  /** The WAL's tail at the last {@link purgeSegments}; undefined if segments were released since. */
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
    /** `maxWals`, or more while a member that lags needs them. */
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
    this.#recordedIndex = 0;
    this.#room = new RoomWait(options.clock, options.logger, "a received snapshot");
    this.#saving = Promise.resolve();
    this.#purgedTail = undefined;
    this.databases = new ReceivedDatabases({
      ...options,
      snapshotter: this.#snapshotter,
      makeRoom: () => this.makeRoom(),
    });
  }

  /** A snapshot of our own, of entries that the database holds durably. */
  async save(snapshot: Snapshot): Promise<void> {
    const startMs = this.#clock.now();
    await this.#snapshotter.save(snapshot);
    this.#metrics.snapSaveSeconds.observe((this.#clock.now() - startMs) / 1000);
    const { index } = snapshot.metadata!;
    // One of the leader was installed meanwhile.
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
   * A snapshot from the leader; its database was received before. A restart passes over a record that is ahead of the
   * commit index, so the hard state has to be durable too, though only its commit index may have changed, before
   * anything that the record replaces may go.
   */
  async saveReceived(snapshot: Snapshot, hardState: HardState | undefined, entries: readonly Entry[]): Promise<void> {
    // Behind another one its turn may come after the end.
    if (this.#room.isEnded) throw new Error("a received snapshot was not saved: the member stops");
    // A follower whose disk is full waits, as it does for records of the log.
    const saved = this.#room.write(() => this.#snapshotter.save(snapshot));
    this.#saving = saved.catch(() => undefined);
    await saved;
    await this.#record(snapshot);
    const { index } = snapshot.metadata!;
    // A torn write may leave the entries without the hard state behind them: they would not continue the old log.
    if (hardState !== undefined && entries.length > 0) await this.#wal.save({ ...hardState, commit: index }, []);
    await this.#wal.save(hardState, entries);
    await this.#wal.sync();
    await this.#releaseSegments(index);
  }

  async #releaseSegments(index: number): Promise<void> {
    await this.#wal.releaseTo(index);
    this.#purgedTail = undefined;
  }

  /** Before the log is closed, and when nobody sends anything any more: no file is written when this resolves. */
  async close(): Promise<void> {
    this.#room.end();
    await Promise.all([this.#saving, this.databases.idle]);
  }

  /**
   * Removes files beyond the limits. DIVERGES: etcd leaves as many received databases as snapshots. Here they go when
   * more is applied than they hold: an installation that waits for a slow disk still needs its own, however many have
   * come behind it.
   */
  async purge(appliedIndex: number): Promise<void> {
    const { maxSnapshots, maxWals } = this.#limits;
    if (maxSnapshots > 0) await this.#snapshotter.purge(maxSnapshots);
    await this.#snapshotter.releaseDatabases((found) => found < appliedIndex);
    if (maxWals > 0) await this.#wal.purge(await this.#segmentsToKeep());
  }

  /**
   * Removes segments beyond the limit if one was added or released since the last call, and otherwise does no I/O.
   * DIVERGES: etcd purges only every 30 s. Heavy writes leave gigabytes in that time, whose deletion stalls the WAL.
   */
  async purgeSegments(): Promise<void> {
    const { maxWals } = this.#limits;
    if (maxWals <= 0 || this.#purgedTail === this.#wal.tailFile) return;
    this.#purgedTail = this.#wal.tailFile;
    await this.#wal.purge(await this.#segmentsToKeep());
  }

  /**
   * Removes all segments of the log that a start would not read, unless every one is to be kept; true when there were
   * any. They are the reserve of a full disk: for the work that gets a member out of that, not for more writes. Never
   * rejects.
   */
  async makeRoom(): Promise<boolean> {
    try {
      return this.#limits.maxWals > 0 && (await this.#wal.purge(1)).length > 0;
    } catch (error) {
      this.#logger.warn("failed to purge old files", { error: String(error) });
      return false;
    }
  }
}
