/**
 * etcd 3.7.5 leaves the lease out of a keys-only range, and etcd-ts returns it as 3.6 does. So comparisons with 3.7.5
 * drop the lease of every listed key that has no value. `src/etcd/state/kv/keys-only.test.ts` checks those leases.
 */
import type { MethodInfo } from "../../../src/base/proto/message-codec.ts";

/** Changes a decoded message or its JSON. Returns whether it had such a lease. */
export function dropListedLeases(message: unknown): boolean {
  if (typeof message !== "object" || message === null || message instanceof Uint8Array) return false;
  const { kvs = [] } = message as { kvs?: { value?: { length: number }; lease?: bigint | string }[] };
  const listed = kvs.filter(({ value, lease }) => (value?.length ?? 0) === 0 && lease !== undefined && lease !== 0n);
  for (const kv of listed) {
    if (typeof kv.lease === "bigint") kv.lease = 0n;
    else delete kv.lease;
  }
  return Object.values(message).map(dropListedLeases).includes(true) || listed.length > 0;
}

/** The same bytes if there is no such lease. */
export function withoutListedLeases(codec: MethodInfo["response"], bytes: Uint8Array): Uint8Array {
  const message = codec.decode(bytes);
  return dropListedLeases(message) ? codec.encode(message) : bytes;
}
