/**
 * The children of a branch while it is merged, from left to right. The last one that has changed is held back: it is
 * joined with its right neighbour when one of them is too small, or with its left one when it is the last.
 */
import type { CachedPage } from "../cache/cached-page.ts";
import { NodeContent } from "./node-content.ts";
import type { Merge, NodeWriter } from "./node-writer.ts";

export class MergedChildren {
  /** The branch with those that are done. */
  readonly parent: NodeContent;
  readonly #writer: NodeWriter;
  readonly #level: number;
  #held: NodeContent | undefined;

  /** Of `branch`, which is to stay in memory: keys are taken from it. */
  constructor(writer: NodeWriter, branch: CachedPage, branchLevel: number) {
    this.parent = new NodeContent(branchLevel);
    this.parent.pin(branch);
    this.#writer = writer;
    this.#level = branchLevel - 1;
    this.#held = undefined;
  }

  /** No child is held back. */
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

  /** One that is not to be joined with those before it. */
  *addWhole(content: NodeContent): Merge<void> {
    if (this.#held !== undefined) yield* this.#writer.write(this.#held, this.parent);
    this.#held = content;
  }

  /** The child at `index` of the branch as it was. */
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

  /** The merged branch; what is left of it when that is one child or none. */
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
    // Only one child is left: that child, to be grafted by the caller.
    const only = held ?? this.#writer.load(parent.popChild(), this.#level);
    parent.unpin();
    return only;
  }

  #isTooSmall(content: NodeContent): boolean {
    return this.#writer.isTooSmall(content, this.#level);
  }
}
