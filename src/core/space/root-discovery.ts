/** Accepts the roots that a store's layout has noticed (`key-layout.ts`), and moves their keys to their resources. */
import { assert } from "../../base/assert.ts";
import { Bucket } from "../mvcc/backend.ts";
import { TOMBSTONE } from "../mvcc/block-revisions.ts";
import { BYTES_PER_WEIGHT, type KeyEntry } from "../mvcc/key-entry.ts";
import { revisionKey, tombstoneKey } from "../mvcc/revision-key.ts";
import type { Store } from "../mvcc/store.ts";
import type { Move } from "./key-layout.ts";

const STEP_WEIGHT_MAX = 1000;
/** Every API server stores namespaced objects of these. */
const WITNESSES = ["leases/", "configmaps/", "services/specs/"];

/**
 * Does a short step. False if there is nothing to do now. No compaction may have begun to change the index: the counts
 * would still include revisions that it has lost.
 */
export function discoverRoots(store: Store): boolean {
  const { layout } = store.usage;
  if (layout.move !== undefined) return moveSome(store, layout.move);
  const root = [...layout.candidates].sort((a, b) => a.length - b.length).find((each) => isRoot(store, each));
  if (root !== undefined) store.usage.acceptRoot(root);
  return root !== undefined;
}

/** All steps, for a store that has just been restored. */
export function* discoverAllRoots(store: Store): Generator<void, void, void> {
  while (discoverRoots(store)) yield;
}

/**
 * Below another root, a ConfigMap `kube-system` in a namespace `namespaces` looks like a landmark too. A true root also
 * has keys that are deeper than the outer API server's.
 */
function isRoot({ index, usage }: Store, root: string): boolean {
  if (![...usage.layout.roots].some((outer) => root.startsWith(outer))) return true;
  return WITNESSES.some((resource) => {
    const prefix = root + resource;
    let isNamespaced = false;
    index.scan(prefix, endOf(prefix), 1, ({ key }) => (isNamespaced = key.includes("/", prefix.length)));
    return isNamespaced;
  });
}

function moveSome(store: Store, move: Move): boolean {
  let weight = 0;
  let isBlocked = false;
  const rest = store.index.scan(move.cursor, endOf(move.root), STEP_WEIGHT_MAX, (entry) => {
    // A staged write has changed the index, but not the backend yet.
    isBlocked = entry.modMain > store.revision;
    if (isBlocked) return false;
    const historyBytes = historySizes(store, entry);
    store.usage.moveKey(entry.key, { liveBytes: entry.isLive ? entry.newestBytes : undefined, historyBytes });
    weight += historyBytes.reduce((sum, bytes) => sum + 1 + bytes / BYTES_PER_WEIGHT, 1);
    return weight < STEP_WEIGHT_MAX;
  });
  if (isBlocked) return false;
  if (rest === undefined) store.usage.endMove();
  else move.cursor = rest;
  return true;
}

function historySizes(store: Store, entry: KeyEntry): number[] {
  if (!entry.hasHistory) return [];
  const revisions = entry.revisions();
  if (entry.isLive) revisions.pop();
  return revisions.map(({ main, sub, version }) => {
    const stored = store.backend.get(Bucket.Key, (version === TOMBSTONE ? tombstoneKey : revisionKey)(main, sub));
    assert(stored !== undefined, "a revision of the index is in the backend");
    return stored.length;
  });
}

/** The end of the range of a prefix that ends with a slash. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}
