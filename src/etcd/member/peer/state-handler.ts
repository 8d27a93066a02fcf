/**
 * Serves `GET /members/state`, our extension with which a starting member compares its state with
 * this member's (ADR 0067). etcd responds with 404.
 */
import { idHex } from "../../../base/bytes.ts";
import { httpError, isMethod } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import type { SummaryRequest, SummaryResponse } from "../../state/corruption/state-summary.ts";
import { clusterHeader, type LocalPeer } from "./peer-headers.ts";

export const STATE_PATH = "/members/state";
/** The Raft index whose state is requested. */
export const STATE_INDEX_HEADER = "x-etcd-ts-index";
/** "true" to request the hash of all keys too. */
export const STATE_KEYS_HEADER = "x-etcd-ts-keys";

export interface StateServer {
  /** The member's state right after a Raft entry. Rejects if its database cannot be read. */
  stateSummary(request: SummaryRequest): Promise<SummaryResponse>;
}

export async function serveState(
  exchange: HttpExchange,
  { local, server }: { readonly local: LocalPeer; readonly server: StateServer },
): Promise<void> {
  if (!isMethod(exchange, "GET")) return;
  if (exchange.header("x-etcd-cluster-id") !== idHex(local.clusterId))
    return httpError(exchange, 412, "cluster ID mismatch");
  const index = Number(exchange.header(STATE_INDEX_HEADER));
  if (!Number.isSafeInteger(index) || index <= 0)
    return httpError(exchange, 400, `${STATE_INDEX_HEADER} must be a Raft index`);
  const state = await server.stateSummary({ index, hashesKeys: exchange.header(STATE_KEYS_HEADER) === "true" });
  const headers = { ...clusterHeader(local), "content-type": "application/json", "cache-control": "no-store" };
  exchange.respond(200, headers, JSON.stringify({ member: idHex(local.memberId), index, state }));
}
