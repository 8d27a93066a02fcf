/** What the proxy holds for a client while the cluster works, for the budget of all clients (ADR 0053). The fixed sizes were measured on Node 20; the numbers of copies are estimates. */
import type { ServerCall } from "../net/transport/grpc/server-call.ts";
import type { WatchCreateRequest } from "../proto/generated/rpc.ts";

/** The call to the cluster, and the promises that wait for it. */
const UPSTREAM_CALL_BYTES = 3 * 1024;
/** With a watch at the cluster of its own. */
const WATCH_BYTES = 1536;
/** In the request, in the name of its range, and on the way to the cluster. */
const KEY_COPIES = 3;

/** Counts a request that is passed on, until its call ends. */
export function chargeRequest(call: Pick<ServerCall, "charge">, message: Uint8Array, decodedBytes = 0): void {
  call.charge.set("request", UPSTREAM_CALL_BYTES + 2 * message.length + decodedBytes);
}

export function watchBytes({ key, rangeEnd }: Pick<WatchCreateRequest, "key" | "rangeEnd">): number {
  return WATCH_BYTES + KEY_COPIES * (key.length + rangeEnd.length);
}
