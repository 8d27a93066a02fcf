/**
 * Tracks the roots of the Kubernetes API servers that use a store, and maps a key below them to its resource, the key
 * prefix under which its size is counted (`resource-usage.ts`). A root is a value of `--etcd-prefix`.
 *
 * A root is detected by its "landmark", the key `ROOT/namespaces/kube-system`, which every cluster has and cannot
 * delete. For most roots, the rule in `resource-prefix.ts` is enough. Below a "deep" root such as `/registry/prod/`,
 * resource prefixes have more segments, so keys that were already counted must be "moved": their counts go to their new
 * resources (`root-discovery.ts`). A move proceeds in key order, and a key belongs to its new resource once the cursor
 * has passed it. Each key is thus counted in exactly one resource at all times.
 */
import { hashOfPrefix, isEvents, isHeartbeats, isInnermost, resourcePrefixLength } from "./resource-prefix.ts";

const ROOTS_MAX = 1024;
const ROOT_BYTES_MAX = 256;
const LANDMARK = "/namespaces/kube-system";
const LANDMARK_END = LANDMARK.charCodeAt(LANDMARK.length - 1);
const SLASH = 0x2f;

/**
 * Marks the resources that get special treatment when a full database rejects writes (`quota-guard.ts`). Kubernetes
 * events are rejected first. Heartbeats (leases) are spared where possible, because a cluster stops without them.
 */
export type ResourceRole = "events" | "heartbeats" | undefined;

export interface Move {
  readonly root: string;
  /** The keys before this one have been moved to their new resources. */
  cursor: string;
}

export class KeyLayout {
  /** Roots whose landmark key exists, but that `root-discovery.ts` has not accepted yet. Each ends with a slash. */
  readonly candidates: Set<string> = new Set();
  /** Accepted roots whose landmark key exists. */
  readonly roots: Set<string> = new Set();
  /** The deep roots whose keys have all been moved, oldest first. They stay until the store is closed. */
  readonly deepRoots: string[] = [];
  #move: Move | undefined = undefined;
  /** The deep roots, including the one whose keys are being moved, indexed by hash. */
  readonly #byHash = new Map<number, string[]>();
  #rootBytesMax = 0;

  get move(): Move | undefined {
    return this.#move;
  }

  get isSettled(): boolean {
    return this.#move === undefined && this.candidates.size === 0;
  }

  /**
   * Whether a restart would rebuild this same layout from the keys. False during a move, and after a deep root's
   * landmark key was deleted.
   */
  get isRestorable(): boolean {
    return this.#move === undefined && this.deepRoots.every((root) => this.roots.has(root));
  }

  /**
   * Records a new candidate root if `key` is a landmark. Call it for each created key. Does not allocate for other
   * keys.
   */
  noteCreated(key: string): void {
    if (!isLandmark(key) || this.candidates.size + this.roots.size >= ROOTS_MAX) return;
    this.candidates.add(rootOf(key));
  }

  noteDeleted(key: string): void {
    if (!isLandmark(key)) return;
    this.candidates.delete(rootOf(key));
    this.roots.delete(rootOf(key));
  }

  /** Accepts a candidate root. For a deep root, also starts moving its keys to their new resources. */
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

  /** Returns the length of the key's resource prefix. Does not allocate. */
  prefixLength(key: string): number {
    return resourcePrefixLength(key, this.#rootBytesMax === 0 ? 0 : this.#deepRootLength(key));
  }

  /**
   * Whether every key that starts with this resource prefix belongs to that resource, and not to a nested one. Not
   * valid during a move.
   */
  isInnermost(prefix: string): boolean {
    return isInnermost(prefix, this.#deepRootLength(prefix)) && !this.deepRoots.some((root) => root.startsWith(prefix));
  }

  roleOf(prefix: string): ResourceRole {
    const rootLength = this.#deepRootLength(prefix);
    const usual = rootLength === 0 ? prefix : `/registry/${prefix.slice(rootLength)}`;
    return isEvents(usual) ? "events" : isHeartbeats(usual) ? "heartbeats" : undefined;
  }

  /** Returns the length of the longest deep root that `key` starts with, or 0 if there is none. */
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

/** Whether one of the two prefixes starts with the other, so that a key can match both. */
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
