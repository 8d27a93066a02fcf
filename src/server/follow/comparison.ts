/**
 * Compares the copy with its source: by hash, and by keys and values where hashes differ or cannot be compared.
 *
 * A hash covers the history since the source's last compaction. The follower may keep more, and hashes as if it had
 * compacted at the same revision.
 */
import { latin1, latin1Bytes, utf8Text } from "../../base/bytes.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { earlier, isSameKeyValue, type KeyDifference, keyDifference } from "../../core/follow/source-evidence.ts";
import type { Store } from "../../core/mvcc/store.ts";
import type { WatchEvent } from "../../core/mvcc/watch-event.ts";
import { EventType, KeyValue } from "../../proto/generated/kv.ts";
import type { Member } from "../member.ts";
import { runHash } from "../services/maintenance-server.ts";
import { SourceConflict } from "./follow-errors.ts";
import type { Source } from "./source.ts";

const PAGE_KEYS = 1000;
const PAGE_BYTES = 2 << 20;
const ALL_FOLLOWING = "\0";

/**
 * Resolves to the equal hash, or to undefined if keys and values are equal. Both sides must have `revision`.
 * Rejects with SourceConflict.
 */
export function compareCopy(member: Member, source: Source, revision: number): Promise<number | undefined> {
  const { store } = member.state;
  const { compactRevision } = store;
  return holding(store, compactRevision, async () => {
    const theirs = await source.hashKv(revision);
    const isComparable =
      theirs !== undefined && theirs.compactRevision >= compactRevision && store.compactRevision === compactRevision;
    if (isComparable && theirs.hash === (await runHash(member, store.startHash(revision, theirs.compactRevision))).hash)
      return theirs.hash;
    const base = isComparable ? Math.max(1, theirs.compactRevision) : revision;
    const old = await compareKeys(store, source, { copyRevision: base, sourceRevision: base });
    const difference = old ?? (await compareEvents(store, source, { after: base, until: revision }));
    if (difference === undefined) return undefined;
    throw new SourceConflict(
      `the source was restored, or one side is damaged: ${differenceText(difference)}${old === undefined ? "" : " or earlier"}`,
    );
  });
}

/** For a source that has compacted the copy's revision: its oldest keys must be the copy's. Rejects with SourceConflict. */
export async function compareSurvivors(member: Member, source: Source, sourceRevision: number): Promise<void> {
  const { store } = member.state;
  const difference = await compareKeys(store, source, { copyRevision: store.revision, sourceRevision });
  if (difference !== undefined)
    throw new SourceConflict(`the source was wiped or restored: ${differenceText(difference)} or earlier`);
}

function differenceText({ key, revision }: KeyDifference): string {
  return `the first difference from the copy is in key ${goQuote(utf8Text(latin1Bytes(key)))}, at revision ${revision}`;
}

async function holding<T>(store: Store, revision: number, use: () => Promise<T>): Promise<T> {
  store.hold(revision);
  try {
    return await use();
  } finally {
    store.release(revision);
  }
}

/** The copy's keys bound each request: etcd counts all keys up to the end of a range, whatever its limit. */
async function compareKeys(
  store: Store,
  source: Source,
  { copyRevision, sourceRevision }: Record<"copyRevision" | "sourceRevision", number>,
): Promise<KeyDifference | undefined> {
  let first: KeyDifference | undefined;
  for (let from: string | undefined = "\0"; from !== undefined; ) {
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
    const { kvs, more } = await source.range({ ...range, revision: sourceRevision, limit: own.length + PAGE_KEYS });
    if (more) end = `${latin1(kvs.at(-1)!.key)}\0`;
    const covered = more ? own.filter(({ key }) => latin1(key) < end!) : own;
    first = earlier(first, keyDifference({ revision: copyRevision, kvs: covered }, { revision: sourceRevision, kvs }));
    from = end;
  }
  return first;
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
  for await (const events of source.events(after + 1, () => true))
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
