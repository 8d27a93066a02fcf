/**
 * Serves peers' requests about this member and its cluster: `/members`, `/members/promote/<id>`, `/members/hashkv`,
 * `/downgrade/enabled`, `/version` (etcd server/etcdserver/api/etcdhttp/peer.go, corrupt.go, server.go).
 */

import { idHex, utf8Text } from "../../../base/bytes.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { isJsonObject, parseBigJson } from "../../../base/text/big-json.ts";
import { httpError, isMethod } from "../../../wire/http/http-error.ts";
import { type HttpExchange, wholeBody } from "../../../wire/http/http-exchange.ts";
import { membersText } from "../../state/membership/member.ts";
import { SERVER_VERSION_TEXT } from "../../state/version/server-version.ts";
import { clusterHeader, type LocalPeer } from "./peer-headers.ts";
import type { DataVersions, PeerServer } from "./peer-server.ts";
import { RECORDS_PATH, serveRecords } from "./records-handler.ts";
import { STATE_PATH, serveState } from "./state-handler.ts";

const PROMOTE_PREFIX = "/members/promote/";
const HASH_REQUEST_BYTES_MAX = 64 * 1024;
const JSON_TYPE = { "content-type": "application/json" };

/**
 * If a `GET /members` request has this header, the response has it too, with a digest of the member's
 * --initial-cluster-token (`tokenClaim` in cluster-recognition.ts). etcd neither sends nor reads the header.
 */
export const TOKEN_CLAIM_HEADER = "x-etcd-ts-token";

/** A response with {@link TOKEN_CLAIM_HEADER} also has this header, with the responding member's ID. */
export const MEMBER_ID_HEADER = "x-etcd-ts-member";

/** It has this header too while the responding member misses a peer (`start/rules/absence.ts`). */
export const ABSENCES_HEADER = "x-etcd-ts-absent";

/** Error texts that etcd's peers match in a response. */
export const HASH_COMPACTED_TEXT = "mvcc: required revision has been compacted";
export const HASH_FUTURE_TEXT = "mvcc: required revision is a future revision";
export const PROMOTE_NOT_FOUND_TEXT = "membership: ID not found";
export const PROMOTE_NOT_LEARNER_TEXT = "membership: can only promote a learner member";
export const PROMOTE_NOT_READY_TEXT = "etcdserver: can only promote a learner member which is in sync with leader";

interface MemberParts {
  readonly local: LocalPeer;
  readonly server: PeerServer;
  readonly logger: Logger;
}

/** Serves a request about this member or its cluster. Returns false if the path is not one of these endpoints. */
export async function serveMembers(exchange: HttpExchange, parts: MemberParts): Promise<boolean> {
  const { path } = exchange;
  if (path === "/members") serveMemberList(exchange, parts);
  else if (path === "/version") serveVersion(exchange, parts.server.versions());
  else if (path === STATE_PATH) await serveState(exchange, parts);
  else if (path === RECORDS_PATH) serveRecords(exchange, parts);
  else if (path === "/members/hashkv") await serveHashKv(exchange, parts);
  else if (path === "/downgrade/enabled") await serveDowngradeEnabled(exchange, parts);
  else if (path.startsWith(PROMOTE_PREFIX)) await promote(exchange, parts);
  else return false;
  return true;
}

function serveMemberList(exchange: HttpExchange, { local, server }: MemberParts): void {
  if (!isMethod(exchange, "GET")) return;
  const claim = exchange.header(TOKEN_CLAIM_HEADER) === undefined ? undefined : server.tokenClaim?.();
  const absences = claim === undefined ? "" : (server.absences?.() ?? "");
  const headers = {
    ...clusterHeader(local),
    ...JSON_TYPE,
    ...(absences === "" ? {} : { [ABSENCES_HEADER]: absences }),
    ...(claim === undefined ? {} : { [TOKEN_CLAIM_HEADER]: claim, [MEMBER_ID_HEADER]: idHex(local.memberId) }),
  };
  exchange.respond(200, headers, `${membersText(server.members())}\n`);
}

async function promote(exchange: HttpExchange, { local, server, logger }: MemberParts): Promise<void> {
  if (!isMethod(exchange, "POST")) return;
  const headers = clusterHeader(local);
  const text = exchange.path.slice(PROMOTE_PREFIX.length);
  // Limit the length first, because parsing a million digits as a BigInt takes a third of a second.
  const digits = /^0*([0-9]{1,20})$/.exec(text)?.[1];
  const id = digits === undefined ? undefined : BigInt(digits);
  if (id === undefined || id >= 1n << 64n) {
    httpError(exchange, 404, `member ${text} not found in cluster`, headers);
    return;
  }
  try {
    const members = await server.promoteMember(id, exchange.header("authorization"));
    exchange.respond(200, { ...headers, ...JSON_TYPE }, `${membersText(members)}\n`);
  } catch (error) {
    logger.warn("failed to promote a member", { "member-id": idHex(id), error: reasonOf(error) });
    const kind = error instanceof EtcdError ? error.kind : undefined;
    if (kind === "MemberNotFound") httpError(exchange, 404, PROMOTE_NOT_FOUND_TEXT, headers);
    else if (kind === "MemberNotLearner") httpError(exchange, 412, PROMOTE_NOT_LEARNER_TEXT, headers);
    else if (kind === "LearnerNotReady") httpError(exchange, 412, PROMOTE_NOT_READY_TEXT, headers);
    else exchange.respond(500, { ...headers, ...JSON_TYPE }, '{"message":"Internal Server Error"}');
  }
}

async function serveHashKv(exchange: HttpExchange, { local, server, logger }: MemberParts): Promise<void> {
  if (!isMethod(exchange, "GET")) return;
  const requestedId = exchange.header("x-etcd-cluster-id") ?? "";
  if (requestedId !== "" && requestedId !== idHex(local.clusterId)) {
    httpError(exchange, 412, "cluster ID mismatch");
    return;
  }
  let body: Uint8Array;
  try {
    body = await wholeBody(exchange.bodyStream(), HASH_REQUEST_BYTES_MAX);
  } catch {
    httpError(exchange, 400, "error reading body");
    return;
  }
  const parsed = parseBigJson(utf8Text(body));
  const revision = parsed.ok && isJsonObject(parsed.value) ? (parsed.value.revision ?? 0) : undefined;
  if (typeof revision !== "number" || !Number.isInteger(revision)) {
    logger.warn("failed to unmarshal request", { error: "not a HashKV request" });
    httpError(exchange, 400, "error unmarshalling request");
    return;
  }
  try {
    const found = await server.hashKv(revision);
    const reply = {
      header: found.revision === 0 ? {} : { revision: found.revision },
      hash: nonZero(found.hash),
      compact_revision: nonZero(found.compactRevision),
      hash_revision: nonZero(found.hashRevision),
    };
    exchange.respond(200, { ...clusterHeader(local), ...JSON_TYPE }, JSON.stringify(reply));
  } catch (error) {
    const kind = error instanceof EtcdError ? error.kind : undefined;
    const text = kind === "Compacted" ? HASH_COMPACTED_TEXT : kind === "FutureRev" ? HASH_FUTURE_TEXT : String(error);
    logger.warn("failed to get hashKV", { "requested-revision": revision, error: text });
    httpError(exchange, 400, text);
  }
}

async function serveDowngradeEnabled(exchange: HttpExchange, { local, server }: MemberParts): Promise<void> {
  if (!isMethod(exchange, "GET")) return;
  const headers = clusterHeader(local);
  try {
    const enabled = await server.downgradeEnabled();
    exchange.respond(200, { ...headers, "content-type": "text/plain" }, String(enabled));
  } catch (error) {
    const reason = reasonOf(error);
    httpError(exchange, 500, `failed linearized read: ${reason}`, headers);
  }
}

/** Serves `/version` for both peers and clients (etcd server/etcdserver/api/etcdhttp/version.go). */
export function serveVersion(exchange: HttpExchange, { cluster, storage }: DataVersions): void {
  if (!isMethod(exchange, "GET")) return;
  const body = {
    etcdserver: SERVER_VERSION_TEXT,
    etcdcluster: cluster ?? "not_decided",
    storage: storage ?? "unknown",
  };
  exchange.respond(200, JSON_TYPE, JSON.stringify(body));
}

/** Omits a zero from JSON, like Go's `omitempty`. */
function nonZero(value: number): number | undefined {
  return value === 0 ? undefined : value;
}
