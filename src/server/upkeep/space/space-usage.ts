/** How full a member's database is, and what fills it. */
import { EMPTY_BYTES, latin1Between, latin1Bytes, utf8Text } from "../../../base/bytes.ts";
import { Bucket } from "../../../core/mvcc/backend.ts";
import { FoundRevision } from "../../../core/mvcc/key-entry.ts";
import { KeyValueReader } from "../../../core/mvcc/key-value.ts";
import { mainOf } from "../../../core/mvcc/revision-key.ts";
import type { SpaceUsage } from "../../../core/space/space-policy.ts";
import type { MemberState } from "../../member-state.ts";

const PREFIXES_MAX = 10_000;
const PREFIX_BYTES_MAX = 128;
const OTHER_KEYS = "(other keys)";

export interface KeyUsage {
  readonly liveBytes: number;
  readonly historyBytes: number;
  /** Bytes of live keys by their first two path segments, largest first. */
  readonly prefixes: readonly (readonly [prefix: string, bytes: number])[];
}

export function spaceUsage({ backend, quota }: Pick<MemberState, "backend" | "quota">): SpaceUsage {
  const quotaBytes = quota.bytesMax < 0 ? Number.POSITIVE_INFINITY : quota.bytesMax;
  return { sizeBytes: backend.sizeBytes, inUseBytes: backend.sizeInUseBytes, quotaBytes };
}

/** kube-apiserver records its compactions in this key, which shows that history is disposable. Never write it. */
export function isCompactedByKubernetes({ store }: Pick<MemberState, "store">): boolean {
  return store.index.get("compact_rev_key")?.find(store.revision, new FoundRevision()) === true;
}

/** Reads every stored revision, in slices and past the page cache. */
export async function measureKeys({ backend, store }: Pick<MemberState, "backend" | "store">): Promise<KeyUsage> {
  const byPrefix = new Map<string, number>();
  const stored = new KeyValueReader();
  const found = new FoundRevision();
  const totals = { liveBytes: 0, historyBytes: 0 };
  const { revision } = store;
  const reader = await backend.pin();
  try {
    await reader.scanSlices(Bucket.Key, EMPTY_BYTES, undefined, (revisionKey, value) => {
      if (!stored.parse(value)) return;
      const key = latin1Between(value, stored.keyStart, stored.keyEnd);
      const isLive = store.index.get(key)?.find(revision, found) === true && found.main === mainOf(revisionKey);
      totals[isLive ? "liveBytes" : "historyBytes"] += value.length;
      if (!isLive) return;
      const prefix = /^\/?(?:[^/]+\/){1,2}/.exec(key.slice(0, PREFIX_BYTES_MAX))?.[0] ?? OTHER_KEYS;
      const group = byPrefix.size < PREFIXES_MAX || byPrefix.has(prefix) ? prefix : OTHER_KEYS;
      byPrefix.set(group, (byPrefix.get(group) ?? 0) + value.length);
    });
  } finally {
    reader.release();
  }
  const sorted = [...byPrefix].sort((a, b) => b[1] - a[1]);
  return { ...totals, prefixes: sorted.map(([prefix, bytes]) => [utf8Text(latin1Bytes(prefix)), bytes]) };
}
