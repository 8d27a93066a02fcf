/**
 * The bodies of a request that renews many leases at the leader, and of its response. etcd has no such request (ADR
 * 0051).
 *
 * ```
 * request  = lease ID (int64, big-endian) ...
 * response = TTL in seconds (int64, big-endian) ..., one for each ID
 * ```
 */

export const LEASE_BATCH_PATH = "/leases/batch";
/**
 * The maximum number of leases in one request. It is limited because the responses to all their clients are sent in one
 * turn.
 */
export const BATCH_LEASES_MAX = 512;
/**
 * Sent in place of a TTL for a lease that was not renewed. It does not mean that the lease has expired: the caller must
 * retry that lease in a request of its own.
 */
export const NOT_RENEWED = 0;

const NUMBER_BYTES = 8;

export function encodeLeaseBatch(numbers: readonly bigint[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(numbers.length * NUMBER_BYTES));
  for (const [at, number] of numbers.entries()) view.setBigInt64(at * NUMBER_BYTES, number);
  return new Uint8Array(view.buffer);
}

/** Decodes a request or response body. Returns undefined if its length is not a multiple of 8 bytes. */
export function decodeLeaseBatch(bytes: Uint8Array): bigint[] | undefined {
  if (bytes.length % NUMBER_BYTES !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / NUMBER_BYTES }, (_, at) => view.getBigInt64(at * NUMBER_BYTES));
}
