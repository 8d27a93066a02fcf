/**
 * Reads a bbolt file when it is opened: finds the newest transaction, walks the pages that it reaches, and derives the
 * free list from them.
 */
import { utf8Text } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { File } from "../../../base/io/file-system.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { StoredEntry } from "../../state/mvcc/stored-entry.ts";
import { allChunks, FilePrefetch, usedChunks } from "./cache/file-prefetch.ts";
import type { Pager } from "./cache/pager.ts";
import { BoltDamagedError, BoltUnsupportedError } from "./errors.ts";
import { decodeBucketValue } from "./format/bucket-value.ts";
import { PAGE_HEADER_BYTES } from "./format/layout.ts";
import { type DecodedMeta, decodeMeta, type Meta, SEALED_META_BYTES } from "./format/meta.ts";
import { type NodePage, overflowOf } from "./format/node-page.ts";
import { FreePages } from "./freelist/free-pages.ts";
import type { PageMap } from "./page-map.ts";
import { isSealInDoubt, withRecoveredSeal } from "./seal-recovery.ts";
import type { BucketState } from "./tree/bucket-state.ts";
import { TreeWalk, type WalkVisitor } from "./tree/tree-walk.ts";

/**
 * Receives every entry of a bucket in key order while the file is opened. The entry and its views are valid only during
 * the call.
 */
export type EntryVisitor = (bucket: string, entry: StoredEntry) => void;

export interface FoundMeta {
  /** The valid meta page with the higher txid. */
  readonly meta: Meta;
  /** Set if the other meta page is damaged. If that page was the newer one, `meta` is the previous transaction. */
  readonly damage: { readonly offset: number; readonly reason: string } | undefined;
  /**
   * Set if the meta page's seal (`etcd/disk/bolt/format/meta.ts`) is or may be damaged. `meta.rootChecksum` is then a
   * recovered value (`seal-recovery.ts`).
   */
  readonly hasDoubtfulSeal?: true;
}

/**
 * Supplies a page map: the record of used pages and their checksums that was saved at the last clean shutdown. It is
 * queried after the file is locked.
 */
export interface PageMapSource {
  /**
   * The maximum number of bytes to prefetch when the file is opened with a map. Prefetching more than the process's
   * memory limit is useless, because the OS cannot cache it.
   */
  readonly prefetchBytesMax: number;
  /**
   * Returns the saved map, but only if it is for exactly this transaction, and the file has checksums and two valid
   * meta pages.
   */
  pageMapOf(found: FoundMeta): Promise<PageMap | undefined>;
}

/** Finds the newest transaction of a file. Rejects with {@link BoltDamagedError} if neither meta page is usable. */
export async function readMeta(file: File, fileBytes: number): Promise<FoundMeta> {
  const damaged = (reason: string): BoltDamagedError => new BoltDamagedError(file.path, -1, 0, reason);
  if (fileBytes === 0) throw damaged("the file is empty");
  const first = await readMetaAt(file, 0);
  const reasons: string[] = first.ok ? [] : [`meta page 0: ${first.reason}`];
  let found: { newest: DecodedMeta; other?: DecodedMeta; damage?: FoundMeta["damage"] } | undefined;
  if (first.ok) {
    const { meta } = first;
    const second = await readMetaAt(file, meta.pageSize);
    if (!second.ok) found = { newest: first, damage: { offset: meta.pageSize, reason: second.reason } };
    else if (second.meta.pageSize !== meta.pageSize)
      found = { newest: first, damage: { offset: meta.pageSize, reason: "another page size" } };
    else found = second.meta.txid > meta.txid ? { newest: second, other: first } : { newest: first, other: second };
  } else {
    // The second meta page's offset depends on the page size, which is in the damaged first one. Try each size.
    for (let pageSize = 1024; pageSize <= 65536 && found === undefined; pageSize *= 2) {
      const second = await readMetaAt(file, pageSize);
      if (second.ok && second.meta.pageSize === pageSize)
        found = { newest: second, damage: { offset: 0, reason: first.reason } };
      else if (!second.ok && second.hasValidMagic) reasons.push(`meta page at offset ${pageSize}: ${second.reason}`);
    }
  }
  if (found === undefined) throw damaged(`not a bbolt database: ${reasons.join("; ")}`);
  const { newest, other, damage } = found;
  const { pageCount, pageSize } = newest.meta;
  const bytes = pageCount * pageSize;
  if (fileBytes < bytes)
    throw damaged(
      `the file is cut: it has ${fileBytes} bytes, its meta page counts ${pageCount} pages (${bytes} bytes)`,
    );
  if (!isSealInDoubt(newest, other)) return { meta: newest.meta, damage };
  const meta = withRecoveredSeal(newest, (at, length) => {
    const page = new Uint8Array(length);
    return file.readSync(page, at) === length ? page : undefined;
  });
  const isForeign = meta.rootChecksum === undefined && newest.seal === "absent";
  return isForeign ? { meta, damage } : { meta, damage, hasDoubtfulSeal: true };
}

async function readMetaAt(file: File, offset: number): Promise<ReturnType<typeof decodeMeta>> {
  const bytes = new Uint8Array(SEALED_META_BYTES);
  const got = await file.read(bytes, offset);
  return decodeMeta(bytes.subarray(0, got));
}

/** Like {@link walkFile}, but starts prefetching the file if reads show that it is not in the OS page cache. */
export async function walkColdFile(
  pager: Pager,
  clock: Clock,
  meta: Meta,
  visit: EntryVisitor | undefined,
): ReturnType<typeof walkFile> {
  const prefetch = new FilePrefetch(pager.file, allChunks(meta.pageCount * meta.pageSize));
  pager.scatteredReads.onSlow = () => prefetch.begin();
  try {
    return await walkFile(pager, clock, meta, visit);
  } finally {
    pager.scatteredReads.onSlow = undefined;
    await prefetch.stop();
  }
}

/**
 * Like {@link walkFile}, but skips the `key` bucket, whose used pages and checksums come from the saved map. Those
 * pages are prefetched in the background instead (ADR 0064). The caller must stop the prefetch before it closes the
 * file.
 */
export async function walkMappedFile(
  pager: Pager,
  clock: Clock,
  meta: Meta,
  visit: EntryVisitor | undefined,
  { map, prefetchBytesMax }: { map: PageMap; prefetchBytesMax: number },
): Promise<WalkedFile> {
  const chunks = usedChunks(map.used, { pageSize: meta.pageSize, bytesMax: prefetchBytesMax });
  const prefetch = new FilePrefetch(pager.file, chunks);
  // Start prefetching before the walk, since the lease bucket's pages may be scattered across the file.
  prefetch.begin();
  try {
    pager.verifier.adopt(map.checksums);
    const { buckets } = await pager.verifier.learn(meta, () => walkTrees(pager, clock, meta, visit, Bucket.Key));
    return { free: unusedPages(map.used), buckets, prefetch };
  } catch (error) {
    await prefetch.stop();
    throw error;
  }
}

interface WalkedFile {
  readonly free: FreePages;
  readonly buckets: Map<string, BucketState>;
  readonly prefetch?: FilePrefetch;
}

/** Visits and verifies every page that the transaction reaches. All other pages are free. `pager` must be new. */
export function walkFile(pager: Pager, clock: Clock, meta: Meta, visit: EntryVisitor | undefined): Promise<WalkedFile> {
  return pager.verifier.learn(meta, () => walkTrees(pager, clock, meta, visit));
}

async function walkTrees(
  pager: Pager,
  clock: Clock,
  meta: Meta,
  visit: EntryVisitor | undefined,
  skipped?: Bucket,
): Promise<WalkedFile> {
  // 1 marks a used page, starting with the two meta pages. Page numbers beyond the file read as undefined.
  const used = new Uint8Array(meta.pageCount).fill(1, 0, 2);
  const path = pager.file.path;
  const use = (page: NodePage): void => {
    const end = page.id + page.length / pager.pageSize;
    for (let id = page.id; id < end; id++) if (used[id] !== 0) throw pager.damaged(id, "page is used twice");
    used.fill(1, page.id, end);
  };
  if (meta.freelist !== undefined) {
    const head = new Uint32Array(PAGE_HEADER_BYTES / 4);
    await pager.file.read(new Uint8Array(head.buffer), meta.freelist * pager.pageSize);
    const pages = overflowOf(head, 0) + 1;
    if (meta.freelist + pages > meta.pageCount)
      throw pager.damaged(meta.freelist, "the freelist goes beyond the page count");
    used.fill(1, meta.freelist, meta.freelist + pages);
  }
  const buckets = new Map<string, BucketState>();
  await new TreeWalk(pager, clock, {
    page: use,
    leaf(page, from, to) {
      for (let i = from; i < to; i++) {
        const name = utf8Text(page.key(i));
        if (!page.isBucket(i))
          throw pager.damaged(page.id, `the root bucket holds an entry that is no bucket: ${name}`);
        const result = decodeBucketValue(page.value(i), meta.pageCount);
        if (!result.ok) throw pager.damaged(page.id, `bucket ${name}: ${result.reason}`);
        buckets.set(name, { name, ...result.bucket });
      }
    },
  }).run({ root: meta.root, inline: undefined });
  const entry = new StoredEntry();
  for (const bucket of buckets.values()) {
    if (bucket.name === skipped) continue;
    const visitor: WalkVisitor = {
      page: use,
      leaf(page, from, to) {
        for (let i = from; i < to; i++)
          if (page.isBucket(i)) throw new BoltUnsupportedError(path, `bucket ${bucket.name} holds a nested bucket`);
        if (visit === undefined) return;
        for (let i = from; i < to; i++) {
          const start = page.keyStart(i);
          entry.moveTo(page.bytes, start, start + page.keyLength(i), start + page.dataSize(i));
          visit(bucket.name, entry);
        }
      },
    };
    await new TreeWalk(pager, clock, visitor).run(bucket);
  }
  return { free: unusedPages(used), buckets };
}

function unusedPages(used: Uint8Array): FreePages {
  const free = new FreePages(used.length);
  for (let first = used.indexOf(0); first >= 0;) {
    const next = used.indexOf(1, first);
    const end = next < 0 ? used.length : next;
    free.add(first, end - first);
    first = used.indexOf(0, end);
  }
  return free;
}
