/**
 * The bodies of a request that renews many leases at the leader, and of its response. etcd has no such request (ADR
 * 0051).
 *
 * ```
 * request  = lease ID (int64, big-endian) ...
 * response = TTL in seconds (the same) ..., one for each ID
 * ```
 */

export const LEASE_BATCH_PATH = "/leases/batch";
/** In one request. Their clients are answered in one turn of the loop. */
export const BATCH_LEASES_MAX = 512;
/** In place of a TTL. It says nothing about the lease, which is to be asked for alone. */
export const NOT_RENEWED = 0;

const NUMBER_BYTES = 8;

export function encodeLeaseBatch(numbers: readonly bigint[]): Uint8Array {
  const view = new DataView(new ArrayBuffer(numbers.length * NUMBER_BYTES));
  for (const [at, number] of numbers.entries()) view.setBigInt64(at * NUMBER_BYTES, number);
  return new Uint8Array(view.buffer);
}

/** Undefined if the bytes end within a number. */
export function decodeLeaseBatch(bytes: Uint8Array): bigint[] | undefined {
  if (bytes.length % NUMBER_BYTES !== 0) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return Array.from({ length: bytes.length / NUMBER_BYTES }, (_, at) => view.getBigInt64(at * NUMBER_BYTES));
}
