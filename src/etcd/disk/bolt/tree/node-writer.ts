/**
 * Builds the nodes of a commit's new tree: loads them from pages of the old tree, joins undersized ones with a
 * neighbour, splits them by bbolt's rule, and writes them. A *stub*, which is a subtree that has become shorter than
 * its siblings (see `tree-merge.ts`), is attached to the nearest edge of its neighbour.
 */
import { assert } from "../../../../base/assert.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { ColdPages } from "../cache/cold-pages.ts";
import type { Pager } from "../cache/pager.ts";
import type { WriteTransaction } from "../commit/write-transaction.ts";
import {
  BUCKET_ELEMENT_FLAG,
  ELEMENT_BYTES,
  KEYS_PER_PAGE_MIN,
  PAGE_HEADER_BYTES,
  PageFlag,
} from "../format/layout.ts";
import { writePageHeader } from "../format/node-page.ts";
import { trailerBytes } from "../format/page-checksum.ts";
import { encodeEntries } from "./entry-encoding.ts";
import { entriesOfNextPage, NodeContent } from "./node-content.ts";
import type { TreeOps } from "./tree-ops.ts";

export type MergeStep = ColdPages | undefined;
export type Merge<T> = Generator<MergeStep, T, void>;

export class NodeWriter {
  readonly #transaction: WriteTransaction;
  readonly #pager: Pager;
  readonly #ops: TreeOps;
  readonly #fillPercent: number;
  readonly #elementFlags: number;

  constructor(
    transaction: WriteTransaction,
    ops: TreeOps,
    settings: { readonly fillPercent: number; readonly elementFlags: number },
  ) {
    this.#transaction = transaction;
    this.#pager = transaction.pager;
    this.#ops = ops;
    this.#fillPercent = settings.fillPercent;
    this.#elementFlags = settings.elementFlags;
  }

  /** The fill threshold: the size to which a page is filled when a node is split. */
  get fullBytes(): number {
    return this.#pager.pageSize * this.#fillPercent;
  }

  /** Loads a node for modification, and frees its old page. */
  load(id: number, level: number): NodeContent {
    const page = this.#pager.page(id);
    assert(page.isLeaf === (level === 0), "all leaves are on one level");
    const content = new NodeContent(level);
    content.pin(page);
    if (page.isLeaf) content.addLeafEntries(page, 0, page.count);
    else for (let i = 0; i < page.count; i++) content.addChild(page, i, page.child(i));
    this.#transaction.freePage(page);
    return content;
  }

  /**
   * bbolt's rule (node.go rebalance): a node is too small only if it lost entries, and is at most half the fill
   * threshold or has too few keys. A stub (a node below `level`) is always too small.
   */
  isTooSmall(content: NodeContent, level: number): boolean {
    if (content.level < level) return true;
    if (!content.shrunk) return false;
    const keysMin = content.level === 0 ? 1 : KEYS_PER_PAGE_MIN;
    return content.size <= Math.floor(this.fullBytes) / 2 || content.count <= keysMin;
  }

  /**
   * Joins two neighbouring nodes. If their heights differ, the shorter one is merged into the taller one's adjacent
   * edge.
   */
  *join(left: NodeContent, right: NodeContent): Merge<NodeContent> {
    if (left.level === right.level) {
      left.append(right);
      return left;
    }
    if (left.level > right.level) {
      const edge = yield* this.join(this.load(left.popChild(), left.level - 1), right);
      yield* this.write(edge, left);
      return left;
    }
    const edge = yield* this.join(left, this.load(right.shiftChild(), right.level - 1));
    const front = new NodeContent(right.level);
    front.shrunk = right.shrunk;
    yield* this.write(edge, front);
    front.append(right);
    return front;
  }

  /** Splits a node into pages, encodes them, and adds them to `parent`. Returns the last page. */
  *write(content: NodeContent, parent: NodeContent): Merge<CachedPage> {
    const hasLinks = content.level > 0 || this.#elementFlags === BUCKET_ELEMENT_FLAG;
    const rule = { pageSize: this.#pager.pageSize, fillPercent: this.#fillPercent, hasLinks };
    assert(content.level === parent.level - 1, "children are one level below their parent");
    let from = 0;
    let sizeLeft = content.size;
    for (;;) {
      const count = entriesOfNextPage(content.dataSize, from, sizeLeft, rule);
      let size = PAGE_HEADER_BYTES;
      for (let i = from; i < from + count; i++) size += ELEMENT_BYTES + content.dataSize[i]!;
      const page = this.#encode(content, from, count, size + trailerBytes(hasLinks ? count : 0));
      parent.addWritten(page);
      from += count;
      sizeLeft -= size - PAGE_HEADER_BYTES;
      if (from === content.count) {
        content.unpin();
        return page;
      }
      if (this.#transaction.slices.isOver) yield undefined;
    }
  }

  #encode(content: NodeContent, from: number, count: number, size: number): CachedPage {
    assert(
      count > 0 && count < 0xffff && (content.level === 0 || count >= KEYS_PER_PAGE_MIN),
      "a page has a sound number of entries",
    );
    const pages = Math.ceil(size / this.#pager.pageSize);
    const page = this.#transaction.newPage(pages);
    page.count = count;
    page.isLeaf = content.level === 0;
    const flags = page.isLeaf ? PageFlag.Leaf : PageFlag.Branch;
    writePageHeader(page.words, page.at, page.id, flags, count, pages - 1);
    const end = encodeEntries(page, content, { from, count, ops: this.#ops, elementFlags: this.#elementFlags });
    page.bytes.fill(0, end, page.at + page.length);
    this.#pager.verifier.seal(page, end);
    return page;
  }

  /** Writes a root node, adding levels above it for as long as it splits. Returns the root page. */
  *writeRoot(content: NodeContent): Merge<CachedPage> {
    let top = content;
    for (;;) {
      const parent = new NodeContent(top.level + 1);
      const page = yield* this.write(top, parent);
      if (parent.count === 1) {
        parent.unpin();
        return page;
      }
      top = parent;
    }
  }
}
