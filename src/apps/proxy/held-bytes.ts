/**
 * The memory that the proxy holds for a client while it waits for the cluster, charged to the memory budget for all
 * clients (ADR 0053). The fixed sizes were measured, and the numbers of copies are estimates.
 */

import type { WatchCreateRequest } from "../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../wire/grpc/server-call.ts";

/** The size of one call to the cluster, including the promises that wait for it. */
export const UPSTREAM_CALL_BYTES: number = 3 * 1024;
/** The size of one client watch, assuming that it has its own watch on the cluster. */
const WATCH_BYTES = 2560;
/** The size of one watch request and its promises, while it is queued after other requests on its stream. */
const WATCH_REQUEST_BYTES = 768;
/** The size of one lease keep-alive while it waits for the cluster. */
export const RENEWAL_BYTES = 512;
/**
 * A watch's key is held three times: in the request, in the map key of its range, and in the request to the cluster.
 */
const KEY_COPIES = 3;

/** Charges a forwarded request to the memory budget until its call finishes. */
export function chargeRequest(call: Pick<ServerCall, "charge">, message: Uint8Array, decodedBytes = 0): void {
  call.charge.set("request", UPSTREAM_CALL_BYTES + 2 * message.length + decodedBytes);
}

export function watchRequestBytes(message: Uint8Array): number {
  return WATCH_REQUEST_BYTES + KEY_COPIES * message.length;
}

export function watchBytes({ key, rangeEnd }: Pick<WatchCreateRequest, "key" | "rangeEnd">): number {
  return WATCH_BYTES + KEY_COPIES * (key.length + rangeEnd.length);
}
