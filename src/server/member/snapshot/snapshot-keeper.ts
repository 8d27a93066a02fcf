/**
 * When raft's log is cut: snapshots in memory every hundred entries, on disk every --snapshot-count or `snapshotBytes`,
 * and the whole database for a follower that is too far behind (etcd server/etcdserver/server.go: snapshot,
 * compactRaftLog).
 *
 * Invariant: the database is durable up to a snapshot's index, in both of its meta pages, before anything below it is
 * let go.
 */
import { idHex } from "../../../base/bytes.ts";
import type { MemoryStorage } from "../../../core/raft/memory-storage.ts";
import { RaftError } from "../../../core/raft/raft-error.ts";
import { type Entry, type Message, NO_LIMIT, type Snapshot, snapshotIndex } from "../../../core/raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../../config/memory-budget.ts";
import type { MemberHost } from "../member-host.ts";
import { SentDatabases, type SentDatabasesHost } from "./sent-databases.ts";

export type SnapshotKeeperHost = SentDatabasesHost &
  Pick<MemberHost, "appliedIndex" | "config" | "confState" | "snapshotFiles">;

/** Applied entries between compactions of raft's log in memory. */
const MEMORY_COMPACTION_ENTRIES = 100;
/** Of applied entries: what a compaction leaves at most, and what brings the next one. */
const KEPT_BYTES = 4 << 20;

export class SnapshotKeeper {
  readonly #member: SnapshotKeeperHost;
  readonly #storage: MemoryStorage;
  readonly #databases: SentDatabases;
  #diskIndex: number;
  /** Of the entries that were applied since the last snapshot on disk; a start applies them again. */
  #bytesBehind: number;
  #memoryIndex: number;
  /**
   * What each applied entry takes in memory, the newest last; the sum; and the data that was applied since the last
   * compaction.
   */
  #lengths: number[];
  #keptBytes: number;
  #newBytes: number;
  #force: boolean;
  #saving: Promise<void>;
  /**
   * The snapshot that is being saved, and the next. A newer one takes the place of that: on a slow disk they would pile
   * up, and a stop waits for all.
   */
  readonly #unsaved: Snapshot[];

  constructor(member: SnapshotKeeperHost, storage: MemoryStorage) {
    this.#member = member;
    this.#storage = storage;
    this.#databases = new SentDatabases(member, storage);
    this.#diskIndex = snapshotIndex(storage.snapshot());
    this.#memoryIndex = this.#diskIndex;
    this.#lengths = [];
    this.#keptBytes = 0;
    this.#newBytes = 0;
    this.#force = false;
    this.#saving = Promise.resolve();
    this.#unsaved = [];
    this.#bytesBehind = 0;
  }

  /** Settles when no snapshot is being saved. */
  get idle(): Promise<void> {
    return this.#saving;
  }

  /** The next opportunity makes one on disk (a downgrade needs that). */
  force(): void {
    this.#force = true;
  }

  /** A snapshot of the leader took the place of everything up to its index. */
  installed(index: number): void {
    this.#diskIndex = index;
    this.#bytesBehind = 0;
    this.#memoryIndex = index;
    this.#lengths = [];
    this.#keptBytes = 0;
    this.#newBytes = 0;
  }

  /** Entries behind the last snapshot on disk that are still in memory. */
  entriesSinceSnapshot(): Entry[] {
    const first = Math.max(this.#storage.firstIndex(), this.#diskIndex + 1);
    const last = this.#storage.lastIndex();
    if (first > last) return [];
    const entries = this.#storage.entries(first, last + 1, NO_LIMIT);
    return Array.isArray(entries) ? entries : [];
  }

  /** To be called after these entries were applied. */
  snapshotIfNeeded(entries: readonly Entry[]): void {
    const { appliedIndex: applied, config, confState, logger, memberId, state } = this.#member;
    // DIVERGES: etcd counts entries only. A start verifies the log after the last snapshot, and only a snapshot
    // releases its segments: ten thousand entries of a megabyte would be ten gigabytes.
    // Counted here, not where the log is written: a slow database may be far behind the log.
    for (const { data } of entries) {
      this.#bytesBehind += data.length;
      this.#lengths.push(data.length + ENTRY_OVERHEAD_BYTES);
      this.#keptBytes += data.length + ENTRY_OVERHEAD_BYTES;
      this.#newBytes += data.length;
    }
    const isLong = this.#bytesBehind > config.snapshotBytes;
    const toDisk =
      ((this.#force || isLong) && applied !== this.#diskIndex) || applied - this.#diskIndex > config.snapshotCount;
    const isDue = applied > this.#memoryIndex + MEMORY_COMPACTION_ENTRIES || this.#newBytes > KEPT_BYTES;
    if (!toDisk && !isDue) return;
    // Entries that are committed and applied but whose own write is still under way are not in the storage yet.
    if (applied > this.#storage.lastIndex()) return;
    const snapshot = this.#storage.createSnapshot(applied, confState, state.cluster.snapshotData());
    if (snapshot instanceof RaftError) return;
    this.#memoryIndex = applied;
    this.#newBytes = 0;
    if (toDisk) {
      logger.info("triggering snapshot", {
        "local-member-id": idHex(memberId),
        "local-member-applied-index": applied,
        "local-member-snapshot-index": this.#diskIndex,
        "local-member-snapshot-count": config.snapshotCount,
        "snapshot-forced": this.#force,
      });
      this.#force = false;
      this.#diskIndex = applied;
      this.#bytesBehind = 0;
      if (this.#unsaved.length === 2) this.#unsaved.pop();
      else this.#saving = this.#saving.then(() => this.#save());
      this.#unsaved.push(snapshot);
    }
    this.#compact(applied);
  }

  async #save(): Promise<void> {
    const snapshot = this.#unsaved[0]!;
    const { state, snapshotFiles, logger } = this.#member;
    try {
      await state.backend.commit({ bothMetaPages: true });
      await snapshotFiles.save(snapshot);
      logger.info("saved snapshot to disk", { "snapshot-index": snapshot.metadata?.index });
    } catch (error) {
      if (this.#member.isStopping) return;
      // No room, or no folder: nothing was let go, and the next one comes. Failed writes of the log end the member
      // through its own saves.
      logger.warn("failed to save snapshot", { error: String(error) });
    } finally {
      this.#unsaved.shift();
    }
  }

  /**
   * DIVERGES: etcd keeps five thousand entries however long they are, and all of them around a snapshot. Here a
   * follower gets older entries from the WAL (ADR 0066). Few entries also die in V8's young generation, with the
   * buffers that their requests came in.
   */
  #compact(applied: number): void {
    const { logMemoryEntries, snapshotCatchupEntries } = this.#member.config;
    const entries = Math.min(logMemoryEntries, snapshotCatchupEntries);
    const lengths = this.#lengths;
    let drop = 0;
    while (lengths.length - drop > entries || this.#keptBytes > KEPT_BYTES) this.#keptBytes -= lengths[drop++]!;
    lengths.splice(0, drop);
    this.#storage.compact(applied - lengths.length);
  }

  /** Gives a follower the database as it is now; resolves to whether it has it. */
  async send(message: Message): Promise<boolean> {
    try {
      return await this.#databases.send(message);
    } catch (error) {
      this.#member.logger.warn("failed to send a snapshot", { to: idHex(message.to), error: String(error) });
      return false;
    }
  }
}
