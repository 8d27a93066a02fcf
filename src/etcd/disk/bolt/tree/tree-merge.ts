/**
 * The write path of a B+ tree: merges sorted changes into the tree copy-on-write, and returns the new root. Pages of
 * the old tree are not modified.
 *
 * A single left-to-right walk visits only the nodes that change. A node that lost entries and is too small is joined
 * with its right neighbour, or with its left one if it is the last child (bbolt's rebalance, but in a deterministic
 * order). Nodes are then split by bbolt's rule.
 *
 * A branch with one child is never written, because bbolt panics on it. The child is passed up instead, as a *stub* (a
 * subtree shorter than its siblings), and attached to a neighbour there. A stub that reaches the top becomes the root
 * of a shorter tree.
 *
 *         [ a | m ]                     delete all under a, and all but x under m
 *         /        \          merge     ->  the right branch passes up leaf [x] as a stub
 *   [ a.. ]        [ m | x ]            ->  it has no neighbour, so [x] is the root
 *
 * The methods are generators, so that the caller can pause between nodes. Yielding `undefined` requests a pause because
 * the merge has used up its time slice (about a millisecond) on the event loop. Yielding `ColdPages` requests that
 * uncached pages be read (`cold-pages.ts`).
 */

import type { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import type { WriteTransaction } from "../commit/write-transaction.ts";
import { ELEMENT_BYTES, KEYS_PER_PAGE_MIN } from "../format/layout.ts";
import type { NodePage } from "../format/node-page.ts";
import { KEPT_BYTES_MAX, NodeContent } from "./node-content.ts";
import type { Merge, NodeWriter } from "./node-writer.ts";
import { bytesOfKey, lengthOfValue, lowerBoundOf, type TreeOps } from "./tree-ops.ts";
import type { TreeRoot } from "./tree-read.ts";

const UNCHANGED = "unchanged";
/** The number of changes that are applied to one leaf between two checks of the time slice. */
const OPS_PER_TIME_CHECK = 500;
/**
 * The maximum number of appended changes that are collected before they are written. Growing arrays of a million
 * blocked the event loop for 100 ms (bench/stalls.ts).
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

  /** Returns the merged root node, which is not written yet and may be empty. Returns undefined if nothing changed. */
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
   * Merges the changes with indexes from..to into a leaf. There can be a million of them if they are new keys after its
   * last key. `owner` is the page to pin.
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
      if (this.#shouldYield(op - from)) yield undefined;
      let exists = false;
      if (at < page.count) {
        const key = bytesOfKey(ops.keys.at(op)!);
        // Appending is the common case, and one comparison detects it.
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

  /** Appends new leaves with the puts among the changes from..to. Returns false if all of the changes are deletions. */
  *#append(children: MergedChildren, from: number, to: number): Merge<boolean> {
    let changed = false;
    for (let first = from; first < to; first += APPENDED_OPS_MAX) {
      const content = new NodeContent(0);
      for (let op = first; op < Math.min(to, first + APPENDED_OPS_MAX); op++) {
        if (this.#shouldYield(op - first)) yield undefined;
        if (this.#ops.values.at(op) !== null) content.addOp(this.#ops, op);
      }
      if (content.count === 0) continue;
      changed = true;
      yield* children.addWhole(content);
    }
    return changed;
  }

  #shouldYield(done: number): boolean {
    return done % OPS_PER_TIME_CHECK === OPS_PER_TIME_CHECK - 1 && this.#transaction.slices.isOver;
  }

  /** Merges the changes from..to into a branch. `isLast` is true for the rightmost branch on its level. */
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
    /** The changes from this index on sort after the tree's last leaf, and go into new leaves. */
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
        // Use `peek`: the old version of a changed page is not worth keeping in the cache.
        const child = this.#pager.peek(id);
        const isLastChild = isLast && i === page.count - 1;
        if (!child.isLeaf) content = yield* this.#mergeBranch(child, level - 1, op, end, isLastChild);
        else if (isLastChild && this.#keepsLastLeaf(child, op, end)) appendedFrom = op;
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

  /** Partitions the changes among the children. Element i of the result is the end index of child i's changes. */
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
   * Requests a read of the uncached children that have changes. Returns the page numbers of the leaves that lose all
   * their entries; those pages are already freed.
   */
  *#readColdChildren(page: CachedPage, from: number, ends: readonly number[]): Merge<ReadonlySet<number>> {
    const emptied = new Set<number>();
    /** The range of changes for each uncached child, by page number. */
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
   * True if the last leaf should be left unchanged and the changes op..to go into new leaves: they all sort after it,
   * and either it has no space for them or rewriting it would be costly. bbolt rewrites the leaf instead. It puts up to
   * four large values in a leaf, and each append rewrites that leaf, so it writes such a value up to four times
   * (`appended-values.test.ts`).
   */
  #keepsLastLeaf(leaf: CachedPage, op: number, to: number): boolean {
    const isCostly = leaf.length > KEPT_BYTES_MAX || to - op > APPENDED_OPS_MAX;
    if (!isCostly && leaf.count < KEYS_PER_PAGE_MIN) return false;
    const key = bytesOfKey(this.#ops.keys.at(op)!);
    const last = leaf.count - 1;
    if (leaf.compareKey(last, key) >= 0) return false;
    const size = leaf.keyStart(last) + leaf.dataSize(last) - leaf.at;
    const added = ELEMENT_BYTES + key.length + lengthOfValue(this.#ops.values.at(op)!);
    return isCostly || size + added > this.#writer.fullBytes;
  }

  /** True if the changes from..to delete every entry of the leaf, and do nothing else. */
  #losesAll(leaf: NodePage, from: number, to: number): boolean {
    const { keys, values } = this.#ops;
    if (!leaf.isLeaf || leaf.count !== to - from) return false;
    for (let i = 0; i < leaf.count; i++)
      if (values.at(from + i) !== null || leaf.compareKey(i, bytesOfKey(keys.at(from + i)!)) !== 0) return false;
    return true;
  }

  /** Returns the end index of the changes whose keys are at most the leaf's last key. */
  #opsUpToLast(leaf: CachedPage, from: number, to: number): number {
    const { keys } = this.#ops;
    const end = lowerBoundOf(keys, leaf.key(leaf.count - 1), from, to);
    return end < to && leaf.compareKey(leaf.count - 1, bytesOfKey(keys.at(end)!)) === 0 ? end + 1 : end;
  }

  /** Returns the end index of the changes whose keys are less than the separator key at `index`. */
  #opsBelow(page: CachedPage, index: number, from: number, to: number): number {
    const keys = this.#ops.keys;
    if (page.compareKey(index, bytesOfKey(keys.at(from)!)) <= 0) return from;
    return lowerBoundOf(keys, page.key(index), from, to);
  }
}

/**
 * Collects the children of a branch during a merge, from left to right. The most recently changed child is held back
 * unwritten. It is joined with its right neighbour if either is too small, or with its left neighbour if it is too
 * small and is the last child.
 */
class MergedChildren {
  /** The new branch, with the children that are finished so far. */
  readonly parent: NodeContent;
  readonly #writer: NodeWriter;
  readonly #level: number;
  #held: NodeContent | undefined;

  /** Pins `branch`, the old branch page, because separator keys are copied from it later. */
  constructor(writer: NodeWriter, branch: CachedPage, branchLevel: number) {
    this.parent = new NodeContent(branchLevel);
    this.parent.pin(branch);
    this.#writer = writer;
    this.#level = branchLevel - 1;
  }

  /** True if no child is being held back. */
  get areWritten(): boolean {
    return this.#held === undefined;
  }

  *add(content: NodeContent): Merge<void> {
    const held = this.#held;
    if (content.count === 0) {
      this.parent.shrunk = true;
      content.unpin();
    } else if (held !== undefined && (this.#isTooSmall(held) || this.#isTooSmall(content))) {
      this.parent.shrunk = true;
      this.#held = yield* this.#writer.join(held, content);
    } else yield* this.addWhole(content);
  }

  /** Adds a child without joining it to the preceding one. */
  *addWhole(content: NodeContent): Merge<void> {
    if (this.#held !== undefined) yield* this.#writer.write(this.#held, this.parent);
    this.#held = content;
  }

  /** Adds the child at `index` of the old branch, which the commit did not change. */
  *addUnchanged(branch: CachedPage, index: number): Merge<void> {
    const id = branch.child(index);
    if (this.#held !== undefined && this.#isTooSmall(this.#held)) {
      yield* this.add(this.#writer.load(id, this.#level));
      return;
    }
    if (this.#held !== undefined) yield* this.#writer.write(this.#held, this.parent);
    this.#held = undefined;
    this.parent.addChild(branch, index, id);
  }

  /** Returns the merged branch, which may be empty, or its only child if just one is left. */
  *finish(): Merge<NodeContent> {
    const { parent } = this;
    let held = this.#held;
    if (held !== undefined && parent.count > 0 && this.#isTooSmall(held)) {
      parent.shrunk = true;
      held = yield* this.#writer.join(this.#writer.load(parent.popChild(), this.#level), held);
    }
    if (held !== undefined && parent.count > 0) {
      yield* this.#writer.write(held, parent);
      return parent;
    }
    if (held === undefined && parent.count !== 1) return parent;
    // Only one child is left. Return that child, which the caller attaches to a neighbouring subtree.
    const only = held ?? this.#writer.load(parent.popChild(), this.#level);
    parent.unpin();
    return only;
  }

  #isTooSmall(content: NodeContent): boolean {
    return this.#writer.isTooSmall(content, this.#level);
  }
}
