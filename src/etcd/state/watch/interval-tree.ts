/**
 * An interval tree over half-open string intervals [start, end), used to find the watched ranges that contain a key. It
 * is a treap ordered by (start, end). Each node stores the greatest end in its subtree, so a search skips subtrees that
 * end before the point. Insert, remove and find are O(log n). A stabbing query with k results is O(k log n).
 *
 * ```
 *   point "c":            [b,d) max z
 *                        /           \
 *                [a,b) max b       [c,z) max z        left subtree ends at b <= c: not visited
 * ```
 */
class Node<T> {
  start: string;
  end: string;
  maxEnd: string;
  priority: number;
  value: T;
  left: Node<T> | undefined;
  right: Node<T> | undefined;

  constructor(start: string, end: string, priority: number, value: T) {
    this.start = start;
    this.end = end;
    this.maxEnd = end;
    this.priority = priority;
    this.value = value;
  }
}

export class IntervalTree<T> {
  #root: Node<T> | undefined;
  #size = 0;
  /** State of the xorshift generator for node priorities. The sequence only has to be uncorrelated with the keys. */
  #random: number;

  /**
   * `secret` seeds the priorities. Pass a random integer if untrusted clients choose the intervals: with known
   * priorities, they could choose an insertion order that degrades the tree to a list.
   */
  constructor(secret: number = 0x2545f491) {
    this.#random = secret | 1;
  }

  /** Number of distinct intervals. */
  get size(): number {
    return this.#size;
  }

  find(start: string, end: string): T | undefined {
    let node = this.#root;
    while (node !== undefined) {
      const order = compare(start, end, node);
      if (order === 0) return node.value;
      node = order < 0 ? node.left : node.right;
    }
    return undefined;
  }

  /** Adds an interval, which must not be in the tree yet (see {@link find}). */
  insert(start: string, end: string, value: T): void {
    let x = this.#random;
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    this.#random = x;
    this.#root = insertNode(this.#root, new Node(start, end, x, value));
    this.#size++;
  }

  /** Removes an interval. Returns false if it was not in the tree. */
  remove(start: string, end: string): boolean {
    if (this.find(start, end) === undefined) return false;
    this.#root = removeNode(this.#root, start, end);
    this.#size--;
    return true;
  }

  /** Appends the values of all intervals that contain the point. */
  stab(point: string, into: T[]): void {
    stabNode(this.#root, point, into);
  }

  /** Whether any interval contains the point. */
  covers(point: string): boolean {
    let node = this.#root;
    // Standard interval search: if the left subtree extends past the point but has no match, one of its intervals
    // starts after the point, and so does every interval in the right subtree.
    while (node !== undefined) {
      if (node.start <= point && point < node.end) return true;
      node = node.left !== undefined && node.left.maxEnd > point ? node.left : node.right;
    }
    return false;
  }
}

function compare<T>(start: string, end: string, node: Node<T>): number {
  if (start !== node.start) return start < node.start ? -1 : 1;
  if (end !== node.end) return end < node.end ? -1 : 1;
  return 0;
}

function updateMaxEnd<T>(node: Node<T>): void {
  let max = node.end;
  if (node.left !== undefined && node.left.maxEnd > max) max = node.left.maxEnd;
  if (node.right !== undefined && node.right.maxEnd > max) max = node.right.maxEnd;
  node.maxEnd = max;
}

function rotateRight<T>(node: Node<T>, left: Node<T>): Node<T> {
  node.left = left.right;
  left.right = node;
  updateMaxEnd(node);
  updateMaxEnd(left);
  return left;
}

function rotateLeft<T>(node: Node<T>, right: Node<T>): Node<T> {
  node.right = right.left;
  right.left = node;
  updateMaxEnd(node);
  updateMaxEnd(right);
  return right;
}

function insertNode<T>(node: Node<T> | undefined, added: Node<T>): Node<T> {
  if (node === undefined) return added;
  if (compare(added.start, added.end, node) < 0) {
    const left = insertNode(node.left, added);
    node.left = left;
    if (left.priority > node.priority) return rotateRight(node, left);
  } else {
    const right = insertNode(node.right, added);
    node.right = right;
    if (right.priority > node.priority) return rotateLeft(node, right);
  }
  updateMaxEnd(node);
  return node;
}

function removeNode<T>(node: Node<T> | undefined, start: string, end: string): Node<T> | undefined {
  if (node === undefined) return undefined;
  const order = compare(start, end, node);
  if (order < 0) node.left = removeNode(node.left, start, end);
  else if (order > 0) node.right = removeNode(node.right, start, end);
  else return merge(node.left, node.right);
  updateMaxEnd(node);
  return node;
}

function merge<T>(left: Node<T> | undefined, right: Node<T> | undefined): Node<T> | undefined {
  if (left === undefined) return right;
  if (right === undefined) return left;
  if (left.priority > right.priority) {
    left.right = merge(left.right, right);
    updateMaxEnd(left);
    return left;
  }
  right.left = merge(left, right.left);
  updateMaxEnd(right);
  return right;
}

function stabNode<T>(node: Node<T> | undefined, point: string, into: T[]): void {
  while (node !== undefined) {
    if (node.maxEnd <= point) return;
    if (node.left !== undefined) stabNode(node.left, point, into);
    if (node.start > point) return;
    if (point < node.end) into.push(node.value);
    node = node.right;
  }
}
