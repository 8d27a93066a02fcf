/**
 * Describes the effect of a put for the quota checks: how much it grows its key, and whether it is part of deleting a
 * Kubernetes object.
 */
import { latin1, latin1Between } from "../../../base/bytes.ts";
import { type Inflate, isFrame, unframe } from "../../../base/kubernetes-frame.ts";
import { fieldEnd, tagAt, varintLengthAt } from "../../../base/proto/field.ts";
import type { PutRequest } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { keyValueSize } from "../../../etcd/state/mvcc/key-value.ts";
import type { Store } from "../../../etcd/state/mvcc/store.ts";

export interface KeyUpdate {
  readonly key: string;
  readonly value: Uint8Array;
  /** Returns the value, decompressed on first use if it is compressed. Undefined if it is encrypted or unreadable. */
  readonly contents: () => Uint8Array | undefined;
  readonly isNew: boolean;
  /** The change in the key's live bytes. Negative if the value shrinks. */
  readonly growthBytes: number;
}

/**
 * The maximum growth of an update that is part of a deletion. It fits a deletion timestamp, a status condition and
 * their entries in managedFields.
 */
const DELETION_GROWTH_BYTES_MAX = 1024;
const SMALL_GROWTH_BYTES_MAX = 256;
/** Matches the deletion timestamp in a JSON or CBOR object. Kubernetes omits the field unless it is set. */
const DELETION_FIELD = /deletionTimestamp(?!":(?:null|\{))/;
/**
 * The field numbers that lead to the deletion timestamp in protobuf: Unknown.raw, the object's metadata,
 * ObjectMeta.deletionTimestamp.
 */
const DELETION_PATH = [2, 1, 9];
const PROTOBUF_MAGIC = "k8s\0";
const ENCRYPTED_MAGIC = "k8s:enc:";

/** Computes the effect of a put on its key. Without `inflate`, a compressed value counts as unreadable. */
export function keyUpdate(store: Pick<Store, "index" | "revision">, put: PutRequest, inflate?: Inflate): KeyUpdate {
  const { value, lease } = put;
  let read: { readonly bytes: Uint8Array | undefined } | undefined;
  const contents = (): Uint8Array | undefined => {
    read ??= { bytes: contentsOf(value, inflate) };
    return read.bytes;
  };
  const key = latin1(put.key);
  const entry = store.index.get(key);
  if (entry?.isLive !== true) {
    const next = store.revision + 1;
    return {
      key,
      value,
      contents,
      isNew: true,
      growthBytes: keyValueSize(key.length, next, next, 1, value.length, lease),
    };
  }
  // Compute the size with the key's old revision numbers, so that a value of the same length never counts as growth.
  const bytes = keyValueSize(key.length, entry.created, entry.modMain, entry.version, value.length, lease);
  return { key, value, contents, isNew: false, growthBytes: put.ignoreValue ? 0 : bytes - entry.newestBytes };
}

function contentsOf(value: Uint8Array, inflate: Inflate | undefined): Uint8Array | undefined {
  if (!isFrame(value)) return startsWith(value, ENCRYPTED_MAGIC) ? undefined : value;
  const unframed = inflate && unframe(value, inflate);
  return unframed?.ok ? unframed.bytes : undefined;
}

/**
 * Whether the update marks a Kubernetes object for deletion, or changes an object that is already marked, and adds few
 * bytes.
 */
export function isTerminating({ contents, isNew, growthBytes }: KeyUpdate): boolean {
  if (isNew || growthBytes > DELETION_GROWTH_BYTES_MAX) return false;
  const value = contents();
  if (value === undefined) return false;
  if (!startsWith(value, PROTOBUF_MAGIC)) return DELETION_FIELD.test(latin1(value));
  try {
    return hasField(value, { start: PROTOBUF_MAGIC.length, end: value.length }, DELETION_PATH);
  } catch (error) {
    if (error instanceof ProtoError) return false;
    throw error;
  }
}

/**
 * Whether this is a small update of an encrypted or otherwise unreadable object. It could be part of a deletion, which
 * cannot be checked.
 */
export function isSmallUnreadableUpdate(update: KeyUpdate): boolean {
  return isSmall(update) && update.contents() === undefined;
}

/**
 * Whether the update adds few bytes to a built-in Kubernetes object. Even renewing a Lease can do so, because the
 * encoded time varies in size.
 */
export function isSmallObjectUpdate(update: KeyUpdate): boolean {
  if (!isSmall(update)) return false;
  const value = update.contents();
  return value === undefined || startsWith(value, PROTOBUF_MAGIC);
}

function isSmall({ isNew, growthBytes }: KeyUpdate): boolean {
  return !isNew && growthBytes <= SMALL_GROWTH_BYTES_MAX;
}

function startsWith(value: Uint8Array, magic: string): boolean {
  return value.length >= magic.length && latin1Between(value, 0, magic.length) === magic;
}

function hasField(
  bytes: Uint8Array,
  { start, end }: Record<"start" | "end", number>,
  path: readonly number[],
): boolean {
  if (path.length === 0) return true;
  for (let at = start; at < end;) {
    const next = fieldEnd(bytes, at, end);
    if (tagAt(bytes, at) === ((path[0]! << 3) | 2)) {
      const length = at + varintLengthAt(bytes, at, next);
      return hasField(bytes, { start: length + varintLengthAt(bytes, length, next), end: next }, path.slice(1));
    }
    at = next;
  }
  return false;
}
