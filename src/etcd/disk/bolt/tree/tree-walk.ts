/**
 * Walks a tree's leaves in key order without blocking the event loop: it reads ahead (`page-window.ts`) and yields
 * regularly. Used for startup, hashes, large range reads, defragmentation and checks. The caller must keep the tree's
 * transaction pinned.
 */

import type { Clock } from "../../../../base/io/clock.ts";
import { Slices } from "../../../../base/io/slices.ts";
import { PageWindow } from "../cache/page-window.ts";
import type { Pager } from "../cache/pager.ts";
import type { NodePage } from "../format/node-page.ts";
import { DEPTH_MAX, leafEnd, type TreeRoot } from "./tree-read.ts";

export interface WalkVisitor {
  /** Called for each branch or leaf page, before its children or entries. Not called for an inline bucket. */
  page?(page: NodePage): void;
  /**
   * Called with a leaf and the index range from..to of its entries in range. The page is valid only during the call.
   * Return false to stop the walk.
   */
  leaf(page: NodePage, from: number, to: number): boolean | void;
  /** Called after each leaf. If it returns a promise, the walk waits for it. */
  pause?(): Promise<void> | undefined;
}

export interface WalkRange {
  readonly from?: Uint8Array | undefined;
  /** The exclusive upper bound, or undefined for none. */
  readonly to?: Uint8Array | undefined;
}

/** The maximum number of pages that one step reads ahead. A step reads fewer if they are large. */
const AHEAD_PAGES = 128;
const AHEAD_BYTES = 2 << 20;

/** A branch for which the read-ahead of its first children has started. */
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
  /** All read buffers that this walk has created. They are closed when it finishes. */
  readonly #windows: PageWindow[] = [];
  /** The read buffers that no level of the tree is currently using. */
  readonly #spare: PageWindow[] = [];
  /** Moving average of leaf lengths. */
  // Start with a high estimate, so that the first step reads few pages in case they are large.
  #leafBytes = AHEAD_BYTES / 8;

  constructor(pager: Pager, clock: Clock, visitor: WalkVisitor, range: WalkRange = {}) {
    this.#pager = pager;
    this.#slices = new Slices(clock);
    this.#visitor = visitor;
    this.#range = range;
  }

  /** Walks the tree. Resolves to false if the visitor stopped the walk. */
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
    for (let i = 0; i < children.length;) {
      const end = await reading;
      [seen, ahead] = [ahead, seen];
      reading = this.#readAhead(ahead, children, end);
      for (; i < end; i++) {
        if (this.#slices.isOver) await this.#slices.next();
        const child = seen.page(children[i]!);
        // Handle leaves inline, without creating a promise for each: there may be millions.
        if (child.isLeaf) {
          this.#leafBytes += (child.length - this.#leafBytes) / 16;
          this.#visitor.page?.(child);
          if (!this.#leaf(child)) return false;
          const pause = this.#visitor.pause?.();
          if (pause !== undefined) await pause;
          continue;
        }
        const current = next ?? this.#start(child);
        // Prefetch the next branch's leaves while this branch's leaves are visited.
        const neighbour = i + 1 < end ? seen.page(children[i + 1]!) : undefined;
        next = neighbour === undefined || neighbour.isLeaf ? undefined : this.#start(neighbour);
        if (!(await this.#branch(child, depth + 1, current))) return false;
      }
    }
    this.#spare.push(seen, ahead);
    return true;
  }

  /** Loads children from index `start` on. Resolves to the index of the first child that was not loaded. */
  #readAhead(window: PageWindow, children: readonly number[], start: number): Promise<number> {
    const pages = Math.min(AHEAD_PAGES, Math.ceil(AHEAD_BYTES / this.#leafBytes));
    const ids = children.slice(start, start + pages);
    const reading = window.load(ids).then((loaded) => {
      if (loaded < ids.length) this.#leafBytes = Math.max(this.#leafBytes, AHEAD_BYTES / loaded);
      return start + loaded;
    });
    // Avoid an unhandled rejection. The read is awaited one step later, or never if the visitor stops or throws first,
    // in which case its failure is irrelevant.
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
 * Visits entries with from <= key < to, using a {@link TreeWalk}. The views are valid until the visitor returns.
 * `shouldCache` is called after each leaf with its entry count; if it returns true, the leaf enters the page cache.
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
