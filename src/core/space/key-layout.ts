/**
 * The roots (values of `--etcd-prefix`) of the API servers that use a store, and the resource of a key below them.
 *
 * A root shows in the key `ROOT/namespaces/kube-system`, which every cluster has and cannot delete. Most roots need no
 * more than the rule of `resource-prefix.ts`. Below a deep root, such as `/registry/prod/`, resources begin further
 * down, so the keys that were counted already must move (`root-discovery.ts`). They do so in key order, and a key has
 * its new resource once the cursor has passed it. Each key is thus counted in exactly one resource at all times.
 */
import { hashOfPrefix, isEvents, isHeartbeats, isInnermost, resourcePrefixLength } from "./resource-prefix.ts";

export const ROOTS_MAX = 1024;
const ROOT_BYTES_MAX = 256;
const LANDMARK = "/namespaces/kube-system";
const LANDMARK_END = LANDMARK.charCodeAt(LANDMARK.length - 1);
const SLASH = 0x2f;

/** Events are refused first. Without heartbeats (leases) a cluster stops. */
export type ResourceRole = "events" | "heartbeats" | undefined;

export interface Move {
  readonly root: string;
  /** The keys before it have moved. */
  cursor: string;
}

export class KeyLayout {
  /** Roots whose landmark exists, and that `root-discovery.ts` has yet to accept. Each ends with a slash. */
  readonly candidates: Set<string> = new Set();
  /** Accepted roots whose landmark exists. */
  readonly roots: Set<string> = new Set();
  /** Those whose keys have all moved, oldest first. They stay until the store is closed. */
  readonly deepRoots: string[] = [];
  #move: Move | undefined = undefined;
  /** Deep roots, and the one that moves. */
  readonly #byHash = new Map<number, string[]>();
  #rootBytesMax = 0;

  get move(): Move | undefined {
    return this.#move;
  }

  get isSettled(): boolean {
    return this.#move === undefined && this.candidates.size === 0;
  }

  /** False during a move, and after a deep root has lost its landmark: a restore would not find that root. */
  get isRestorable(): boolean {
    return this.#move === undefined && this.deepRoots.every((root) => this.roots.has(root));
  }

  /** Call it for each key that is created. Allocates nothing, except for a landmark. */
  noteCreated(key: string): void {
    if (!isLandmark(key) || this.candidates.size + this.roots.size >= ROOTS_MAX) return;
    this.candidates.add(rootOf(key));
  }

  noteDeleted(key: string): void {
    if (!isLandmark(key)) return;
    this.candidates.delete(rootOf(key));
    this.roots.delete(rootOf(key));
  }

  /** Accepts a candidate. Begins a move if it is deep. */
  accept(root: string): void {
    this.candidates.delete(root);
    this.roots.add(root);
    const isDeep = root !== "/" && !/^\/[^/]+\/(?:registry\/)?$/.test(root);
    if (!isDeep || this.deepRoots.includes(root) || this.deepRoots.length >= ROOTS_MAX) return;
    const hash = hashOfPrefix(root, root.length);
    this.#byHash.set(hash, [...(this.#byHash.get(hash) ?? []), root]);
    this.#rootBytesMax = Math.max(this.#rootBytesMax, root.length);
    this.#move = { root, cursor: root };
  }

  endMove(): void {
    this.deepRoots.push(this.#move!.root);
    this.#move = undefined;
  }

  /** The length of the key's resource prefix. Allocates nothing. */
  prefixLength(key: string): number {
    return resourcePrefixLength(key, this.#rootBytesMax === 0 ? 0 : this.#deepRootLength(key));
  }

  /** Whether every key that starts with this resource prefix has it as its own. Not valid during a move. */
  isInnermost(prefix: string): boolean {
    return isInnermost(prefix, this.#deepRootLength(prefix)) && !this.deepRoots.some((root) => root.startsWith(prefix));
  }

  roleOf(prefix: string): ResourceRole {
    const rootLength = this.#deepRootLength(prefix);
    const usual = rootLength === 0 ? prefix : `/registry/${prefix.slice(rootLength)}`;
    return isEvents(usual) ? "events" : isHeartbeats(usual) ? "heartbeats" : undefined;
  }

  /** Of the longest deep root of the key; 0 if it has none. */
  #deepRootLength(key: string): number {
    const move = this.#move;
    for (let length = Math.min(key.length, this.#rootBytesMax); length > 0; length--) {
      if (key.charCodeAt(length - 1) !== SLASH) continue;
      const roots = this.#byHash.get(hashOfPrefix(key, length));
      if (roots === undefined) continue;
      for (let i = 0; i < roots.length; i++) {
        const root = roots[i]!;
        if (root.length === length && key.startsWith(root) && (root !== move?.root || key < move.cursor)) return length;
      }
    }
    return 0;
  }
}

/** Whether a key can start with both. */
export function overlaps(prefix: string, root: string): boolean {
  return root.startsWith(prefix) || prefix.startsWith(root);
}

function isLandmark(key: string): boolean {
  return (
    key.charCodeAt(key.length - 1) === LANDMARK_END &&
    key.endsWith(LANDMARK) &&
    key.length < ROOT_BYTES_MAX + LANDMARK.length
  );
}

function rootOf(landmark: string): string {
  return landmark.slice(0, 1 - LANDMARK.length);
}
