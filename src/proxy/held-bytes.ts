/**
 * What the proxy holds for a client while the cluster works, for the budget of all clients (ADR 0053). The fixed sizes
 * were measured on Node 20; the numbers of copies are estimates.
 */
import type { ServerCall } from "../net/transport/grpc/server-call.ts";
import type { WatchCreateRequest } from "../proto/generated/rpc.ts";

/** The call to the cluster, and the promises that wait for it. */
export const UPSTREAM_CALL_BYTES: number = 3 * 1024;
/** With a watch at the cluster of its own. */
const WATCH_BYTES = 2560;
/** With its promises, while it waits behind others of its stream. */
const WATCH_REQUEST_BYTES = 768;
/** While it waits for the cluster. */
export const RENEWAL_BYTES = 512;
/** In the request, in the name of its range, and on the way to the cluster. */
const KEY_COPIES = 3;

/** Counts a request that is passed on, until its call ends. */
export function chargeRequest(call: Pick<ServerCall, "charge">, message: Uint8Array, decodedBytes = 0): void {
  call.charge.set("request", UPSTREAM_CALL_BYTES + 2 * message.length + decodedBytes);
}

export function watchRequestBytes(message: Uint8Array): number {
  return WATCH_REQUEST_BYTES + KEY_COPIES * message.length;
}

export function watchBytes({ key, rangeEnd }: Pick<WatchCreateRequest, "key" | "rangeEnd">): number {
  return WATCH_BYTES + KEY_COPIES * (key.length + rangeEnd.length);
}
