/**
 * A source (source.ts) that reads a database file. One pass indexes the keys; values stay in the file until they are
 * read.
 */

import { EMPTY_BYTES, latin1 } from "../../../base/bytes.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { type Clock, yieldTurn } from "../../../base/io/clock.ts";
import { permissionOf } from "../../../client/admin/auth-client.ts";
import { abortedError, errorOfText } from "../../../client/errors.ts";
import { OfflineBolt } from "../../../etcd/disk/bolt/offline.ts";
import { type ToolEnvironment, withOpenErrors } from "../../../etcd/disk/tool-environment.ts";
import { loadAuthEnabled, loadRoles, loadUsers } from "../../../etcd/state/auth/auth-records.ts";
import { readLeaseRecords } from "../../../etcd/state/lease/lease-record.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../../etcd/state/mvcc/key-value.ts";
import { isRevisionKey, isTombstoneKey, mainOf, revisionKey, subOf } from "../../../etcd/state/mvcc/revision-key.ts";
import type { StoredEntry } from "../../../etcd/state/mvcc/stored-entry.ts";
import { ALL_KEYS, type KeySpan } from "./key-span.ts";
import { progressCounter, type ScanOptions } from "./scan.ts";
import type {
  AccessInfo,
  Cancellable,
  EntriesOptions,
  Entry,
  KeySize,
  LeaseInfo,
  ReadOptions,
  ReplayRange,
  ReplayVisitor,
  Retention,
  Source,
  SourceView,
} from "./source.ts";
import { DELETION, VersionIndex } from "./version-index.ts";

const CACHE_BYTES = 8 << 20;
/** How many keys to process before yielding to the event loop. */
const SLICE_KEYS = 4096;

export interface DatabaseOptions extends Pick<ScanOptions, "onProgress"> {
  readonly kind: Source["kind"];
  readonly warnings?: readonly string[];
  readonly damage?: string | undefined;
}

export class DatabaseSource implements Source {
  readonly kind: Source["kind"];
  readonly warnings: readonly string[];
  readonly damage: string | undefined;
  readonly revision: number;
  readonly compactRevision: number;
  readonly #bolt: OfflineBolt;
  readonly #index: VersionIndex;
  readonly #clock: Clock;
  readonly #kv = new KeyValueReader();
  #leases: Promise<Map<bigint, LeaseInfo>> | undefined;

  private constructor(bolt: OfflineBolt, index: VersionIndex, clock: Clock, options: DatabaseOptions) {
    const { scheduled = 0, finished = 0 } = readCompactionMarks(bolt.reader);
    this.kind = options.kind;
    this.damage = options.damage;
    this.warnings = (options.warnings ?? []).concat(
      this.damage === undefined ? [] : `${this.damage}; keys and values may be wrong`,
    );
    this.compactRevision = Math.max(scheduled, finished);
    this.revision = Math.max(1, index.lastRevision, this.compactRevision);
    this.#bolt = bolt;
    this.#index = index;
    this.#clock = clock;
  }

  /** Opens the file and holds a shared lock on it until {@link close}. The file may be unlinked while it is open. */
  static async open(
    { fileSystem, clock }: ToolEnvironment,
    path: string,
    options: DatabaseOptions,
  ): Promise<DatabaseSource> {
    const index = new VersionIndex();
    const kv = new KeyValueReader();
    const count = progressCounter(options);
    let damaged = 0;
    const visit = (bucket: string, entry: StoredEntry): void => {
      if (bucket !== Bucket.Key) return;
      if (!addVersion(index, kv, entry)) damaged++;
      count();
    };
    const bolt = await withOpenErrors(OfflineBolt.open({ fileSystem, clock, path, cacheBytes: CACHE_BYTES, visit }));
    index.sort();
    let damage = damaged > 0 ? `the database has ${damaged} unreadable record(s)` : options.damage;
    // The file may be a copy of a member's database, in which one of bbolt's two meta pages is older. If the newer one
    // is damaged, the last writes are missing.
    if (options.kind === "snapshot" && bolt.reader.file.damagedMeta !== undefined)
      damage ??= "a meta page is damaged, so the last writes may be missing";
    return new DatabaseSource(bolt, index, clock, { ...options, damage });
  }

  async view(span: KeySpan): Promise<SourceView> {
    return { revision: this.revision, spans: [span], isPartial: false };
  }

  async *entries(span: KeySpan, options: EntriesOptions = {}): AsyncIterable<Entry> {
    const revision = this.#checkedRevision(options);
    let yielded = 0;
    for await (const { start, end } of this.#slices(span, options)) {
      for (let rank = start; rank < end; rank++) {
        const row = this.#index.liveRow(rank, revision);
        if (row === undefined) continue;
        yield this.#entry(row, options);
        if (++yielded === options.limit) return;
      }
    }
  }

  async count(span: KeySpan, options: ReadOptions = {}): Promise<number> {
    const revision = this.#checkedRevision(options);
    let count = 0;
    for await (const { start, end } of this.#slices(span, options)) {
      for (let rank = start; rank < end; rank++) if (this.#index.liveRow(rank, revision) !== undefined) count++;
    }
    return count;
  }

  async *sizes(span: KeySpan, options: ReadOptions = {}): AsyncIterable<KeySize> {
    const revision = this.#checkedRevision(options);
    const index = this.#index;
    for await (const { start, end } of this.#slices(span, options)) {
      for (let rank = start; rank < end; rank++) {
        const rows = index.rows(rank, revision);
        if (rows.length === 0) continue;
        const key = this.#key(rows[0]!);
        const total = rows.reduce((sum, row) => sum + key.length + Math.max(0, index.valueBytes(row)), 0);
        const last = index.valueBytes(rows.at(-1)!);
        const bytes = last === DELETION ? 0 : key.length + last;
        yield { key, bytes, historyBytes: total - bytes };
      }
    }
  }

  async changes(span: KeySpan, options: ReadOptions, visit: (change: Entry) => void): Promise<Retention> {
    const revision = this.#checkedRevision(options);
    for await (const { start, end } of this.#slices(span, options)) {
      for (let rank = start; rank < end; rank++) {
        for (const row of this.#index.rows(rank, revision)) {
          if (this.#index.revision(row) >= this.compactRevision) visit(this.#entry(row, {}));
        }
      }
    }
    return { compactRevision: this.compactRevision };
  }

  async replay(spans: readonly KeySpan[], range: ReplayRange, visit: ReplayVisitor): Promise<number> {
    const revision = this.#checkedRevision(range);
    if (range.from < this.compactRevision) return range.from - 1;
    const index = this.#index;
    // A record with an empty key only carries a revision.
    const bounds = spans.map(({ from, to }) => ({ from: latin1(from) || "\0", to: to && latin1(to) }));
    const end = index.rowAfter(revision);
    for (let row = index.rowAfter(range.from - 1); row < end; row++) {
      if (row % SLICE_KEYS === 0) await yieldTurn(this.#clock);
      if (range.signal?.aborted) throw abortedError(range.signal);
      const key = index.key(row);
      if (!bounds.some(({ from, to }) => from <= key && (to === undefined || key < to))) continue;
      visit(this.#entry(row, {}), () => {
        const previous = index.previousRow(row);
        return previous === undefined ? undefined : this.#entry(previous, {});
      });
    }
    return revision;
  }

  async leaseIds(): Promise<readonly bigint[]> {
    return [...readLeaseRecords(this.#bolt.reader, SLICE_KEYS)].flat().map(({ id }) => id);
  }

  async lease(id: bigint): Promise<LeaseInfo | undefined> {
    this.#leases ??= this.#loadLeases();
    return (await this.#leases).get(id);
  }

  async access(): Promise<AccessInfo> {
    const { reader } = this.#bolt;
    return {
      isEnabled: loadAuthEnabled(reader),
      users: Array.from(loadUsers(reader), ([name, { roles }]) => ({ name, roles })),
      roles: Array.from(loadRoles(reader), ([name, role]) => ({
        name,
        permissions: role.keyPermission.map(permissionOf),
      })),
    };
  }

  close(): Promise<void> {
    return this.#bolt.close();
  }

  async #loadLeases(): Promise<Map<bigint, LeaseInfo>> {
    const leases = new Map<bigint, LeaseInfo & { keys: Uint8Array[] }>();
    for (const { id, ttlSeconds } of [...readLeaseRecords(this.#bolt.reader, SLICE_KEYS)].flat())
      leases.set(id, { id, grantedTtlSeconds: ttlSeconds, ttlSeconds: undefined, keys: [] });
    for await (const { key, lease } of this.entries(ALL_KEYS, { keysOnly: true })) leases.get(lease)?.keys.push(key);
    return leases;
  }

  #checkedRevision({ revision = this.revision }: ReadOptions): number {
    if (revision > this.revision) throw errorOfText(ETCD_ERRORS.FutureRev.message);
    if (revision < this.compactRevision) throw errorOfText(ETCD_ERRORS.Compacted.message);
    return revision;
  }

  async *#slices(span: KeySpan, { signal }: Cancellable): AsyncIterable<{ start: number; end: number }> {
    const { start, end } = this.#index.ranks(span);
    for (let rank = start; rank < end; rank += SLICE_KEYS) {
      if (rank > start) await yieldTurn(this.#clock);
      if (signal?.aborted) throw abortedError(signal);
      yield { start: rank, end: Math.min(end, rank + SLICE_KEYS) };
    }
  }

  #key(row: number): Uint8Array {
    return Buffer.from(this.#index.key(row), "latin1");
  }

  #entry(row: number, { keysOnly }: EntriesOptions): Entry {
    const key = this.#key(row);
    const modRevision = this.#index.revision(row);
    if (this.#index.valueBytes(row) === DELETION)
      return { key, value: EMPTY_BYTES, createRevision: 0, modRevision, version: 0, lease: 0n };
    const kv = this.#kv;
    kv.parse(this.#bolt.reader.get(Bucket.Key, revisionKey(modRevision, this.#index.subRevision(row)))!);
    // Copy the value, because the page cache reuses its memory.
    const value = keysOnly ? EMPTY_BYTES : Buffer.from(kv.value);
    return { key, value, createRevision: kv.createRevision, modRevision, version: kv.version, lease: kv.lease };
  }
}

/** Adds a stored record to the index. Returns false if the record is damaged. */
function addVersion(index: VersionIndex, kv: KeyValueReader, entry: StoredEntry): boolean {
  const { keyMemory, keyStart, keyEnd, valueMemory, valueStart, valueEnd } = entry;
  if (!isRevisionKey(keyMemory, keyStart, keyEnd) || !kv.parse(valueMemory, valueStart, valueEnd)) return false;
  // A restore that bumps the revision leaves a record with an empty key, which only carries the revision. Treat it as a
  // deletion.
  const isDeletion = isTombstoneKey(keyMemory, keyStart, keyEnd) || kv.keyEnd === kv.keyStart;
  const valueBytes = isDeletion ? DELETION : kv.valueEnd - kv.valueStart;
  index.add(kv.key, [mainOf(keyMemory, keyStart), subOf(keyMemory, keyStart), valueBytes]);
  return true;
}
