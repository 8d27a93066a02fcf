/**
 * Replies to reads, kept for serializable ones that ask the same again (etcd server/proxy/grpcproxy/cache). A write
 * through this proxy drops what it touches; writes that go elsewhere are not seen until the reply has had its time. The
 * least recently used go first, by count and by bytes.
 *
 * DIVERGES from etcd: replies are given for a second, not for ever; they belong to the token they were given to; those
 * at the newest revision are kept after a compaction too; ranges without an end are dropped by writes like others (ADR
 * 0040).
 */
import { endOfRange, latin1 } from "../../base/bytes.ts";
import { IntervalTree } from "../../core/watch/interval-tree.ts";
import type { Clock } from "../../io/clock.ts";
import { RangeRequest } from "../../proto/generated/rpc.ts";
import { RecentWrites } from "./recent-writes.ts";

interface Entry {
  readonly id: string;
  /** Whether writes can make it wrong: a read of an old revision stays right. */
  readonly isCurrent: boolean;
  readonly start: string;
  readonly end: string;
  readonly reply: Uint8Array;
  /** Clock time from which on it may be too old. */
  readonly endMs: number;
  /** Of the reply and of what was asked: clients choose the lengths of keys and tokens. */
  readonly bytes: number;
}

/** Of an answer under way, what a write meanwhile may have made old. */
export interface PendingRead {
  readonly start: string;
  readonly end: string;
  isOld: boolean;
}

export type CacheAnswer = Uint8Array | "compacted" | undefined;

const ENTRIES_MAX = 2048;
const BYTES_MAX = 256 * 1024 * 1024;
/**
 * Enough for clients that ask in a tight loop, whom the cache is there for. Leases end, other proxies write: nobody
 * tells this one.
 */
const AGE_MS_MAX = 1000;
/**
 * Reads under way whose answers may be kept. Each write looks at them all: 10,000 writes beside as many reads took 5 s.
 */
const PENDING_MAX = 1024;

export class RangeCache {
  /** In the order of their use. */
  readonly #entries: Map<string, Entry>;
  /** Which current entries hold a key. */
  readonly #ranges: IntervalTree<Set<Entry>>;
  readonly #pending: Set<PendingRead>;
  readonly #writes: RecentWrites;
  readonly #clock: Clock;
  readonly #entriesMax: number;
  readonly #bytesMax: number;
  #bytes: number;
  /** The last one through this proxy, and the clock time until which it is relied on. */
  #compaction: { readonly revision: number; readonly endMs: number } | undefined;

  constructor(clock: Clock, entriesMax: number = ENTRIES_MAX, bytesMax: number = BYTES_MAX) {
    this.#entries = new Map();
    this.#ranges = new IntervalTree();
    this.#pending = new Set();
    this.#writes = new RecentWrites(clock);
    this.#clock = clock;
    this.#entriesMax = entriesMax;
    this.#bytesMax = Math.min(bytesMax, BYTES_MAX);
    this.#bytes = 0;
    this.#compaction = undefined;
  }

  get size(): number {
    return this.#entries.size;
  }

  /**
   * Runs a request; `isOld` of what it gets is true as soon as something may have been written there, and the answer
   * must not be kept.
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
   * Keeps the encoded reply to a read, serializable or not, unless it comes from before a write that is known here.
   * `storeRevision`: of the store that gave it. The bytes are copied: they may be a view of a much larger buffer.
   */
  add(request: RangeRequest, token: string, reply: Uint8Array, storeRevision: number = Number.POSITIVE_INFINITY): void {
    if (request.revision !== 0 && request.revision <= this.#compactRevision) return;
    const { start, end } = interval(request.key, request.rangeEnd);
    // A range without room for a key stays empty.
    const isCurrent = request.revision === 0 && start < end;
    if (isCurrent && this.#writes.isBehind(start, end, storeRevision)) return;
    const id = entryId(request, token);
    this.#drop(this.#entries.get(id));
    const bytes = reply.length + id.length + start.length + end.length;
    if (bytes > this.#bytesMax) return;
    // Of an old revision too: a caller may lose its permission.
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

  /** The encoded reply; "compacted" for a revision that is gone. */
  get(request: RangeRequest, token: string): CacheAnswer {
    const id = entryId(request, token);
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
   * Drops what a write to the key, or to the range of keys, makes old. To be called when it has been done: until then
   * reads find what was. `revision`: of the write; 0 when it is not known.
   */
  invalidate(key: Uint8Array, rangeEnd: Uint8Array, revision: number = 0): void {
    const { start, end } = interval(key, rangeEnd);
    if (revision > 0) this.#writes.note(start, end, revision);
    for (const read of this.#pending) {
      if (read.start >= end || start >= read.end) continue;
      read.isOld = true;
      // Transactions read all keys: with 20,000 under way, to look at all for each one's write took 20 s.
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
   * Revisions before this one are gone. Known for as long as a reply: the cluster may be restored to an earlier
   * revision.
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

function entryId(request: RangeRequest, token: string): string {
  const bytes = RangeRequest.encode(request.serializable ? request : { ...request, serializable: true });
  // No separator beyond latin1: V8 would take two bytes for each character.
  return `${token.length} ${token}${latin1(bytes)}`;
}

function interval(key: Uint8Array, rangeEnd: Uint8Array): { readonly start: string; readonly end: string } {
  const start = latin1(key);
  return { start, end: endOfRange(rangeEnd) ?? `${start}\0` };
}
