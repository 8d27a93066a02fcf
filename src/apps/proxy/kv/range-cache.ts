/**
 * An LRU cache of Range responses, which serves identical serializable reads (etcd server/proxy/grpcproxy/cache). It is
 * limited by count and by bytes. A write through this proxy invalidates the entries that it overlaps. Other writes
 * become visible only when the entry expires.
 *
 * DIVERGES from etcd (ADR 0040): entries expire after a second instead of never. Entries for the latest revision
 * survive a compaction. Writes also invalidate ranges with no upper bound.
 */
import { endOfRange, latin1 } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { RangeRequest } from "../../../base/proto/generated/rpc.ts";
import { IntervalTree } from "../../../etcd/state/watch/interval-tree.ts";
import { RecentWrites } from "./recent-writes.ts";

interface Entry {
  readonly id: string;
  /** True if writes can invalidate the entry. A read at a past revision is not affected by writes. */
  readonly isCurrent: boolean;
  readonly start: string;
  readonly end: string;
  readonly reply: Uint8Array;
  /** When the entry expires, on the monotonic clock. */
  readonly endMs: number;
  /** The size of the response plus the request, because clients control the lengths of keys. */
  readonly bytes: number;
}

/** A read in flight. `isOld` becomes true if a concurrent write overlaps its range. */
export interface PendingRead {
  readonly start: string;
  readonly end: string;
  isOld: boolean;
}

export type CacheResult = Uint8Array | "compacted" | undefined;

const ENTRIES_MAX = 2048;
const BYTES_MAX = 256 * 1024 * 1024;
/**
 * How long a response stays cached. This is enough for clients that poll in a tight loop, which the cache is meant for.
 * It must be short, because this proxy is not notified of lease expiries or of writes through other proxies.
 */
const AGE_MS_MAX = 1000;
/**
 * The maximum number of reads in flight whose responses may be cached. Each write scans them all: 10,000 writes with as
 * many pending reads took 5 s.
 */
const PENDING_MAX = 1024;

export class RangeCache {
  /** All entries, least recently used first. */
  readonly #entries = new Map<string, Entry>();
  /** The entries that writes can invalidate, indexed by key range. */
  readonly #ranges = new IntervalTree<Set<Entry>>();
  readonly #pending = new Set<PendingRead>();
  readonly #writes: RecentWrites;
  readonly #clock: Clock;
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #bytes = 0;
  /** The last compaction through this proxy, and the time until which it is trusted. */
  #compaction: { readonly revision: number; readonly endMs: number } | undefined;

  constructor(clock: Clock, entriesMax: number = ENTRIES_MAX, bytesMax: number = BYTES_MAX) {
    this.#writes = new RecentWrites(clock);
    this.#clock = clock;
    this.#entriesMax = entriesMax;
    this.#bytesMax = Math.min(bytesMax, BYTES_MAX);
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Runs a read and tracks it. `read.isOld` becomes true as soon as a write may have touched the range, and the
   * response must then not be cached.
   */
  async reading<T>(key: Uint8Array, rangeEnd: Uint8Array, use: (read: PendingRead) => Promise<T>): Promise<T> {
    const read = { isOld: this.#pending.size >= PENDING_MAX, ...interval(key, rangeEnd) };
    if (!read.isOld) this.#pending.add(read);
    try {
      return await use(read);
    } finally {
      this.#pending.delete(read);
    }
  }

  /**
   * Caches the encoded response to a read, serializable or not, unless it predates a known write. `storeRevision` is
   * the revision in the response's header. The bytes are copied, because they may be a view of a much larger buffer.
   */
  add(request: RangeRequest, reply: Uint8Array, storeRevision: number = Number.POSITIVE_INFINITY): void {
    if (request.revision !== 0 && request.revision <= this.#compactRevision) return;
    const { start, end } = interval(request.key, request.rangeEnd);
    // An empty interval can never contain a key, so no write invalidates it.
    const isCurrent = request.revision === 0 && start < end;
    if (isCurrent && this.#writes.isBehind(start, end, storeRevision)) return;
    const id = entryId(request);
    this.#drop(this.#entries.get(id));
    const bytes = reply.length + id.length + start.length + end.length;
    if (bytes > this.#bytesMax) return;
    // Reads at a past revision expire too, because the cluster may be restored.
    const endMs = this.#clock.now() + AGE_MS_MAX;
    const entry: Entry = { id, isCurrent, start, end, reply: new Uint8Array(reply), endMs, bytes };
    this.#entries.set(id, entry);
    this.#bytes += bytes;
    if (isCurrent) {
      const sharing = this.#ranges.find(start, end);
      if (sharing === undefined) this.#ranges.insert(start, end, new Set([entry]));
      else sharing.add(entry);
    }
    for (const oldest of this.#entries.values()) {
      if (this.#entries.size <= this.#entriesMax && this.#bytes <= this.#bytesMax) break;
      this.#drop(oldest);
    }
  }

  /**
   * Returns the cached response, "compacted" if the requested revision is known to be compacted, or undefined on a
   * miss.
   */
  get(request: RangeRequest): CacheResult {
    const id = entryId(request);
    const entry = this.#entries.get(id);
    if (request.revision > 0 && request.revision < this.#compactRevision) {
      this.#drop(entry);
      return "compacted";
    }
    if (entry === undefined) return undefined;
    if (this.#clock.now() >= entry.endMs) {
      this.#drop(entry);
      return undefined;
    }
    this.#entries.delete(id);
    this.#entries.set(id, entry);
    return entry.reply;
  }

  /**
   * Invalidates the entries and pending reads that overlap a written key or range. Call it after the write has
   * finished, since reads return the old value until then. `revision` is the write's revision, or 0 if unknown.
   */
  invalidate(key: Uint8Array, rangeEnd: Uint8Array, revision: number = 0): void {
    const { start, end } = interval(key, rangeEnd);
    if (revision > 0) this.#writes.note(start, end, revision);
    for (const read of this.#pending) {
      if (read.start >= end || start >= read.end) continue;
      read.isOld = true;
      // Stop tracking the read, so that later writes need not scan it. A transaction is tracked as a read of all keys.
      // With 20,000 transactions in flight, scanning all of them for each transaction's write took 20 s.
      this.#pending.delete(read);
    }
    if (rangeEnd.length === 0) {
      const holding: Set<Entry>[] = [];
      this.#ranges.stab(start, holding);
      for (const entries of holding) for (const entry of entries) this.#drop(entry);
      return;
    }
    if (start >= end) return;
    for (const entry of this.#entries.values())
      if (entry.isCurrent && entry.start < end && start < entry.end) this.#drop(entry);
  }

  /**
   * Records that revisions before this one are compacted. The record expires like an entry, because the cluster may be
   * restored to an earlier revision.
   */
  compact(revision: number): void {
    if (revision > this.#compactRevision) this.#compaction = { revision, endMs: this.#clock.now() + AGE_MS_MAX };
  }

  get #compactRevision(): number {
    const compaction = this.#compaction;
    return compaction !== undefined && this.#clock.now() < compaction.endMs ? compaction.revision : -1;
  }

  #drop(entry: Entry | undefined): void {
    if (entry === undefined || !this.#entries.delete(entry.id)) return;
    this.#bytes -= entry.bytes;
    const sharing = entry.isCurrent ? this.#ranges.find(entry.start, entry.end) : undefined;
    if (sharing === undefined) return;
    sharing.delete(entry);
    if (sharing.size === 0) this.#ranges.remove(entry.start, entry.end);
  }
}

function entryId(request: RangeRequest): string {
  return latin1(RangeRequest.encode(request.serializable ? request : { ...request, serializable: true }));
}

function interval(key: Uint8Array, rangeEnd: Uint8Array): { readonly start: string; readonly end: string } {
  const start = latin1(key);
  return { start, end: endOfRange(rangeEnd) ?? `${start}\0` };
}
