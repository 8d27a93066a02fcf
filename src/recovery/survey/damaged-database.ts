/**
 * Finds the bbolt transactions that can still be read from a damaged database. For each of etcd's buckets, a
 * transaction has the intact leaf pages, and "holes" for the key ranges that could not be read.
 */

import { withClosing } from "../../base/io/closing.ts";
import type { File, FileSystem } from "../../base/io/file-system.ts";
import type { EntryVisitor } from "../../etcd/disk/bolt/bolt-open.ts";
import { DEFAULT_PAGE_BYTES } from "../../etcd/disk/bolt/empty-database.ts";
import { BoltDamagedError } from "../../etcd/disk/bolt/errors.ts";
import type { NodePage } from "../../etcd/disk/bolt/format/node-page.ts";
import {
  type BucketParts,
  bucketsIn,
  isHole,
  type Leaf,
  SalvageReader,
  type TreeRoot,
  WHOLE_RANGE,
} from "../../etcd/disk/bolt/salvage-reader.ts";
import { type ConsistentIndex, loadConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { loadAuthRevision } from "../../etcd/state/auth/auth-records.ts";
import { type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { KeyValueReader } from "../../etcd/state/mvcc/key-value.ts";
import { isRevisionKey, isTombstoneKey, mainOf } from "../../etcd/state/mvcc/revision-key.ts";
import { StoredEntry } from "../../etcd/state/mvcc/stored-entry.ts";

/** Creates a visitor that throws BoltDamagedError for a database entry that would prevent a member from starting. */
export type EntryCheck = (path: string) => EntryVisitor;

export interface Transaction {
  readonly buckets: ReadonlyMap<Bucket, BucketParts>;
  readonly applied: ConsistentIndex;
  /** True if the file cannot have contained a later transaction. */
  readonly isNewest: boolean;
  /** True if all the leaf pages are known to belong to the same transaction. */
  readonly isConsistent: boolean;
}

type Roots = ReadonlyMap<string, TreeRoot>;

export class DamagedDatabase {
  readonly hasChecksums: boolean;
  readonly metas: SalvageReader["metas"];
  readonly pageSize: number;
  readonly #reader: SalvageReader;
  readonly #check: EntryVisitor | undefined;

  private constructor(reader: SalvageReader, check: EntryVisitor | undefined) {
    this.hasChecksums = reader.hasChecksums;
    this.metas = reader.metas;
    this.pageSize = reader.metas[0]?.pageSize ?? DEFAULT_PAGE_BYTES;
    this.#reader = reader;
    this.#check = check;
  }

  static of(file: File, fileBytes: number, entryCheck: EntryCheck | undefined): DamagedDatabase {
    return new DamagedDatabase(new SalvageReader(file, fileBytes), entryCheck?.(file.path));
  }

  static async with<T>(
    fileSystem: FileSystem,
    { path, entryCheck }: { readonly path: string; readonly entryCheck?: EntryCheck | undefined },
    use: (database: DamagedDatabase) => Promise<T>,
  ): Promise<T> {
    const file = await fileSystem.open(path, "read");
    return await withClosing(file, async () => use(DamagedDatabase.of(file, await file.size(), entryCheck)));
  }

  /**
   * Yields the transactions, newest first. There is always at least one: the last is assembled from pages found by
   * scanning the file, without the meta pages. `names` selects the buckets to read.
   */
  *transactions(names: readonly Bucket[] = Object.values(Bucket)): Generator<Transaction, void, void> {
    const { metas } = this.#reader;
    for (const [at, { root, rootChecksum: checksum }] of metas.entries()) {
      const parts = this.#reader.walk({ root, checksum, inline: undefined }, isRootLeaf);
      if (parts.some(isHole)) continue;
      const roots = new Map([...pagesOf(parts)].flatMap((page) => [...bucketsIn(page, checksum !== undefined)!]));
      // The pages of the older transaction may have been reused, which only checksums can reveal.
      const isConsistent = at === 0 || checksum !== undefined;
      yield { ...this.#read(names, roots, []), isNewest: at === 0 && metas.length === 2, isConsistent };
    }
    yield this.#fromUnlinkedRoots(names);
  }

  /** Returns every intact leaf page that contains revisions, whether the page is in use or free. */
  revisionLeaves(): Leaf[] {
    return this.#reader.allLeaves(holdsRevisions);
  }

  #fromUnlinkedRoots(names: readonly Bucket[]): Transaction {
    const found = [...pagesOf(this.#reader.allLeaves(isRootLeaf))].map((page) => {
      const roots = bucketsIn(page, this.hasChecksums)!;
      const small = [Bucket.Meta, Bucket.Auth].map((name) => [name, this.#walk(name, roots, [])] as const);
      const reader = readerOf(new Map(small));
      return { roots, index: loadConsistentIndex(reader).index, authRevision: loadAuthRevision(reader) };
    });
    found.sort((a, b) => a.index - b.index || a.authRevision - b.authRevision);
    const roots = new Map(found.flatMap((each) => [...each.roots]));
    if (!this.hasChecksums) roots.delete(Bucket.Key);
    const isConsistent = this.hasChecksums && Object.values(Bucket).every((name) => found.at(-1)?.roots.has(name));
    return { ...this.#read(names, roots, [WHOLE_RANGE]), isNewest: false, isConsistent };
  }

  #read(names: readonly Bucket[], roots: Roots, ifAbsent: BucketParts): Pick<Transaction, "buckets" | "applied"> {
    const buckets = new Map(names.map((name) => [name, this.#walk(name, roots, ifAbsent)]));
    return { buckets, applied: loadConsistentIndex(readerOf(buckets)) };
  }

  #walk(name: Bucket, roots: Roots, ifAbsent: BucketParts): BucketParts {
    const root = roots.get(name);
    if (root === undefined) return ifAbsent;
    return this.#reader.walk(root, name === Bucket.Key ? holdsRevisions : (page) => this.#isReadable(name, page));
  }

  #isReadable(name: Bucket, page: NodePage): boolean {
    try {
      for (let i = 0; i < page.count; i++) this.#check?.(name, StoredEntry.of(page.key(i), page.value(i)));
      return page.count === 0 || !(page.isBucket(0) || holdsRevisions(page));
    } catch (error) {
      if (error instanceof BoltDamagedError) return false;
      throw error;
    }
  }
}

export function isWhole({ buckets, isConsistent }: Transaction): boolean {
  return isConsistent && [...buckets.values()].every((parts) => !parts.some(isHole));
}

/** Yields the consistent transactions that have data and no unreadable parts, newest first. */
export function* wholeTransactions(database: DamagedDatabase): Generator<Transaction, void, void> {
  for (const each of database.transactions()) if (isWhole(each) && each.applied.index > 0) yield each;
}

export function* pagesOf(parts: BucketParts): Generator<NodePage, void, void> {
  for (const part of parts) if (!isHole(part)) yield part.read();
}

export function* recordsOf(parts: BucketParts): Generator<[key: Uint8Array, value: Uint8Array], void, void> {
  for (const page of pagesOf(parts)) for (let i = 0; i < page.count; i++) yield [page.key(i), page.value(i)];
}

/** Returns a reader that is suitable only for small buckets, because every call reads the whole bucket. */
export function readerOf(buckets: Transaction["buckets"]): BackendReader {
  const all = (bucket: Bucket): [Uint8Array, Uint8Array][] => [...recordsOf(buckets.get(bucket) ?? [])];
  return {
    get: (bucket, wanted) => all(bucket).find(([key]) => Buffer.compare(key, wanted) === 0)?.[1],
    scan: (bucket, from, to, visit) =>
      all(bucket)
        .filter(([key]) => Buffer.compare(key, from) >= 0 && (to === undefined || Buffer.compare(key, to) < 0))
        .every(([key, value]) => visit(key, value) !== false),
  };
}

function isRootLeaf(page: NodePage): boolean {
  return bucketsIn(page, false) !== undefined;
}

function holdsRevisions(page: NodePage): boolean {
  const kv = new KeyValueReader();
  for (let i = 0; i < page.count; i++) {
    const [key, value] = [page.key(i), page.value(i)];
    if (page.isBucket(i) || !isRevisionKey(key) || !kv.parse(value)) return false;
    // An empty value is valid: a restore that raises the revision writes such a record.
    if (value.length === 0 || isTombstoneKey(key)) continue;
    if (kv.modRevision !== mainOf(key) || kv.createRevision > kv.modRevision || !Number.isSafeInteger(kv.version))
      return false;
  }
  return true;
}
