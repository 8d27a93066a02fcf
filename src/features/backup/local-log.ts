/**
 * Provides a member's applied Raft entries to the backup: from a size-limited queue in memory, or else from the WAL.
 *
 * `time-marks.ts` defines time marks. A mark is "late" if its entries may be older than its time.
 */

import type { FileSystem } from "../../base/io/file-system.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { MemberState } from "../../etcd/member/member-state.ts";
import type { Entry } from "../../etcd/raft/types.ts";
import { loadConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { anchorAfter, entryBytes, UNKNOWN_ANCHOR } from "../../recovery/backup/archive/entries.ts";
import type { Mark } from "../../recovery/backup/archive/envelope.ts";
import type { BackupTuning } from "./backup-tuning.ts";
import { EntryQueue } from "./entry-queue.ts";
import { TimeMarks } from "./time-marks.ts";
import { readCommittedEntries } from "./wal-entries.ts";
import { WallClock } from "./wall-clock.ts";

/** How far back the search for a non-empty entry goes when computing an anchor. Each election adds one empty entry. */
const ANCHOR_ENTRIES_MAX = 32;
/**
 * A follower counts as catching up for this long after a leader change. Its time marks are late while it catches up.
 */
const CATCH_UP_MS = 1000;
/** A member also counts as catching up while it has more than this many entries left to apply. */
const CATCH_UP_ENTRIES = 5000;

export type LocalLogHost = Pick<
  Member,
  | "clock"
  | "committedIndex"
  | "config"
  | "features"
  | "isLeader"
  | "isPublished"
  | "logger"
  | "onApplied"
  | "onLeaderChange"
  | "state"
>;

export class LocalLog {
  readonly marks: TimeMarks = new TimeMarks();
  readonly wallClock: WallClock;
  readonly #member: LocalLogHost;
  readonly #fileSystem: FileSystem;
  readonly #tuning: BackupTuning;
  readonly #queue: EntryQueue;
  /**
   * Entries read ahead from the WAL. Every WAL read starts at the beginning of a file, so small reads are expensive.
   */
  #fromWal: Entry[] = [];
  #state: MemberState | undefined;
  #leaderChangeMs = 0;

  constructor(member: LocalLogHost, fileSystem: FileSystem, tuning: BackupTuning) {
    this.wallClock = new WallClock(member);
    this.#member = member;
    this.#fileSystem = fileSystem;
    this.#tuning = tuning;
    this.#queue = new EntryQueue(tuning.queueBytes);
    this.#noteDatabase();
    member.onApplied.add(() => this.#noteDatabase());
    member.onLeaderChange.add(() => {
      this.#leaderChangeMs = member.clock.now();
    });
  }

  /** The highest Raft index that can be uploaded. */
  get lastIndex(): number {
    return this.marks.last!.index;
  }

  /**
   * True if entries that are not uploaded yet may soon be evicted from the queue. They are then only in the WAL, which
   * is not retained for the backup.
   */
  get isQueueFilling(): boolean {
    return this.#queue.isHalfFull;
  }

  /**
   * Adds a late time mark when the database is opened or replaced by a leader's snapshot, because the apply times of
   * its entries are unknown.
   */
  #noteDatabase(): void {
    const { state } = this.#member;
    if (state === this.#state) return;
    this.#state = state;
    this.#mark(loadConsistentIndex(state.backend).index, true);
  }

  onEntries(entries: readonly Entry[]): void {
    for (const entry of entries) this.#queue.add(entry);
    const { index } = entries.at(-1)!;
    if (index <= this.lastIndex) return;
    const { isPublished, isLeader, committedIndex, clock, features } = this.#member;
    const hasNewLeader = !isLeader && clock.now() - this.#leaderChangeMs < CATCH_UP_MS;
    const isBehind =
      committedIndex - index > CATCH_UP_ENTRIES || features.source?.isLateAfter(this.marks.last!.revision) === true;
    this.#mark(index, !isPublished || hasNewLeader || isBehind);
  }

  #mark(index: number, isLate: boolean): void {
    const reading = this.wallClock.read();
    const { timeMs, isAfterJump } = reading;
    const point = { index, timeMs, revision: this.#member.state.store.revision };
    const mark: Mark = isLate ? { ...point, isLate } : point;
    this.marks.add(isAfterJump ? { ...mark, isAfterJump } : mark);
    this.wallClock.recorded(reading);
  }

  /**
   * Returns consecutive entries from `firstIndex` on, until their size reaches `bytesMax`. Returns none if that entry
   * is no longer available.
   */
  async read(firstIndex: number, bytesMax: number): Promise<Entry[]> {
    const queued = this.#take(this.#queue.from(firstIndex), bytesMax);
    if (queued.length > 0) {
      this.#fromWal = [];
      return queued;
    }
    let start = this.#fromWal.findIndex(({ index }) => index === firstIndex);
    if (start < 0) {
      const { config } = this.#member;
      const range = { firstIndex, bytesMax: Math.min(8 * bytesMax, this.#tuning.queueBytes) };
      this.#fromWal = await readCommittedEntries(this.#fileSystem, dataDir(config.dataDir, config.walDir).wal, range);
      start = 0;
    }
    return this.#take(this.#fromWal.slice(start), bytesMax);
  }

  #take(entries: Iterable<Entry>, bytesMax: number): Entry[] {
    const { lastIndex } = this;
    const taken: Entry[] = [];
    let bytes = 0;
    for (const entry of entries) {
      if (entry.index > lastIndex || bytes >= bytesMax) break;
      taken.push(entry);
      bytes += entryBytes(entry);
    }
    return taken;
  }

  async anchorAt(index: number): Promise<string> {
    const entries: Entry[] = [];
    while (index <= this.lastIndex && entries.length < Math.min(index, ANCHOR_ENTRIES_MAX)) {
      const [entry] = await this.read(index - entries.length, 1);
      if (entry === undefined) break;
      entries.unshift(entry);
      if (entry.data.length > 0) break;
    }
    return anchorAfter(UNKNOWN_ANCHOR, entries);
  }

  /** Frees the entries and time marks that the archive already holds, up to `index`. */
  archived(index: number): void {
    this.#queue.dropBefore(Math.min(index, this.lastIndex) - ANCHOR_ENTRIES_MAX);
    this.marks.dropBefore(index);
    if ((this.#fromWal.at(-1)?.index ?? 0) <= index) this.#fromWal = [];
  }
}
