/**
 * The write half of a tree: merges sorted changes into it copy-on-write and returns the new root. Pages of the old tree
 * stay as they are.
 *
 * One walk from left to right touches only what changes. A node that lost entries and is too small is joined with its
 * right neighbour, or with its left one when it is the last (bbolt's rebalance, without its order by chance); then
 * nodes are cut by bbolt's split rule.
 *
 * A branch with one child is never written (bbolt panics on it): what would be one is handed up as a node of a lower
 * level, a *stub*, and grafted onto a neighbour there. A stub that reaches the top is the new, lower root.
 *
 *         [ a | m ]                     delete all under a, and all but x under m
 *         /        \          merge     ->  the right branch hands up leaf [x] as a stub
 *   [ a.. ]        [ m | x ]            ->  nothing to the left or right of it: [x] is the root
 *
 * Generators, so that the driver can stop between nodes: `undefined` asks for a pause when the slice is used up, pages
 * that are not in memory are to be read first (`cold-pages.ts`).
 */
import { ELEMENT_BYTES, KEYS_PER_PAGE_MIN } from "../../../codec/bolt/layout.ts";
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import type { WriteTransaction } from "../commit/write-transaction.ts";
import { MergedChildren } from "./merged-children.ts";
import { KEPT_BYTES_MAX, NodeContent } from "./node-content.ts";
import type { Merge, NodeWriter } from "./node-writer.ts";
import { bytesOfKey, lengthOfValue, lowerBoundOf, type TreeOps } from "./tree-ops.ts";
import type { TreeRoot } from "./tree-read.ts";

const UNCHANGED = "unchanged";
/** Changes to one leaf between two looks at the clock. */
const OPS_AT_ONCE = 500;
/**
 * Appended changes that are gathered before they are written. Lists of a million held the loop for 100 ms when they
 * grew (bench/stalls.ts).
 */
const APPENDED_OPS_MAX = 10_000;

export class TreeMerge {
  readonly #transaction: WriteTransaction;
  readonly #pager: Pager;
  readonly #ops: TreeOps;
  readonly #writer: NodeWriter;

  constructor(transaction: WriteTransaction, ops: TreeOps, writer: NodeWriter) {
    this.#transaction = transaction;
    this.#pager = transaction.pager;
    this.#ops = ops;
    this.#writer = writer;
  }

  /** The merged root node, not written yet; undefined when nothing changed. It may be empty. */
  *merge(tree: TreeRoot): Merge<NodeContent | undefined> {
    const all = this.#ops.keys.length;
    if (tree.inline !== undefined) {
      const content = yield* this.#mergeLeaf(tree.inline, undefined, 0, all);
      return content === UNCHANGED ? undefined : content;
    }
    const root = this.#pager.page(tree.root);
    let level = 0;
    for (let page = root; !page.isLeaf; level++) page = this.#pager.page(page.child(0));
    const content = yield* level === 0
      ? this.#mergeLeaf(root, root, 0, all)
      : this.#mergeBranch(root, level, 0, all, true);
    if (content === UNCHANGED) return undefined;
    this.#transaction.freePage(root);
    return content;
  }

  /**
   * Merges changes from..to into a leaf: a million when they are new keys behind the last one. `owner` is the page to
   * pin.
   */
  *#mergeLeaf(
    page: NonNullable<TreeRoot["inline"]>,
    owner: CachedPage | undefined,
    from: number,
    to: number,
  ): Merge<NodeContent | typeof UNCHANGED> {
    const ops = this.#ops;
    const content = new NodeContent(0);
    if (owner !== undefined) content.pin(owner);
    let changed = false;
    let at = 0;
    for (let op = from; op < to; op++) {
      if (this.#isPauseDue(op - from)) yield undefined;
      let exists = false;
      if (at < page.count) {
        const key = bytesOfKey(ops.keys.at(op)!);
        // Appending is the rule: one comparison tells.
        const next = page.compareKey(page.count - 1, key) < 0 ? page.count : Math.max(at, page.lowerBound(key));
        content.addLeafEntries(page, at, next);
        exists = next < page.count && page.compareKey(next, key) === 0;
        at = exists ? next + 1 : next;
      }
      if (ops.values.at(op) !== null) {
        content.addOp(ops, op);
        changed = true;
      } else if (exists) {
        content.shrunk = true;
        changed = true;
      }
    }
    if (!changed) {
      content.unpin();
      return UNCHANGED;
    }
    content.addLeafEntries(page, at, page.count);
    return content;
  }

  /** Makes new last leaves of those of the changes from..to that are no deletions. False when all are. */
  *#append(children: MergedChildren, from: number, to: number): Merge<boolean> {
    let changed = false;
    for (let first = from; first < to; first += APPENDED_OPS_MAX) {
      const content = new NodeContent(0);
      for (let op = first; op < Math.min(to, first + APPENDED_OPS_MAX); op++) {
        if (this.#isPauseDue(op - first)) yield undefined;
        if (this.#ops.values.at(op) !== null) content.addOp(this.#ops, op);
      }
      if (content.count === 0) continue;
      changed = true;
      yield* children.addWhole(content);
    }
    return changed;
  }

  #isPauseDue(done: number): boolean {
    return done % OPS_AT_ONCE === OPS_AT_ONCE - 1 && this.#transaction.slices.isOver;
  }

  /** `isLast`: nothing of the tree lies to the right. */
  *#mergeBranch(
    page: CachedPage,
    level: number,
    from: number,
    to: number,
    isLast: boolean,
  ): Merge<NodeContent | typeof UNCHANGED> {
    const children = new MergedChildren(this.#writer, page, level);
    const ends = this.#endsOfChildren(page, from, to);
    const emptied = yield* this.#readColdChildren(page, from, ends);
    let changed = emptied.size > 0;
    /** Changes from here on lie behind the last leaf, which stays as it is. */
    let appendedFrom = to;
    let op = from;
    for (let i = 0; i < page.count; i++) {
      const id = page.child(i);
      const end = ends[i]!;
      if (emptied.has(id)) {
        children.parent.shrunk = true;
        op = end;
        continue;
      }
      let content: NodeContent | typeof UNCHANGED = UNCHANGED;
      if (end > op) {
        if (this.#transaction.slices.isOver) yield undefined;
        // What is changed is of no use to anybody afterwards.
        const child = this.#pager.peek(id);
        const isLastChild = isLast && i === page.count - 1;
        if (!child.isLeaf) content = yield* this.#mergeBranch(child, level - 1, op, end, isLastChild);
        else if (isLastChild && this.#isLeftBehind(child, op, end)) appendedFrom = op;
        else {
          if (isLastChild && end - op > APPENDED_OPS_MAX) appendedFrom = this.#opsUpToLast(child, op, end);
          content = yield* this.#mergeLeaf(child, child, op, Math.min(end, appendedFrom));
        }
        if (content !== UNCHANGED) this.#transaction.freePage(child);
        op = end;
      }
      if (content !== UNCHANGED) {
        changed = true;
        yield* children.add(content);
      } else if (children.areWritten) children.parent.addChild(page, i, id);
      else yield* children.addUnchanged(page, i);
    }
    if (yield* this.#append(children, appendedFrom, to)) changed = true;
    if (changed) return yield* children.finish();
    children.parent.unpin();
    return UNCHANGED;
  }

  /** Which changes go to which child: those of child i end at the i-th of these. */
  #endsOfChildren(page: CachedPage, from: number, to: number): number[] {
    const ends: number[] = [];
    let op = from;
    for (let i = 0; i < page.count; i++) {
      op = i === page.count - 1 || op === to ? to : this.#opsBelow(page, i + 1, op, to);
      ends.push(op);
    }
    return ends;
  }

  /**
   * Has those children read that are to be changed and are not in memory. Returns the pages of those that lose all they
   * have: they are gone already.
   */
  *#readColdChildren(page: CachedPage, from: number, ends: readonly number[]): Merge<ReadonlySet<number>> {
    const emptied = new Set<number>();
    /** By their page. */
    const cold = new Map<number, { readonly from: number; readonly to: number }>();
    let op = from;
    for (let i = 0; i < page.count; i++) {
      const to = ends[i]!;
      if (to > op && this.#pager.cached(page.child(i)) === undefined) cold.set(page.child(i), { from: op, to });
      op = to;
    }
    if (cold.size === 0) return emptied;
    const needs = (child: NodePage): boolean => {
      const changes = cold.get(child.id)!;
      if (!this.#losesAll(child, changes.from, changes.to)) return true;
      this.#transaction.freePage(child);
      emptied.add(child.id);
      return false;
    };
    yield { ids: [...cold.keys()], needs };
    return emptied;
  }

  /**
   * Whether the changes op..to lie behind a leaf that has no room for them, or are very many. It stays as it is. bbolt
   * copies it, and a large value, of which it puts up to four in a page, is written four times
   * (`appended-values.test.ts`).
   */
  #isLeftBehind(leaf: CachedPage, op: number, to: number): boolean {
    const isCostly = leaf.length > KEPT_BYTES_MAX || to - op > APPENDED_OPS_MAX;
    if (!isCostly && leaf.count < KEYS_PER_PAGE_MIN) return false;
    const key = bytesOfKey(this.#ops.keys.at(op)!);
    const last = leaf.count - 1;
    if (leaf.compareKey(last, key) >= 0) return false;
    const size = leaf.keyStart(last) + leaf.dataSize(last) - leaf.at;
    const added = ELEMENT_BYTES + key.length + lengthOfValue(this.#ops.values.at(op)!);
    return isCostly || size + added > this.#writer.fullBytes;
  }

  /** Whether the changes from..to delete each entry of a leaf, and nothing else. */
  #losesAll(leaf: NodePage, from: number, to: number): boolean {
    const { keys, values } = this.#ops;
    if (!leaf.isLeaf || leaf.count !== to - from) return false;
    for (let i = 0; i < leaf.count; i++)
      if (values.at(from + i) !== null || leaf.compareKey(i, bytesOfKey(keys.at(from + i)!)) !== 0) return false;
    return true;
  }

  /** End of the changes whose keys are not after the last key of a leaf. */
  #opsUpToLast(leaf: CachedPage, from: number, to: number): number {
    const { keys } = this.#ops;
    const end = lowerBoundOf(keys, leaf.key(leaf.count - 1), from, to);
    return end < to && leaf.compareKey(leaf.count - 1, bytesOfKey(keys.at(end)!)) === 0 ? end + 1 : end;
  }

  /** End of the changes whose keys are below the separator `index`. */
  #opsBelow(page: CachedPage, index: number, from: number, to: number): number {
    const keys = this.#ops.keys;
    if (page.compareKey(index, bytesOfKey(keys.at(from)!)) <= 0) return from;
    return lowerBoundOf(keys, page.key(index), from, to);
  }
}
