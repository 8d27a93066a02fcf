/**
 * Decides whether a user may request a range whose end is at or before its key. Such a range is empty, but a
 * transaction that contains it may write, so all members must decide the same way. etcd's result depends on the shape
 * of the red-black tree that holds the user's permissions (pkg/adt). This tree reproduces that shape, using the
 * insertion algorithm of Cormen et al., "Introduction to Algorithms", 13.3.
 *
 *   [b, c)             [n, c) is granted: [m, p) holds n.
 *       \              [n, a) is not: the search ends at a permission that lies between a and n.
 *        [m, p)
 */

/** The keys [begin, end), as latin1 strings. */
export interface KeyInterval {
  readonly begin: string;
  readonly end: string;
}

interface TreeNode extends KeyInterval {
  left: TreeNode | undefined;
  right: TreeNode | undefined;
  isRed: boolean;
  /** The greatest end in this node's subtree. Set once all intervals are inserted. */
  lastEnd: string;
}

type Side = "left" | "right";
const OTHER = { left: "right", right: "left" } as const;

export class PermissionTree {
  readonly #root: TreeNode | undefined;

  /** `intervals` must be in etcd's insertion order: by the user's roles, and within each role in its stored order. */
  constructor(intervals: readonly KeyInterval[]) {
    let root: TreeNode | undefined;
    for (const { begin, end } of intervals) {
      root = insert(root, { begin, end, left: undefined, right: undefined, isRed: true, lastEnd: end });
      root.isRed = false;
    }
    noteLastEnds(root);
    this.#root = root;
  }

  coversInvertedRange(key: string, end: string): boolean {
    const finds = (node: TreeNode | undefined): boolean => {
      if (node === undefined || node.lastEnd <= key) return false;
      if (key < node.begin) return finds(node.left);
      return key < node.end || (node.begin < end && (finds(node.left) || finds(node.right)));
    };
    return finds(this.#root);
  }
}

/** Inserts a node and rebalances. Returns the subtree's new root. */
function insert(node: TreeNode | undefined, added: TreeNode): TreeNode {
  if (node === undefined) return added;
  const isBefore = added.begin === node.begin ? added.end < node.end : added.begin < node.begin;
  const side = isBefore ? "left" : "right";
  const child = insert(node[side], added);
  node[side] = child;
  if (!child.isRed || !(child.left?.isRed || child.right?.isRed)) return node;
  node.isRed = true;
  const sibling = node[OTHER[side]];
  if (sibling?.isRed) {
    child.isRed = false;
    sibling.isRed = false;
    return node;
  }
  if (child[OTHER[side]]?.isRed) node[side] = rotateUp(child, OTHER[side]);
  const top = rotateUp(node, side);
  top.isRed = false;
  return top;
}

/** Rotates the subtree so that the child on `side` becomes its root. */
function rotateUp(node: TreeNode, side: Side): TreeNode {
  const child = node[side]!;
  node[side] = child[OTHER[side]];
  child[OTHER[side]] = node;
  return child;
}

function noteLastEnds(node: TreeNode | undefined): string {
  if (node === undefined) return "";
  for (const end of [noteLastEnds(node.left), noteLastEnds(node.right)]) if (end > node.lastEnd) node.lastEnd = end;
  return node.lastEnd;
}
