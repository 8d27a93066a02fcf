/**
 * The limits for responses: that of etcd's gRPC server, and a lower one for the memory that the response of a write
 * takes.
 */
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Store } from "../mvcc/store.ts";
import type { UnreadList } from "./unread-list.ts";

/** The longest message that etcd sends. */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** So much memory is always granted for finding and sorting the keys of a list. */
export const NOTES_BYTES_MIN: number = 8 << 20;

/** The end of the message of {@link refuseRead}. */
const UNFIT_READ_TEXT = "the list does not fit into the member's free memory";

/**
 * Why a read that needs so much memory is given up; undefined when it may go on. Begins as gRPC's refusal of a long
 * response does, which clients know. DIVERGES: etcd builds every response, also where that gets it killed (ADR 0063).
 */
export function refuseRead(bytes: number, bytesMax: number): EtcdError | undefined {
  const refusal = refuseResponse(bytes, bytesMax);
  return (
    refusal &&
    textError(GrpcCode.ResourceExhausted, `${refusal.message}: the list does not fit into the member's free memory`)
  );
}

/** The error of {@link refuseRead}, from the text that another member has sent; undefined for any other text. */
export function parseReadRefusal(text: string): EtcdError | undefined {
  return text.endsWith(UNFIT_READ_TEXT) ? textError(GrpcCode.ResourceExhausted, text) : undefined;
}

/**
 * Why a response of so many bytes cannot be sent; undefined when it can. A few ranges in one transaction may be more
 * than can even be allocated.
 */
export function refuseResponse(bytes: number, bytesMax: number = MESSAGE_BYTES_MAX): EtcdError | undefined {
  if (bytes <= bytesMax) return undefined;
  return textError(
    GrpcCode.ResourceExhausted,
    `grpc: trying to send message larger than max (${bytes} vs. ${bytesMax})`,
  );
}

/**
 * Likewise for a write, which is made all the same. Of the `unread` lists among its bytes only the notes take memory.
 * DIVERGES: etcd builds such a response also where that gets it killed (ADR 0053).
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
 * What the operations of one staged write keep for its response. Once that is too long, they only count their bytes.
 */
export class ResponseRoom {
  readonly #bytesMax: number;
  #bytes: number;

  constructor(store: Store) {
    this.#bytesMax = writeResponseBytesMax(store);
    this.#bytes = 0;
  }

  /**
   * For finding and sorting the keys of the next list: what is left, and the equal share of the watch events, which
   * come later.
   */
  get notesBytesMax(): number {
    return Math.max(2 * this.#bytesMax - Math.min(this.#bytes, this.#bytesMax), NOTES_BYTES_MIN);
  }

  /** Counts so many more; true when they are to be kept. */
  take(bytes: number): boolean {
    this.#bytes += bytes;
    return this.#bytes <= this.#bytesMax;
  }
}
