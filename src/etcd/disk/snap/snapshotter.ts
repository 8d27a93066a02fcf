/**
 * Manages the snapshot directory: `.snap` files, and databases received from a leader (etcd
 * server/etcdserver/api/snap).
 *
 * Invariant: a file with its final name is complete and durable. It is written under a temporary name, synced and
 * renamed, and then the directory is synced (etcd writes `.snap` files in place).
 *
 * Like etcd 3.7, this server does not read the contents of `.snap` files, except those written by 3.4. Startup gets the
 * same information from the WAL and the database, and uses the file names only as a hint where to look. The files are
 * still written because older etcd versions need them.
 */
import { assert } from "../../../base/assert.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { discard } from "../../../base/io/discard.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { IncrementalSync } from "../../../base/io/incremental-sync.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { Snapshot } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import {
  databaseFileName,
  encodeSnapshotFile,
  parseDatabaseFileName,
  snapshotFileName,
} from "./format/snapshot-file.ts";

/**
 * A received database is synced in steps of this size, because the sender times out if the final fsync takes a minute.
 */
const RECEIVED_STEP_BYTES = 32 << 20;

export interface SnapshotterOptions {
  readonly fileSystem: FileSystem;
  readonly log: Logger;
  /** The directory `<data>/member/snap`, which must exist. */
  readonly directory: string;
  /** Receives the durations of the phases of saving, in seconds. Requires `clock`. */
  readonly observer?: SnapshotObserver;
  readonly clock?: Clock;
}

export interface SnapshotObserver {
  marshal(seconds: number): void;
  sync(seconds: number): void;
  /** The time from a received database's first byte until it is durable. `databaseSync` is its final fsync alone. */
  databaseSave(seconds: number): void;
  databaseSync(seconds: number): void;
}

export class Snapshotter {
  readonly #fileSystem: FileSystem;
  readonly #log: Logger;
  readonly #directory: string;
  readonly #observer: SnapshotObserver | undefined;
  readonly #clock: Clock | undefined;
  #temporaryFiles = 0;

  constructor(options: SnapshotterOptions) {
    this.#fileSystem = options.fileSystem;
    this.#log = options.log;
    this.#directory = options.directory;
    this.#observer = options.observer;
    this.#clock = options.clock;
  }

  /** Saves a snapshot durably. Does nothing for the empty snapshot (index 0). Rejects with FileError. */
  async save(snapshot: Snapshot): Promise<void> {
    const { metadata } = snapshot;
    if (metadata === undefined || metadata.index === 0) return;
    const name = snapshotFileName(metadata.term, metadata.index);
    const startMs = this.#now();
    const bytes = encodeSnapshotFile(snapshot, crc32c);
    this.#observer?.marshal(this.#secondsSince(startMs));
    const syncSeconds = await this.#create(`${name}.tmp`, name, (file) => file.writev([bytes], 0));
    this.#observer?.sync(syncSeconds);
  }

  /**
   * Saves a database received from the leader for the snapshot at `index`, and returns its size in bytes. `check` is
   * called with the temporary path of the complete file. If `chunks` or `check` throws, the file is removed and the
   * error is rethrown. A chunk's memory may be reused once the next chunk is requested. Rejects with FileError.
   */
  async saveDatabase(
    index: number,
    chunks: AsyncIterable<Uint8Array>,
    check?: (path: string) => Promise<void>,
  ): Promise<number> {
    let bytes = 0;
    const startMs = this.#now();
    const syncSeconds = await this.#create(`tmp${this.#temporaryFiles++}`, databaseFileName(index), async (file) => {
      const syncs = new IncrementalSync(() => file.datasync(), RECEIVED_STEP_BYTES);
      await withClosing(syncs, async () => {
        for await (const chunk of chunks) {
          await file.writev([chunk], bytes);
          bytes += chunk.length;
          await syncs.wrote(chunk.length);
        }
      });
      await check?.(file.path);
    });
    this.#observer?.databaseSync(syncSeconds);
    this.#observer?.databaseSave(this.#secondsSince(startMs));
    this.#log.info("saved database snapshot to disk", { path: this.#path(databaseFileName(index)), bytes });
    return bytes;
  }

  /** Removes the received databases for whose index `unneeded` returns true. It is called right before each removal. */
  async releaseDatabases(unneeded: (index: number) => boolean): Promise<void> {
    for (const name of await this.#fileSystem.list(this.#directory)) {
      const found = parseDatabaseFileName(name);
      if (found === undefined || !unneeded(found)) continue;
      this.#log.info("found orphaned .snap.db file; deleting", { path: this.#path(name) });
      await this.#fileSystem.remove(this.#path(name));
    }
  }

  /** Removes the oldest `.snap` files until `maxFiles` are left. Returns the names of the removed files. */
  async purge(maxFiles: number): Promise<string[]> {
    assert(maxFiles >= 1, "a snapshot is kept");
    const found = (await this.#fileSystem.list(this.#directory)).filter((name) => name.endsWith(".snap"));
    const purged = found.slice(0, Math.max(0, found.length - maxFiles));
    for (const name of purged) {
      await this.#fileSystem.remove(this.#path(name));
      this.#log.info("purged", { path: this.#path(name) });
    }
    return purged;
  }

  #now(): number {
    return this.#clock?.now() ?? 0;
  }

  #secondsSince(startMs: number): number {
    return (this.#now() - startMs) / 1000;
  }

  /** Creates a file atomically, with the contents that `fill` writes. Returns the duration of its fsync in seconds. */
  async #create(temporaryName: string, name: string, fill: (file: File) => Promise<void>): Promise<number> {
    const temporary = this.#path(temporaryName);
    let syncSeconds = 0;
    const file = await this.#fileSystem.open(temporary, "truncate");
    try {
      await fill(file);
      const startMs = this.#now();
      await file.datasync();
      syncSeconds = this.#secondsSince(startMs);
      await file.close();
      await this.#fileSystem.rename(temporary, this.#path(name));
    } catch (error) {
      await discard(this.#fileSystem, file, temporary);
      throw error;
    }
    await this.#fileSystem.syncDirectory(this.#directory);
    return syncSeconds;
  }

  #path(name: string): string {
    return `${this.#directory}/${name}`;
  }
}
