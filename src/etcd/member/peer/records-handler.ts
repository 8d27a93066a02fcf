/**
 * Serves `GET /members/records`, our extension with which a leader finds out whether this member has some records of
 * its keys (ADR 0067). The response is `true` or `false`, and so gives out no data. etcd responds with 404.
 */

import { idHex } from "../../../base/bytes.ts";
import { httpError, isMethod } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import type { RecordsRequest } from "../../state/corruption/state-summary.ts";
import { clusterHeader, type LocalPeer } from "./peer-headers.ts";

export const RECORDS_PATH = "/members/records";
/** The records of one request are read in one turn, and their list fits the header limit of common proxies. */
export const RECORDS_MAX = 256;
/** A list such as "12.0,15.1": each revision, and the position of the write in its transaction. */
const REVISIONS_HEADER = "x-etcd-ts-revisions";
const DIGEST_HEADER = "x-etcd-ts-digest";

export interface RecordsServer {
  /** Throws if the database cannot be read. */
  holdsRecords(request: RecordsRequest): boolean;
}

export function recordsHeaders(clusterId: bigint, { revisions, digest }: RecordsRequest): Record<string, string> {
  const list = revisions.map((revision) => revision.join(".")).join();
  return { "X-Etcd-Cluster-ID": idHex(clusterId), [REVISIONS_HEADER]: list, [DIGEST_HEADER]: digest };
}

export function serveRecords(
  exchange: HttpExchange,
  { local, server }: { readonly local: LocalPeer; readonly server: RecordsServer },
): void {
  if (!isMethod(exchange, "GET")) return;
  const texts = (exchange.header(REVISIONS_HEADER) ?? "").split(",");
  if (exchange.header("x-etcd-cluster-id") !== idHex(local.clusterId)) httpError(exchange, 412, "cluster ID mismatch");
  else if (texts.length > RECORDS_MAX || !texts.every((text) => /^\d{1,16}\.\d{1,9}$/.test(text)))
    httpError(exchange, 400, `${REVISIONS_HEADER} must list up to ${RECORDS_MAX} revisions`);
  else {
    const revisions = texts.map((text) => text.split(".").map(Number) as [number, number]);
    const holds = server.holdsRecords({ revisions, digest: exchange.header(DIGEST_HEADER) ?? "" });
    const headers = { ...clusterHeader(local), "content-type": "application/json", "cache-control": "no-store" };
    exchange.respond(200, headers, String(holds));
  }
}
