/** Which clients and calls a member that cannot keep up may send elsewhere (ADR 0069). All others are served. */

import { KVService, LeaseService, RangeRequest, WatchService } from "../../base/proto/generated/rpc.ts";
import type { Http2Settings } from "../http2/format/settings.ts";
import type { RequestHead } from "./request-head.ts";

/**
 * "go" is grpc-go, which repeats a refused call once. "own" is one of our clients, which has announced that it has
 * other endpoints and repeats refused calls.
 */
export type MovableClient = "go" | "own";

const REFUSABLE: ReadonlySet<string> = new Set([
  KVService.range.path,
  KVService.put.path,
  KVService.deleteRange.path,
  KVService.txn.path,
  LeaseService.leaseGrant.path,
  LeaseService.leaseRevoke.path,
]);
/** grpc-go keeps at most 256 KiB of a call for a retry, and a large request is expensive to send twice. */
const REQUEST_BYTES_MAX = 64 << 10;
/** A call with less time might not survive the second round trip to a starved member. */
const TIMEOUT_MS_MIN = 400;
/** grpc-go 1.20 and later. Before 1.14, some calls were not repeated. */
const GRPC_GO = /(^| )grpc-go\/1\.([2-9]\d|\d{3})\./;

/**
 * The user agent alone is not enough, because a reverse proxy passes it on and turns a refusal into an error. SETTINGS
 * apply to one hop: proxies disable server push there, and grpc-go does not.
 */
export function movableClient(peer: Http2Settings, head: RequestHead): MovableClient | undefined {
  if (peer.hasOtherEndpoints) return "own";
  return peer.enablePush && GRPC_GO.test(head.first("user-agent") ?? "") ? "go" : undefined;
}

/** True for a unary call that any member can serve, and that needs the rest of the cluster. */
export function isRefusable(head: RequestHead, request: Uint8Array): boolean {
  if (!REFUSABLE.has(head.path) || request.length > REQUEST_BYTES_MAX || head.encoding !== "") return false;
  if (head.timeoutMs >= 0 && head.timeoutMs < TIMEOUT_MS_MIN) return false;
  if (head.path !== KVService.range.path) return true;
  try {
    return !RangeRequest.decode(request).serializable;
  } catch {
    // The handler reports the malformed request.
    return false;
  }
}

/** True for a read that may be given up after it has begun: etcd's clients repeat it as often as necessary. */
export function isRepeatedRead(client: MovableClient, head: RequestHead): boolean {
  return head.path === KVService.range.path && recovers(client, head);
}

/** True if the client repeats reads and reopens streams. A program that uses grpc-go directly may do neither. */
export function recovers(client: MovableClient, head: RequestHead): boolean {
  return client === "own" || isEtcdClient(head);
}

/**
 * Returns the responses after which a client resumes a watch one revision early, or undefined if it is not known to
 * resume. etcd's client stopped doing so after progress in 3.5.8, but `apiVersion` has no patch number.
 */
export function earlyResumption(
  client: MovableClient,
  apiVersion: string | undefined,
): ReadonlySet<"creation" | "progress"> | undefined {
  if (client === "own") return new Set();
  if (apiVersion === undefined) return undefined;
  return new Set(/^3\.([6-9]|\d\d)\b/.test(apiVersion) ? ["creation"] : ["creation", "progress"]);
}

/** True for a call of etcd's client, which adds retries of its own to grpc-go's. */
export function isEtcdClient(head: RequestHead): boolean {
  return head.first("client-api-version") !== undefined;
}

export function isWatch({ path }: RequestHead): boolean {
  return path === WatchService.watch.path;
}

export function isKeepAlive({ path }: RequestHead): boolean {
  return path === LeaseService.leaseKeepAlive.path;
}

/**
 * True if a Go client is certain to resume this watch at this very member. It would first log in again, which a sick
 * member may fail. A watch that requires a leader ends for good if it finds none, and an API server then lists again.
 */
export function resumesHere(head: RequestHead): boolean {
  return head.first("token") === undefined && head.first("hasleader") === undefined;
}
