/**
 * Reads the intact pages of a damaged bbolt file. Unlike every other reader, it continues after a bad page, and records
 * the key range of that page's subtree as a hole.
 *
 * A page that no intact parent links to is *unlinked*. Its contents do not show whether it is in use or was freed long
 * ago. In a file with checksums (ADR 0057), a page is returned only if it matches its own stored checksum or the one in
 * a parent.
 */
import { utf8Text } from "../../../base/bytes.ts";
import type { File } from "../../../base/io/file-system.ts";
import { isUnreadable } from "../../../base/io/uncached.ts";
import { crc32c } from "../crc32c.ts";
import { BoltDamagedError } from "./errors.ts";
import { type BucketValue, decodeBucketValue } from "./format/bucket-value.ts";
import { flagsOf, PAGE_ID_LIMIT, PageFlag, u64At, wordsOf } from "./format/layout.ts";
import { decodeMeta, type Meta, SEALED_META_BYTES } from "./format/meta.ts";
import { checkNodePage, NodePage, overflowOf } from "./format/node-page.ts";
import { dataEndOf, hasLinks, linkedPage, linkWord, pageChecksum, storedChecksum } from "./format/page-checksum.ts";
import { isSealInDoubt, withRecoveredSeal } from "./seal-recovery.ts";

const PAGE_SIZES = [4096, 1024, 2048, 8192, 16384, 32768, 65536];
const PROBED_PAGES = 256;
const NODE_BYTES_MAX = 2 ** 30;
const BOUNDS = { pageCount: PAGE_ID_LIMIT, inline: false };

/** A range of lost keys, from <= key < to. An undefined bound means unbounded. */
export interface Hole {
  readonly from: Uint8Array | undefined;
  readonly to: Uint8Array | undefined;
}

export interface Leaf {
  readonly first: Uint8Array;
  readonly last: Uint8Array;
  /** Reads the leaf into a new buffer. */
  read(): NodePage;
}

/** A bucket's intact leaves and lost key ranges, in key order. */
export type BucketParts = readonly (Leaf | Hole)[];

export interface TreeRoot extends Pick<BucketValue, "root" | "inline"> {
  readonly checksum: number | undefined;
}

export const WHOLE_RANGE: Hole = { from: undefined, to: undefined };

export function isHole(part: Leaf | Hole): part is Hole {
  return !("read" in part);
}

type Seal = "right" | "wrong" | "none";

export class SalvageReader {
  /** The valid meta pages, newest first. */
  readonly metas: readonly Meta[];
  readonly hasChecksums: boolean;
  readonly #file: Pick<File, "path" | "readSync">;
  readonly #pageSize: number;
  readonly #pageCount: number;
  /** Pages that a walk found damaged. */
  readonly #failed = new Set<number>();
  #sound: readonly number[] | undefined;

  constructor(file: Pick<File, "path" | "readSync">, fileBytes: number) {
    this.#file = file;
    const decoded = [0, ...PAGE_SIZES]
      .flatMap((at) => {
        const result = decodeMeta(this.#bytes(at, SEALED_META_BYTES) ?? new Uint8Array(0));
        return result.ok && (at === 0 || at === result.meta.pageSize) ? [result] : [];
      })
      .sort((a, b) => b.meta.txid - a.meta.txid);
    const doubts = decoded.map((each, i) => isSealInDoubt(each, decoded[1 - i]));
    this.metas = decoded.map((each, i) =>
      doubts[i] ? withRecoveredSeal(each, (at, length) => this.#bytes(at, length)) : each.meta,
    );
    const [meta] = this.metas;
    this.#pageSize = meta?.pageSize ?? this.#probePageSize();
    this.#pageCount = Math.floor(fileBytes / this.#pageSize);
    this.hasChecksums = meta?.rootChecksum !== undefined || (doubts[0] !== false && this.#isMostlySealed());
  }

  /** Returns a tree's intact leaves and its holes (lost key ranges). A leaf that `accepts` rejects is a hole too. */
  walk(tree: TreeRoot, accepts: (leaf: NodePage) => boolean): BucketParts {
    const { inline } = tree;
    if (inline !== undefined) {
      if (!isOrdered(inline, WHOLE_RANGE) || !accepts(inline)) return [WHOLE_RANGE];
      return inline.count === 0 ? [] : [leafOf(inline, () => inline)];
    }
    const parts: (Leaf | Hole)[] = [];
    const seen = new Set<number>();
    const visit = (id: number, checksum: number | undefined, range: Hole): void => {
      const page = seen.has(id) ? undefined : this.#node(id);
      seen.add(id);
      const isSound = page !== undefined && this.#matches(page, checksum) && isOrdered(page, range);
      if (!isSound || (page.isLeaf && !accepts(page))) {
        this.#failed.add(id);
        parts.push(range);
      } else if (page.isLeaf) {
        if (page.count > 0) parts.push(this.#leaf(page));
      } else
        for (let i = 0; i < page.count; i++)
          visit(page.child(i), checksum === undefined ? undefined : linkOf(page, i), {
            from: page.key(i),
            to: i + 1 < page.count ? page.key(i + 1) : range.to,
          });
    };
    visit(tree.root, tree.checksum, WHOLE_RANGE);
    return parts;
  }

  /** Returns every intact leaf in the file for which `accepts` is true, whether or not a parent links to it. */
  allLeaves(accepts: (leaf: NodePage) => boolean): Leaf[] {
    this.#sound ??= this.#soundLeaves();
    return this.#sound.flatMap((id) => {
      const page = this.#node(id);
      return page !== undefined && accepts(page) ? [this.#leaf(page)] : [];
    });
  }

  #soundLeaves(): number[] {
    const sound: number[] = [];
    const links = new Set<string>();
    const unsealed = new Map<string, number>();
    for (let id = 2; id < this.#pageCount; id++) {
      const page = this.#node(id);
      if (page === undefined || page.count === 0 || !isOrdered(page, WHOLE_RANGE)) continue;
      const seal = sealOf(page);
      if (seal === "right" && hasLinks(page))
        for (let i = 0; i < page.count; i++) links.add(`${linkedPage(page, i)} ${page.words[linkWord(page, i)]}`);
      if (!page.isLeaf || seal === "wrong") continue;
      if (seal === "right") sound.push(id);
      else if (this.hasChecksums) unsealed.set(`${id} ${pageChecksum(page, crc32c)}`, id);
      else if (this.#hasOwnOverflow(page)) sound.push(id);
    }
    for (const [link, id] of unsealed) if (links.has(link)) sound.push(id);
    return sound;
  }

  #matches(page: NodePage, checksum: number | undefined): boolean {
    if (checksum !== undefined) return pageChecksum(page, crc32c) === checksum;
    const seal = sealOf(page);
    return seal === "right" || (seal === "none" && this.#hasOwnOverflow(page));
  }

  /**
   * A plausibility check for a node without a checksum: true if none of its overflow pages has been zeroed, or reused
   * after the node was freed.
   */
  #hasOwnOverflow(page: NodePage): boolean {
    for (let at = this.#pageSize, id = page.id + 1; at < page.length; at += this.#pageSize, id++) {
      if (this.#failed.has(id) || isHeader(page.words, at, id)) return false;
      const data = page.bytes.subarray(at, Math.min(at + this.#pageSize, dataEndOf(page)));
      if (data.length >= 16 && data.every((byte) => byte === 0)) return false;
    }
    return true;
  }

  #leaf(page: NodePage): Leaf {
    const { id } = page;
    const checksum = pageChecksum(page, crc32c);
    return leafOf(page, () => {
      const again = this.#node(id);
      if (again !== undefined && pageChecksum(again, crc32c) === checksum) return again;
      const reason = "it changed between two reads: copy the file to a healthy disk first";
      throw new BoltDamagedError(this.#file.path, id, id * this.#pageSize, reason);
    });
  }

  /** Reads page `id`. Returns undefined unless it is a well-formed branch or leaf. */
  #node(id: number): NodePage | undefined {
    const size = this.#pageSize;
    let bytes = id < this.#pageCount ? this.#bytes(id * size, size) : undefined;
    if (bytes === undefined || !isHeader(wordsOf(bytes), 0, id)) return undefined;
    const pages = overflowOf(wordsOf(bytes), 0) + 1;
    if (id + pages > this.#pageCount || pages * size > NODE_BYTES_MAX) return undefined;
    if (pages > 1) bytes = this.#bytes(id * size, pages * size);
    if (bytes === undefined) return undefined;
    const page = new NodePage(id, bytes, wordsOf(bytes), 0, bytes.length);
    return checkNodePage(page, BOUNDS) === undefined ? page : undefined;
  }

  #bytes(at: number, length: number): Uint8Array | undefined {
    const bytes = new Uint8Array(length);
    try {
      return this.#file.readSync(bytes, at) === length ? bytes : undefined;
    } catch (error) {
      if (isUnreadable(error)) return undefined;
      throw error;
    }
  }

  /** Guesses the page size from the fact that every page starts with its own page number. */
  #probePageSize(): number {
    const isPage = (id: number, size: number): boolean =>
      isHeader(wordsOf(this.#bytes(id * size, 16) ?? new Uint8Array(16)), 0, id);
    const ids = Array.from({ length: PROBED_PAGES }, (_, i) => i + 2);
    const hits = PAGE_SIZES.map((size) => ids.filter((id) => isPage(id, size)).length);
    return PAGE_SIZES[hits.indexOf(Math.max(...hits))]!;
  }

  #isMostlySealed(): boolean {
    let balance = 0;
    for (let id = 2; id < this.#pageCount; id++) {
      const page = this.#node(id);
      if (page !== undefined) balance += sealOf(page) === "none" ? -1 : 1;
    }
    return balance > 0;
  }
}

/** Decodes the buckets in a leaf of the root bucket. Returns undefined if the page is not such a leaf. */
export function bucketsIn(page: NodePage, hasChecksums: boolean): Map<string, TreeRoot> | undefined {
  const buckets = new Map<string, TreeRoot>();
  for (let i = 0; i < page.count; i++) {
    const result = page.isBucket(i) ? decodeBucketValue(page.value(i), PAGE_ID_LIMIT) : undefined;
    if (result?.ok !== true) return undefined;
    const checksum = hasChecksums ? linkOf(page, i) : undefined;
    buckets.set(utf8Text(page.key(i)), { ...result.bucket, checksum });
  }
  return buckets;
}

function leafOf(page: NodePage, read: () => NodePage): Leaf {
  return { first: page.key(0).slice(), last: page.key(page.count - 1).slice(), read };
}

function isHeader(words: Uint32Array, at: number, id: number): boolean {
  const flags = flagsOf(words[(at >>> 2) + 2]!);
  return u64At(words, at >>> 2) === id && Object.values<number>(PageFlag).includes(flags);
}

function isOrdered(page: NodePage, { from, to }: Hole): boolean {
  if (page.count === 0) return from === undefined;
  for (let i = 1; i < page.count; i++) if (page.compareKey(i - 1, page.key(i)) >= 0) return false;
  if (from !== undefined && page.compareKey(0, from) < 0) return false;
  return to === undefined || page.compareKey(page.count - 1, to) < 0;
}

function sealOf(page: NodePage): Seal {
  const stored = storedChecksum(page);
  if (stored === undefined) return "none";
  return stored === pageChecksum(page, crc32c) ? "right" : "wrong";
}

/** Returns the checksum that a page stores for a child, or undefined if another program wrote the child. */
function linkOf(page: NodePage, index: number): number | undefined {
  return page.words[linkWord(page, index)] || undefined;
}
