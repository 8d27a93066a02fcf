/** Response size limits: that of etcd's gRPC server, and a lower one on the memory that a write's response may use. */
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Store } from "../mvcc/store.ts";
import type { UnreadList } from "./unread-list.ts";

/** The longest message that etcd sends. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** A range may always use this much memory to collect and sort its keys. */
export const RANGE_METADATA_BYTES_MIN: number = 8 << 20;

/** A write encodes a result of up to this size at once. Sending an unread one may fail after the write (ADR 0050). */
export const WRITE_ENCODES_BYTES: number = 256 * 1024;

/** The suffix of {@link refuseRead}'s error message. */
const UNFIT_READ_TEXT = "the list does not fit into the member's free memory";

/**
 * Returns the error for a read that needs more than `bytesMax` of memory, or undefined if it may continue. The message
 * starts like gRPC's "message too large" error, which clients recognize.
 * DIVERGES: etcd builds every response, even if it runs out of memory doing so (ADR 0063).
 */
export function refuseRead(bytes: number, bytesMax: number): EtcdError | undefined {
  const refusal = refuseResponse(bytes, bytesMax);
  return (
    refusal &&
    textError(GrpcCode.ResourceExhausted, `${refusal.message}: the list does not fit into the member's free memory`)
  );
}

/**
 * Reconstructs {@link refuseRead}'s error from a message sent by another member. Returns undefined for any other
 * message.
 */
export function parseReadRefusal(text: string): EtcdError | undefined {
  return text.endsWith(UNFIT_READ_TEXT) ? textError(GrpcCode.ResourceExhausted, text) : undefined;
}

/**
 * Returns the error for a response that is too large to send, or undefined if it fits. A few ranges in one transaction
 * can exceed the largest possible allocation.
 */
export function refuseResponse(bytes: number, bytesMax: number = MESSAGE_BYTES_MAX): EtcdError | undefined {
  if (bytes <= bytesMax) return undefined;
  return textError(
    GrpcCode.ResourceExhausted,
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax})`,
  );
}

/**
 * Like {@link refuseResponse}, for a write, which is applied even if its response is rejected. `unread` lists the
 * response's range results whose values are read only when sent (`unread-list.ts`). Only their per-key metadata counts
 * as memory.
 * DIVERGES: etcd builds such a response even if it runs out of memory doing so (ADR 0053).
 */
export function refuseWriteResponse(
  store: Store,
  bytes: number,
  unread: readonly UnreadList[] = [],
): EtcdError | undefined {
  const heldBytes = unread.reduce((sum, list) => sum - list.length + list.heldBytes, bytes);
  const bytesMax = writeResponseBytesMax(store);
  return refuseResponse(bytes, heldBytes > bytesMax ? bytesMax : MESSAGE_BYTES_MAX);
}

function writeResponseBytesMax(store: Store): number {
  return Math.min(MESSAGE_BYTES_MAX, store.responseBytesMax);
}

/**
 * The memory budget for the response of one write that spans several turns. Once it is exceeded, operations only count
 * their response bytes and no longer keep them.
 */
export class ResponseBudget {
  readonly #bytesMax: number;
  #bytes = 0;

  constructor(store: Store) {
    this.#bytesMax = writeResponseBytesMax(store);
  }

  /**
   * The memory that the next range may use to collect and sort its keys: the rest of this budget, plus the equally
   * large budget for the write's watch events. That one is still unused, because the events are encoded later.
   */
  get metadataBytesMax(): number {
    return Math.max(2 * this.#bytesMax - Math.min(this.#bytes, this.#bytesMax), RANGE_METADATA_BYTES_MIN);
  }

  /** The largest result of a range that is encoded at once, given the memory that it would hold unread. */
  encodedBytesMax(heldBytes: number): number {
    return Math.max(heldBytes, WRITE_ENCODES_BYTES);
  }

  /** Charges `bytes` to the budget. Returns true if they fit and should be kept. */
  take(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#bytes <= this.#bytesMax;
  }
}
