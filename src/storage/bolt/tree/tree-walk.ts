/**
 * Walks a tree's leaves in key order without holding the loop: reads ahead (`page-window.ts`) and yields when a slice
 * is used up. For boot, hashes, big lists, defragmentation, checks. The tree must not change meanwhile: the caller has
 * it pinned.
 */

import type { NodePage } from "../../../codec/bolt/node-page.ts";
import type { Clock } from "../../../io/clock.ts";
import { Slices } from "../../../io/slices.ts";
import { PageWindow } from "../cache/page-window.ts";
import type { Pager } from "../cache/pager.ts";
import { DEPTH_MAX, leafEnd, type TreeRoot } from "./tree-read.ts";

export interface WalkVisitor {
  /** A branch or leaf page with pages of its own, before what is below it. */
  page?(page: NodePage): void;
  /** Entries from..to of a leaf, at once; the page is good until this returns. False stops the walk. */
  leaf(page: NodePage, from: number, to: number): boolean | void;
  /** Asked after each leaf: a promise is waited for. */
  pause?(): Promise<void> | undefined;
}

export interface WalkRange {
  readonly from?: Uint8Array | undefined;
  /** Exclusive; undefined: to the end. */
  readonly to?: Uint8Array | undefined;
}

/** Pages that one step reads ahead: fewer when they are long. */
const AHEAD_PAGES = 128;
const AHEAD_BYTES = 2 << 20;

/** A branch whose first children are being read. */
interface StartedBranch {
  readonly children: readonly number[];
  readonly ahead: PageWindow;
  readonly reading: Promise<number>;
}

export class TreeWalk {
  readonly #pager: Pager;
  readonly #slices: Slices;
  readonly #visitor: WalkVisitor;
  readonly #range: WalkRange;
  /** All of this walk; they are closed at its end. */
  readonly #windows: PageWindow[];
  /** Those that no level of the tree uses now. */
  readonly #spare: PageWindow[];
  /** Moving average of leaf lengths. */
  #leafBytes: number;

  constructor(pager: Pager, clock: Clock, visitor: WalkVisitor, range: WalkRange = {}) {
    this.#pager = pager;
    this.#slices = new Slices(clock);
    this.#visitor = visitor;
    this.#range = range;
    this.#windows = [];
    this.#spare = [];
    // Few pages at first: they may be long.
    this.#leafBytes = AHEAD_BYTES / 8;
  }

  /** Resolves to false when the visitor stopped it. */
  async run(tree: TreeRoot): Promise<boolean> {
    if (tree.inline !== undefined) return this.#leaf(tree.inline);
    try {
      const window = this.#takeWindow();
      await window.load([tree.root]);
      const root = window.page(tree.root);
      if (!root.isLeaf) return await this.#branch(root, 0, this.#start(root));
      this.#visitor.page?.(root);
      return this.#leaf(root);
    } finally {
      this.#spare.length = 0;
      for (const window of this.#windows.splice(0)) window.close();
    }
  }

  #takeWindow(): PageWindow {
    const spare = this.#spare.pop();
    if (spare !== undefined) return spare;
    const window = new PageWindow(this.#pager);
    this.#windows.push(window);
    return window;
  }

  #start(branch: NodePage): StartedBranch {
    const children = this.#childrenInRange(branch);
    const ahead = this.#takeWindow();
    return { children, ahead, reading: this.#readAhead(ahead, children, 0) };
  }

  async #branch(page: NodePage, depth: number, started: StartedBranch): Promise<boolean> {
    this.#visitor.page?.(page);
    if (depth > DEPTH_MAX) throw this.#pager.damaged(page.id, "the tree is too deep");
    const { children } = started;
    let { ahead, reading } = started;
    let seen = this.#takeWindow();
    let next: StartedBranch | undefined;
    for (let i = 0; i < children.length; ) {
      const end = await reading;
      [seen, ahead] = [ahead, seen];
      reading = this.#readAhead(ahead, children, end);
      for (; i < end; i++) {
        if (this.#slices.isOver) await this.#slices.next();
        const child = seen.page(children[i]!);
        // Leaves without a promise: there may be millions.
        if (child.isLeaf) {
          this.#leafBytes += (child.length - this.#leafBytes) / 16;
          this.#visitor.page?.(child);
          if (!this.#leaf(child)) return false;
          const pause = this.#visitor.pause?.();
          if (pause !== undefined) await pause;
          continue;
        }
        const current = next ?? this.#start(child);
        // The leaves below the next branch are read while those below this one are looked at.
        const neighbour = i + 1 < end ? seen.page(children[i + 1]!) : undefined;
        next = neighbour === undefined || neighbour.isLeaf ? undefined : this.#start(neighbour);
        if (!(await this.#branch(child, depth + 1, current))) return false;
      }
    }
    this.#spare.push(seen, ahead);
    return true;
  }

  /** Resolves to the first child that was not read. */
  #readAhead(window: PageWindow, children: readonly number[], start: number): Promise<number> {
    const pages = Math.min(AHEAD_PAGES, Math.ceil(AHEAD_BYTES / this.#leafBytes));
    const ids = children.slice(start, start + pages);
    const reading = window.load(ids).then((loaded) => {
      if (loaded < ids.length) this.#leafBytes = Math.max(this.#leafBytes, AHEAD_BYTES / loaded);
      return start + loaded;
    });
    // Awaited one step later, or never if the visitor stops or throws first: then its failure concerns nobody.
    reading.catch(() => undefined);
    return reading;
  }

  #childrenInRange(page: NodePage): number[] {
    const { from, to } = this.#range;
    const children: number[] = [];
    let i = from === undefined ? 0 : page.childIndex(from);
    children.push(page.child(i));
    for (i++; i < page.count && (to === undefined || page.compareKey(i, to) < 0); i++) children.push(page.child(i));
    return children;
  }

  #leaf(page: NodePage): boolean {
    const start = this.#range.from === undefined ? 0 : page.lowerBound(this.#range.from);
    const end = leafEnd(page, start, this.#range.to);
    return end <= start || this.#visitor.leaf(page, start, end) !== false;
  }
}

/**
 * Visits entries with from <= key < to as {@link TreeWalk}; the views are good until the visitor returns.
 * `shouldCache` is asked after each leaf, with the number of its entries.
 */
export function walkEntries(
  pager: Pager,
  clock: Clock,
  tree: TreeRoot,
  visit: (key: Uint8Array, value: Uint8Array) => boolean | void,
  range: WalkRange = {},
  pause: () => Promise<void> | undefined = () => undefined,
  shouldCache?: (entries: number) => boolean,
): Promise<boolean> {
  const visitor: WalkVisitor = {
    pause,
    leaf(page, from, to) {
      for (let i = from; i < to; i++) if (visit(page.key(i), page.value(i)) === false) return false;
      if (shouldCache?.(page.count) === true && page !== tree.inline) pager.keep(page);
      return true;
    },
  };
  return new TreeWalk(pager, clock, visitor, range).run(tree);
}
