/**
 * Detects keys that clients wrote through the v2 API of etcd 3.5 or older. They exist only in the data of Raft
 * snapshots (`v2-snapshot.ts` has the format) and in the Raft log, so this server's next snapshot drops them.
 * Source of behaviour: etcd 3.6 membership.IsMetaStoreOnly and storage.AssertNoV2StoreContent.
 */
import { utf8Text } from "../../../base/bytes.ts";
import { V2Request } from "../../../base/proto/generated/etcdserver.ts";
import { decodeIfValid } from "../../../base/proto/proto-error.ts";
import type { Version } from "../../../base/text/semver.ts";
import { type Entry, EntryType } from "../../raft/types.ts";

/**
 * The first byte of an entry with a v2 request: the tag of its ID field if it is stored directly, or the tag of the
 * InternalRaftRequest field that wraps it.
 */
const BARE_TAG = 0x08;
const WRAPPED_TAG = 0x12;

/**
 * Counts the v2 keys, users and roles that exist after applying `entries` to a snapshot's data. Conditions and TTLs are
 * not evaluated, so the count can be too high, but not too low.
 */
export function countV2Keys(snapshotData: Uint8Array | undefined, entries: readonly Entry[]): number {
  const keys = new V2Keys(snapshotData);
  keys.apply(entries);
  return keys.count;
}

/** The incremental form of {@link countV2Keys}, for entries that are read in batches. */
export class V2Keys {
  readonly #paths: Set<string>;

  constructor(snapshotData: Uint8Array | undefined) {
    this.#paths = new Set(leavesOf(rootOf(snapshotData)));
  }

  apply(entries: readonly Entry[]): void {
    const paths = this.#paths;
    for (const entry of entries) {
      const request = requestOf(entry);
      if (request === undefined) continue;
      const { method, path, dir, recursive, prevValue, prevIndex } = request;
      if (method === "PUT" && !dir) paths.add(path);
      else if (method === "POST" && !dir) paths.add(`${path}/entry ${entry.index}`);
      else if (method === "DELETE" && prevValue === "" && prevIndex === 0) {
        if (paths.delete(path) || !recursive) continue;
        for (const each of paths) if (each.startsWith(`${path}/`)) paths.delete(each);
      }
    }
  }

  get count(): number {
    // In the v2 store, /0 holds the membership, /1 the keys, and /2 the users, the roles and the flag that enables
    // authentication.
    return [...this.#paths].filter((path) => /^\/(1|2\/users|2\/roles)\//.test(path)).length;
  }
}

/** Whether the values of --v2-deprecation allow a start that drops v2 keys. */
// DIVERGES: etcd 3.6 accepts only write-only-skip-check, and 3.7 does not look at the snapshot.
function allowsDroppingV2Keys(stages: readonly string[]): boolean {
  return stages.includes("write-only-skip-check") || stages.includes("write-only-drop-data");
}

/**
 * Decides what a starting member does about `count` v2 keys. From cluster version 3.6 on no member can serve them, so
 * refusing to start would preserve nothing.
 */
export function v2KeysAction(
  count: number,
  stages: readonly string[],
  clusterVersion: Version | undefined,
): "start" | "warn" | "refuse" {
  if (count === 0) return "start";
  return allowsDroppingV2Keys(stages) || (clusterVersion?.minor ?? 0) >= 6 ? "warn" : "refuse";
}

interface StoredNode {
  readonly Path?: string;
  /** The children of a directory. Null for a key. */
  readonly Children?: Readonly<Record<string, StoredNode>> | null;
}

function rootOf(data: Uint8Array | undefined): StoredNode | undefined {
  if (data === undefined) return undefined;
  try {
    return (JSON.parse(utf8Text(data)) as { readonly Root?: StoredNode } | null)?.Root;
  } catch (error) {
    if (error instanceof SyntaxError) return undefined;
    throw error;
  }
}

function leavesOf(node: StoredNode | undefined): string[] {
  return node?.Children ? Object.values(node.Children).flatMap(leavesOf) : [node?.Path ?? ""];
}

function requestOf({ type, data }: Entry): V2Request | undefined {
  if (type !== EntryType.EntryNormal) return undefined;
  if (data[0] === BARE_TAG) return decodeIfValid(V2Request, data);
  if (data[0] !== WRAPPED_TAG) return undefined;
  const lengthEnd = data.findIndex((byte, at) => at > 0 && byte < 0x80);
  return decodeIfValid(V2Request, data.subarray(lengthEnd + 1));
}
