/**
 * Gives the leader the entries that lagging followers need and that only the WAL still has (ADR 0066). It reads a few
 * spans ahead of each follower, in the thread pool. A segment that cannot be read costs that follower a snapshot.
 */
import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { OlderEntries } from "../../../core/raft/older-entries.ts";
import type { Storage } from "../../../core/raft/storage.ts";
import type { Entry } from "../../../core/raft/types.ts";
import type { Logger } from "../../../io/logger.ts";
import type { WalHistory } from "../../../storage/wal/wal-history.ts";
import { bytesAfterSegmentOf, type CatchUpLimits, isWorthSending } from "./catch-up-rules.ts";

/** More than Linux's largest default TCP window (6 MiB), so distance limits a catch-up no more than it limits TCP. */
const INFLIGHT_BYTES_MAX = 8 << 20;
/** For each follower, being read or waiting to be sent. Node's pool has four threads, and the WAL's writes need one. */
const SPANS_AHEAD = 2;
/** What was read for a follower is dropped after so many ticks without a request for it. */
const IDLE_TICKS_MAX = 50;

export interface WalEntriesParts {
  readonly history: WalHistory;
  readonly storage: Pick<Storage, "firstIndex" | "lastIndex">;
  readonly logger: Logger;
  limits(): CatchUpLimits;
  followsSnapshot(follower: bigint): boolean;
  /** A read has ended, with or without success. */
  loaded(): void;
  /** These entries go to a follower. */
  sent(entries: readonly Entry[]): void;
}

/** Entries that are being read, or have been. */
interface Batch {
  readonly firstIndex: number;
  readonly lastIndex: number;
  entries: Entry[] | undefined;
}

interface Cursor {
  /** Consecutive. */
  batches: Batch[];
  /** The `next` for which a search of older segments has ended without finding the entry. */
  unservedNext: number;
  idleTicks: number;
}

export class WalEntries implements OlderEntries {
  readonly inflightBytesMax: number = INFLIGHT_BYTES_MAX;
  readonly #parts: WalEntriesParts;
  readonly #cursors: Map<bigint, Cursor>;
  readonly #reads: Set<Promise<void>>;
  /** The last entry that could not be read. */
  #unreadableIndex: number;
  #isSearching: boolean;
  #isClosed: boolean;

  constructor(parts: WalEntriesParts) {
    this.#parts = parts;
    this.#cursors = new Map();
    this.#reads = new Set();
    this.#unreadableIndex = 0;
    this.#isSearching = false;
    this.#isClosed = false;
  }

  termBefore(follower: bigint, next: number): number | "loading" | "snapshot" {
    // The log does not tell the whole history: a restored database has keys that no entry has put there.
    if (next === 1 || next <= this.#unreadableIndex) return "snapshot";
    const { history } = this.#parts;
    const cursor = this.#cursorOf(follower);
    const term = history.index.termBefore(next);
    if (term !== undefined)
      return this.#isWorthSending(follower, next, history.index.bytesFrom(next)!) ? term : "snapshot";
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

  /** No file is open when this resolves. */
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

  #isWorthSending(follower: bigint, next: number, bytes: number): boolean {
    const parts = this.#parts;
    const entries = parts.storage.lastIndex() - next + 1;
    return parts.followsSnapshot(follower) || isWorthSending({ entries, bytes }, parts.limits());
  }

  /** Indexes the segments from before this start, back to the entry before `next`, unless a snapshot is cheaper. */
  async #search(follower: bigint, next: number): Promise<void> {
    const { history } = this.#parts;
    const isMissing = (): boolean => history.index.termBefore(next) === undefined;
    this.#isSearching = true;
    try {
      const bytes = bytesAfterSegmentOf(await history.segments(), next);
      if (bytes !== undefined && this.#isWorthSending(follower, next, bytes))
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
      // Later entries are in memory. They may not be durable yet, and another leader may replace them.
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
