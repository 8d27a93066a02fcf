/**
 * Compares a standby's copy with the source cluster. It compares hashes first, and keys and values if the hashes differ
 * or are not comparable.
 *
 * A hash covers the key history since the source's last compaction. The standby may keep more history, so it hashes as
 * if it had compacted at the same revision.
 */
import { assert } from "../../base/assert.ts";
import { latin1, latin1Bytes, utf8Text } from "../../base/bytes.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { yieldTurn } from "../../base/io/clock.ts";
import { EventType, KeyValue } from "../../base/proto/generated/kv.ts";
import { runHash } from "../../etcd/api/services/maintenance-server.ts";
import type { Member } from "../../etcd/member/member.ts";
import { type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../etcd/state/mvcc/compaction-marks.ts";
import { isTombstoneKey, mainOf, revisionKey, subOf } from "../../etcd/state/mvcc/revision-key.ts";
import type { Store } from "../../etcd/state/mvcc/store.ts";
import type { WatchEvent } from "../../etcd/state/mvcc/watch-event.ts";
import { SourceConflict } from "./follow-errors.ts";
import {
  contradictedRevision,
  earlier,
  isSameKeyValue,
  type KeyDifference,
  keyDifference,
} from "./rules/source-evidence.ts";
import type { Source } from "./source.ts";

/** The parts of the standby that are needed to read its store in time slices. */
type StoreOwner = Pick<Member, "clock" | "state">;

const PAGE_KEYS = 1000;
const PAGE_BYTES = 2 << 20;
const ALL_FOLLOWING = "\0";
/** In a range request, revision 0 means the latest revision. */
const LATEST = 0;

export type Comparison =
  /** The copy equals the source. `hash` is undefined if keys and values were compared instead of hashes. */
  | { readonly kind: "equal"; readonly hash: number | undefined }
  /** The source has compacted the revision, so only keys that have not changed since could be compared. */
  | { readonly kind: "compacted" };

/**
 * Compares the copy with the source at `revision`. Reads the source's keys at most once. Rejects with SourceConflict if
 * they differ.
 */
export function compareCopy(member: Member, source: Source, revision: number): Promise<Comparison> {
  const { store } = member.state;
  const { compactRevision } = store;
  return withRevisionHeld<Comparison>(store, compactRevision, async () => {
    const theirs = (await source.hasRevision(revision)) ? await source.hashKv(revision) : undefined;
    const isComparable =
      theirs !== undefined && theirs.compactRevision >= compactRevision && store.compactRevision === compactRevision;
    if (isComparable && theirs.hash === (await runHash(member, store.startHash(revision, theirs.compactRevision))).hash)
      return { kind: "equal", hash: theirs.hash };
    const oldest = isComparable ? Math.max(1, theirs.compactRevision) : revision;
    // Comparing the events since `oldest` finds the first differing revision. Skip that if it would cost the source
    // more than a snapshot.
    const base = source.prefersSnapshot(oldest) ? revision : oldest;
    const keys = await compareKeys(store, source, { base, revision });
    const isWhole = keys.readRevision === base;
    const difference =
      keys.difference ?? (isWhole ? await compareEvents(store, source, { after: base, until: revision }) : undefined);
    if (difference === undefined)
      return keys.readRevision === LATEST ? { kind: "compacted" } : { kind: "equal", hash: undefined };
    const cause = keys.readRevision === LATEST ? "wiped or restored" : "restored, or one side is damaged";
    const bound = keys.difference === undefined ? "" : " or earlier";
    throw new SourceConflict(`the source was ${cause}: ${differenceText(difference)}${bound}`);
  });
}

/**
 * Rejects with SourceConflict if any key version in a snapshot of the source contradicts the copy. The copy must not
 * change during the check.
 */
export async function checkSnapshot({ state: { store }, clock }: StoreOwner, snapshot: BackendReader): Promise<void> {
  const { revision } = store;
  // Entries up to the copy's revision may be old versions of keys that the copy has since overwritten, and would look
  // like contradictions. Skip them, unless the snapshot is compacted that far and so has no such versions.
  const isCompacted = (readCompactionMarks(snapshot).finished ?? 0) >= revision;
  let from = revisionKey(isCompacted ? 0 : revision + 1, 0);
  let first: KeyDifference | undefined;
  for (let isDone = false; !isDone; await yieldTurn(clock)) {
    let [keys, bytes] = [0, 0];
    isDone = snapshot.scan(Bucket.Key, from, undefined, (position, value) => {
      from = revisionKey(mainOf(position), subOf(position) + 1);
      // A revision bump (as by `etcdutl snapshot restore --bump-revision`) leaves an entry with an empty value.
      if (!isTombstoneKey(position) && value.length > 0) {
        const theirs = KeyValue.decode(new Uint8Array(value));
        const key = latin1(theirs.key);
        const stored = theirs.createRevision > revision ? undefined : store.get(key, revision);
        const at = contradictedRevision(stored && KeyValue.decode(stored), theirs, revision);
        if (at !== undefined) first = earlier(first, { key, revision: at });
      }
      bytes += value.length;
      return ++keys < PAGE_KEYS && bytes < PAGE_BYTES;
    });
  }
  if (first !== undefined)
    throw new SourceConflict(`the source was wiped or restored: ${differenceText(first)} or earlier`);
}

/**
 * Counts the keys that were in the standby's store before a snapshot replaced it, and that the current store lacks.
 * Reads only the two key indexes.
 */
export async function countGoneKeys({ state: { store }, clock }: StoreOwner, replaced: Store): Promise<number> {
  let count = 0;
  for (let from: string | undefined = "\0"; from !== undefined; await yieldTurn(clock))
    from = replaced.index.scan(from, ALL_FOLLOWING, PAGE_KEYS, (entry) => {
      if (entry.isLive && store.index.get(entry.key)?.isLive !== true) count++;
    });
  return count;
}

function differenceText({ key, revision }: KeyDifference): string {
  return `the first difference from the copy is in key ${goQuote(utf8Text(latin1Bytes(key)))}, at revision ${revision}`;
}

async function withRevisionHeld<T>(store: Store, revision: number, use: () => Promise<T>): Promise<T> {
  store.hold(revision);
  try {
    return await use();
  } finally {
    store.release(revision);
  }
}

/**
 * Compares keys and values page by page at revision `base`. If the source compacts `base` meanwhile, the comparison
 * continues at `revision`, and then at the source's latest revision, so it never restarts. The result's `readRevision`
 * is the revision at which the last page was read.
 *
 * Each request's range end is taken from the copy's keys, because etcd counts all keys in a range regardless of the
 * limit.
 */
async function compareKeys(
  store: Store,
  source: Source,
  { base, revision }: Record<"base" | "revision", number>,
): Promise<{ readonly difference: KeyDifference | undefined; readonly readRevision: number }> {
  const read = await source.keyReader();
  let first: KeyDifference | undefined;
  let readRevision = base;
  for (let from: string | undefined = "\0"; from !== undefined;) {
    const copyRevision = readRevision === LATEST ? revision : readRevision;
    const own: KeyValue[] = [];
    let bytes = 0;
    const collect = ({ key }: { readonly key: string }): boolean => {
      const stored = store.get(key, copyRevision);
      if (stored !== undefined) own.push(KeyValue.decode(new Uint8Array(stored)));
      bytes += stored?.length ?? 0;
      return bytes < PAGE_BYTES;
    };
    let end = store.index.scan(from, ALL_FOLLOWING, PAGE_KEYS, collect);
    const range = { key: latin1Bytes(from), rangeEnd: latin1Bytes(end ?? ALL_FOLLOWING) };
    const page = await read({ ...range, revision: readRevision, limit: own.length + PAGE_KEYS });
    if (page === undefined) {
      assert(readRevision !== LATEST, "the latest revision is never compacted");
      readRevision = readRevision === revision ? LATEST : revision;
      continue;
    }
    const { kvs, more } = page;
    const sourceRevision = readRevision === LATEST ? page.header!.revision : readRevision;
    if (more) end = `${latin1(kvs.at(-1)!.key)}\0`;
    const covered = more ? own.filter(({ key }) => latin1(key) < end!) : own;
    first = earlier(first, keyDifference({ revision: copyRevision, kvs: covered }, { revision: sourceRevision, kvs }));
    from = end;
  }
  return { difference: first, readRevision };
}

async function compareEvents(
  store: Store,
  source: Source,
  { after, until }: Record<"after" | "until", number>,
): Promise<KeyDifference | undefined> {
  if (after >= until) return undefined;
  const position = { revision: after + 1, subRevision: 0 };
  let own: WatchEvent[] = [];
  const next = (): WatchEvent | undefined => {
    if (own.length === 0) {
      store.scanEvents(position, until, PAGE_KEYS, { wants: () => true, visit: (event) => void own.push(event) });
      own = own.reverse();
    }
    return own.pop();
  };
  let expected = next();
  let seenRevision = after;
  for await (const events of source.events(after + 1, "comparison"))
    for (const event of events) {
      if (event?.kv !== undefined) seenRevision = event.kv.modRevision;
      if (event?.kv === undefined ? seenRevision >= until : seenRevision > until)
        return expected && { key: expected.key, revision: expected.modRevision };
      if (event?.kv === undefined) continue;
      const isSame =
        expected?.isDelete === (event.type === EventType.DELETE) &&
        isSameKeyValue(KeyValue.decode(expected.kv), event.kv);
      if (!isSame)
        return earlier(
          { key: latin1(event.kv.key), revision: seenRevision },
          expected && { key: expected.key, revision: expected.modRevision },
        );
      expected = next();
    }
  return undefined;
}
