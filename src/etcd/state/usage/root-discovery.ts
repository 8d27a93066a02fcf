/**
 * Verifies the API server roots (`--etcd-prefix` values) that `key-layout.ts` has detected, and moves the counts of
 * their keys to the right resources.
 */
import { assert } from "../../../base/assert.ts";
import { Bucket } from "../mvcc/backend.ts";
import { TOMBSTONE } from "../mvcc/block-revisions.ts";
import { BYTES_PER_WEIGHT, type KeyEntry } from "../mvcc/key-entry.ts";
import { revisionKey, tombstoneKey } from "../mvcc/revision-key.ts";
import type { Store } from "../mvcc/store.ts";
import type { Move } from "./key-layout.ts";

const STEP_WEIGHT_MAX = 1000;
/** Resources in which every API server stores namespaced objects. */
const WITNESSES = ["leases/", "configmaps/", "services/specs/"];

/**
 * Runs one short step of the discovery. Returns false if there is nothing to do now. Must not be called once a
 * compaction has started to change the index, because the counts would still include revisions that the index has
 * dropped.
 */
export function discoverRoots(store: Store): boolean {
  const { layout } = store.usage;
  if (layout.move !== undefined) return moveSome(store, layout.move);
  const root = [...layout.candidates].sort((a, b) => a.length - b.length).find((each) => isRoot(store, each));
  if (root !== undefined) store.usage.acceptRoot(root);
  return root !== undefined;
}

/** Runs the discovery to completion for a store that has just been restored, and yields after each step. */
export function* discoverAllRoots(store: Store): Generator<void, void, void> {
  while (discoverRoots(store)) yield;
}

/**
 * Whether a candidate really is an API server's root. Below another root, a ConfigMap named `kube-system` in a
 * namespace named `namespaces` also has a key of the form `ROOT/namespaces/kube-system`, by which roots are detected.
 * So a nested root must also have namespaced objects, whose keys are deeper than any of the outer API server's.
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
    // Wait if an unfinished multi-step write (`staged-write.ts`) has changed this key in the index, but not yet in the
    // backend.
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

/** Returns the range end for a prefix that ends with a slash. */
function endOf(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}
