/**
 * One change of the key space, as the store passes it to the watch hub. It references the stored `mvccpb.KeyValue`
 * bytes, which are never decoded or copied. Changes within a transaction are ordered by sub revision (etcd
 * server/storage/mvcc storeTxnWrite.changes).
 */

/** A put or a delete of one key at one revision. Immutable. */
export interface WatchEvent {
  /** The key, one latin1 character per byte (`latin1` of base/bytes). */
  readonly key: string;
  readonly isDelete: boolean;
  /**
   * True if the put created the key (create revision = mod revision). Always false for deletes. A create event carries
   * no prev_kv.
   */
  readonly isCreate: boolean;
  readonly modRevision: number;
  /** Position within the transaction, from 0. */
  readonly subRevision: number;
  /**
   * The encoded mvccpb.KeyValue for the watch response. For a put, these are the stored bytes, which are shared with
   * the backend and must not be modified. For a delete, it is {key, mod_revision}, encoded on each access.
   */
  readonly kv: Uint8Array;
}

export const NO_EVENTS: readonly WatchEvent[] = [];
