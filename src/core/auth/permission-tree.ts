/**
 * Whether a user may ask for a range whose end is not behind its key. Such a range is empty, but a transaction with it
 * may write, and all members have to judge that entry alike. etcd's answer follows from the shape of the red-black tree
 * in which it keeps the user's permissions (pkg/adt), so this tree grows into the same shape: by the insertion of
 * Cormen et al., "Introduction to Algorithms", 13.3.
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
  /** The greatest end in its subtree, once the tree is complete. */
  lastEnd: string;
}

type Side = "left" | "right";
const OTHER = { left: "right", right: "left" } as const;

export class PermissionTree {
  readonly #root: TreeNode | undefined;

  /** In etcd's order: role by role of the user, and as each role lists them. */
  constructor(intervals: readonly KeyInterval[]) {
    let root: TreeNode | undefined;
    for (const { begin, end } of intervals) {
      root = insert(root, { begin, end, left: undefined, right: undefined, isRed: true, lastEnd: end });
      root.isRed = false;
    }
    noteLastEnds(root);
    this.#root = root;
  }

  coversBackwards(key: string, end: string): boolean {
    const finds = (node: TreeNode | undefined): boolean => {
      if (node === undefined || node.lastEnd <= key) return false;
      if (key < node.begin) return finds(node.left);
      return key < node.end || (node.begin < end && (finds(node.left) || finds(node.right)));
    };
    return finds(this.#root);
  }
}

/** Returns the new top of the subtree. */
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

/** The child on that side takes the place of the node. */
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
