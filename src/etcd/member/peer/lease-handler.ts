/**
 * Serves the lease requests that other members forward to the leader. `/leases` renews a lease and `/leases/internal`
 * returns its TTL, both with protobuf bodies (etcd server/lease/leasehttp/http.go). `/leases/batch` is our extension,
 * and renews many leases (`lease-batch.ts`).
 */
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { LeaseInternalRequest } from "../../../base/proto/generated/lease.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import { BodyTooLargeError, type HttpExchange, wholeBody } from "../../../wire/http/http-exchange.ts";
import { encodeInternalLeaseTime } from "../../state/lease/lease-time.ts";
import { decodeLeaseBatch, encodeLeaseBatch, LEASE_BATCH_PATH } from "./format/lease-batch.ts";
import type { PeerServer } from "./peer-server.ts";

const REQUEST_BYTES_MAX = 64 * 1024;

export const LEASE_NOT_FOUND_TEXT = "lease not found";

interface Endpoint {
  handle(server: PeerServer, body: Uint8Array): Promise<Uint8Array>;
  readonly contentType: string;
  /** The HTTP status for errors that have no specific status. */
  readonly refusalStatus: number;
}

const ENDPOINTS: ReadonlyMap<string, Endpoint> = new Map([
  ["/leases", { handle: renew, contentType: "application/protobuf", refusalStatus: 400 }],
  ["/leases/internal", { handle: timeToLive, contentType: "application/protobuf", refusalStatus: 500 }],
  [LEASE_BATCH_PATH, { handle: renewBatch, contentType: "application/octet-stream", refusalStatus: 503 }],
]);

/** Serves a lease request. Returns false if the path is not a lease endpoint. */
export async function serveLeases(exchange: HttpExchange, server: PeerServer): Promise<boolean> {
  const endpoint = ENDPOINTS.get(exchange.path);
  if (endpoint === undefined) return false;
  await serve(exchange, server, endpoint);
  return true;
}

async function serve(exchange: HttpExchange, server: PeerServer, endpoint: Endpoint): Promise<void> {
  if (exchange.method !== "POST") {
    httpError(exchange, 405, "Method Not Allowed");
    return;
  }
  let body: Uint8Array;
  try {
    body = await wholeBody(exchange.bodyStream(), REQUEST_BYTES_MAX);
  } catch (error) {
    if (error instanceof BodyTooLargeError) httpError(exchange, 413, "request body too large");
    else httpError(exchange, 400, "error reading body");
    return;
  }
  try {
    const reply = await endpoint.handle(server, body);
    exchange.respond(200, { "content-type": endpoint.contentType }, reply);
  } catch (error) {
    if (error instanceof ProtoError) httpError(exchange, 400, "error unmarshalling request");
    else respondWithError(exchange, error, endpoint.refusalStatus);
  }
}

async function renew(server: PeerServer, body: Uint8Array): Promise<Uint8Array> {
  const { id } = LeaseKeepAliveRequest.decode(body);
  return LeaseKeepAliveResponse.encode({ id, ttl: await server.renewLease(id) });
}

async function renewBatch(server: PeerServer, body: Uint8Array): Promise<Uint8Array> {
  const ids = decodeLeaseBatch(body);
  if (ids === undefined) throw new ProtoError("no list of IDs");
  return encodeLeaseBatch((await server.renewLeases(ids)).map(BigInt));
}

async function timeToLive(server: PeerServer, body: Uint8Array): Promise<Uint8Array> {
  const request = LeaseInternalRequest.decode(body).leaseTimeToLiveRequest;
  if (request === undefined) throw new ProtoError("no request inside");
  return encodeInternalLeaseTime(await server.leaseTimeToLive(request.id, request.keys));
}

function respondWithError(exchange: HttpExchange, error: unknown, otherwise: number): void {
  const kind = error instanceof EtcdError ? error.kind : undefined;
  if (kind === "TimeoutWaitAppliedIndex")
    httpError(exchange, 408, "waiting for node to catch up its applied index has timed out");
  else if (kind === "LeaseNotFound") httpError(exchange, 404, LEASE_NOT_FOUND_TEXT);
  else httpError(exchange, otherwise, reasonOf(error));
}
