/**
 * Supplies the leader with entries that lagging followers need and that are no longer in memory, by reading the WAL
 * (ADR 0066). For each follower it reads ahead a few spans (runs of consecutive entries in a segment), in the thread
 * pool. If a segment cannot be read, the follower gets a snapshot.
 */
import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { WalHistory } from "../../disk/wal/wal-history.ts";
import type { OlderEntries } from "../../raft/older-entries.ts";
import type { Storage } from "../../raft/storage.ts";
import type { Entry } from "../../raft/types.ts";
import { bytesAfterSegmentOf, type CatchUpLimits, shouldSendEntries } from "./catch-up-rules.ts";

/**
 * The limit on WAL entries in flight to one follower. It exceeds Linux's largest default TCP window (6 MiB), so latency
 * slows a catch-up no more than it slows TCP.
 */
const INFLIGHT_BYTES_MAX = 8 << 20;
/**
 * The number of spans per follower that are being read or wait to be sent. Node's thread pool has four threads, and the
 * WAL's writes need one of them.
 */
const SPANS_AHEAD = 2;
/** The entries read ahead for a follower are dropped after this many ticks without a request from Raft. */
const IDLE_TICKS_MAX = 50;

export interface WalEntriesParts {
  readonly history: WalHistory;
  readonly storage: Pick<Storage, "firstIndex" | "lastIndex">;
  readonly logger: Logger;
  limits(): CatchUpLimits;
  followsSnapshot(follower: bigint): boolean;
  /** Called when a read has finished, successfully or not. */
  loaded(): void;
  /** Called with the entries that are about to be sent to a follower. */
  sent(entries: readonly Entry[]): void;
}

/** A range of entries from the WAL. `entries` is undefined until the read has finished. */
interface Batch {
  readonly firstIndex: number;
  readonly lastIndex: number;
  entries: Entry[] | undefined;
}

interface Cursor {
  /** The batches read ahead for the follower, in log order and without gaps. */
  batches: Batch[];
  /** The follower's `next` index for which a search of older segments has failed. That search is not repeated. */
  unservedNext: number;
  idleTicks: number;
}

export class WalEntries implements OlderEntries {
  readonly inflightBytesMax: number = INFLIGHT_BYTES_MAX;
  readonly #parts: WalEntriesParts;
  readonly #cursors = new Map<bigint, Cursor>();
  readonly #reads = new Set<Promise<void>>();
  /** The index of the last entry that could not be read. */
  #unreadableIndex = 0;
  #isSearching = false;
  #isClosed = false;

  constructor(parts: WalEntriesParts) {
    this.#parts = parts;
  }

  termBefore(follower: bigint, next: number): number | "loading" | "snapshot" {
    // A follower with an empty log always gets a snapshot, because a restored database has keys that no entry has
    // written.
    if (next === 1 || next <= this.#unreadableIndex) return "snapshot";
    const { history } = this.#parts;
    const cursor = this.#cursorOf(follower);
    const term = history.index.termBefore(next);
    if (term !== undefined)
      return this.#shouldSendEntries(follower, next, history.index.bytesFrom(next)!) ? term : "snapshot";
    if (!history.canExtend || cursor.unservedNext === next) return "snapshot";
    if (!this.#isSearching) this.#track(this.#search(follower, next));
    return "loading";
  }

  entries(follower: bigint, next: number): Entry[] | "loading" {
    const cursor = this.#cursorOf(follower);
    const at = cursor.batches.findIndex((batch) => batch.firstIndex <= next && next <= batch.lastIndex);
    cursor.batches = at < 0 ? [] : cursor.batches.slice(at);
    const [first] = cursor.batches;
    const entries = first?.entries?.slice(next - first.firstIndex);
    if (entries !== undefined) cursor.batches.shift();
    this.#readAhead(cursor, next + (entries?.length ?? 0));
    if (entries === undefined) return "loading";
    this.#parts.sent(entries);
    return entries;
  }

  lastIndexUpToTerm(index: number, term: number): number {
    return this.#parts.history.index.lastIndexUpToTerm(index, term);
  }

  tick(): void {
    for (const [follower, cursor] of this.#cursors)
      if (++cursor.idleTicks > IDLE_TICKS_MAX) this.#cursors.delete(follower);
  }

  /** Call when the limits have changed, because a search may have failed only for them. */
  searchAgain(): void {
    for (const cursor of this.#cursors.values()) cursor.unservedNext = 0;
  }

  /** Waits for all reads in progress. No file is open once this resolves. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all(this.#reads);
  }

  #cursorOf(follower: bigint): Cursor {
    const cursor = this.#cursors.get(follower) ?? { batches: [], unservedNext: 0, idleTicks: 0 };
    cursor.idleTicks = 0;
    this.#cursors.set(follower, cursor);
    return cursor;
  }

  #shouldSendEntries(follower: bigint, next: number, bytes: number): boolean {
    const parts = this.#parts;
    const entries = parts.storage.lastIndex() - next + 1;
    return parts.followsSnapshot(follower) || shouldSendEntries({ entries, bytes }, parts.limits());
  }

  /**
   * Indexes the segments that were written before this member started, back to the entry before `next`, unless a
   * snapshot is cheaper.
   */
  async #search(follower: bigint, next: number): Promise<void> {
    const { history } = this.#parts;
    const isMissing = (): boolean => history.index.termBefore(next) === undefined;
    this.#isSearching = true;
    try {
      const bytes = bytesAfterSegmentOf(await history.segments(), next);
      if (bytes !== undefined && this.#shouldSendEntries(follower, next, bytes))
        while (isMissing() && history.canExtend && !this.#isClosed) await history.extend();
    } catch (error) {
      this.#warn(error, { to: idHex(follower) });
    }
    this.#isSearching = false;
    if (isMissing()) this.#cursorOf(follower).unservedNext = next;
  }

  #readAhead({ batches }: Cursor, next: number): void {
    const { history, storage } = this.#parts;
    while (batches.length < SPANS_AHEAD && !this.#isClosed) {
      const index = (batches.at(-1)?.lastIndex ?? next - 1) + 1;
      const span = history.index.spanOf(index);
      if (span === undefined || index >= storage.firstIndex()) return;
      // Read only entries that are no longer in memory. Later entries may not be durable yet, and a new leader may
      // overwrite them.
      const lastIndex = Math.min(span.lastIndex, storage.firstIndex() - 1);
      const batch: Batch = { firstIndex: span.firstIndex, lastIndex, entries: undefined };
      batches.push(batch);
      const read = history.read({ ...span, lastIndex }).then(
        (entries) => {
          batch.entries = entries;
        },
        (error: unknown) => {
          if (lastIndex <= this.#unreadableIndex) return;
          this.#unreadableIndex = lastIndex;
          if (!history.isPurged(span.path)) this.#warn(error, { "last-index": lastIndex });
        },
      );
      this.#track(read);
    }
  }

  #warn(error: unknown, fields: Record<string, string | number>): void {
    const message = "cannot read old entries from the WAL; a member that needs them gets a snapshot";
    this.#parts.logger.warn(message, { ...fields, error: reasonOf(error) });
  }

  #track(work: Promise<void>): void {
    const tracked = work.then(() => {
      this.#reads.delete(tracked);
      if (!this.#isClosed) this.#parts.loaded();
    });
    this.#reads.add(tracked);
  }
}
