/**
 * Collects the children of a branch during a merge, from left to right. The most recently changed child is held back
 * unwritten. It is joined with its right neighbour if either is too small, or with its left neighbour if it is too
 * small and is the last child.
 */
import type { CachedPage } from "../cache/cached-page.ts";
import { NodeContent } from "./node-content.ts";
import type { Merge, NodeWriter } from "./node-writer.ts";

export class MergedChildren {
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
