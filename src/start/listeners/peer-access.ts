/**
 * Decides which requests the peer port serves. A path that {@link PEER_ROUTES} does not list is not served, so every
 * new route must say who may use it.
 */

import { ACTIVITY_PATH } from "../../base/member-activity.ts";
import type { Member } from "../../etcd/member/member.ts";
import { DATABASE_PATH } from "../../etcd/member/peer/database-copies.ts";
import { TICKET_HEADER, TICKETS_PATH } from "../../etcd/member/peer/database-tickets.ts";
import { LEASE_BATCH_PATH } from "../../etcd/member/peer/format/lease-batch.ts";
import type { PeerNetwork } from "../../etcd/member/peer/peer-network.ts";
import { RECORDS_PATH } from "../../etcd/member/peer/records-handler.ts";
import { SNAPSHOT_PATH } from "../../etcd/member/peer/snapshot-body.ts";
import { STATE_PATH } from "../../etcd/member/peer/state-handler.ts";
import { parseIdHex } from "../../etcd/state/membership/member.ts";
import { httpError } from "../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../wire/http/http-exchange.ts";
import type { ConnectionInfo } from "../../wire/socket/connection-info.ts";
import { authorityFiles, readCertificates, sharedAuthority } from "../../wire/tls/shared-authority.ts";
import { requiresClientCertificates } from "../../wire/tls/unused-protection.ts";
import { readTlsFile } from "../../wire/tls/watched-files.ts";

/**
 * - `status`: describes the member, and holds none of its data.
 * - `member`: etcd's protocol between members, or no more than that gives. A standby has no peers, and its peer port
 *   may be less protected than its source's, so it serves these routes only after its promotion.
 * - `data`: gives out keys or values, so the caller must be as trusted as one who gets them at the client port, or
 *   be the process at a member's peer URL, to which Raft sends the same data.
 */
type RouteKind = "status" | "member" | "data";

/** A path that ends in "/" matches everything below it. */
export const PEER_ROUTES: ReadonlyMap<string, RouteKind> = new Map([
  ["/version", "status"],
  ["/members", "status"],
  ["/raft/probing", "status"],
  [ACTIVITY_PATH, "status"],
  ["/raft", "member"],
  ["/raft/stream/", "member"],
  [SNAPSHOT_PATH, "member"],
  ["/members/hashkv", "member"],
  [STATE_PATH, "member"],
  [RECORDS_PATH, "member"],
  [TICKETS_PATH, "member"],
  ["/members/promote/", "member"],
  ["/downgrade/enabled", "member"],
  ["/leases", "member"],
  ["/leases/internal", "member"],
  [LEASE_BATCH_PATH, "member"],
  [DATABASE_PATH, "data"],
]);

type GuardedMember = Pick<Member, "config" | "state" | "features" | "memberId">;
type TicketChecker = Pick<PeerNetwork, "isTicketGenuine">;

export function guardPeerRoutes(member: GuardedMember, peers: TicketChecker, next: HttpHandler): HttpHandler {
  return (exchange) => {
    const { path } = exchange;
    const kind =
      PEER_ROUTES.get(path) ?? [...PEER_ROUTES].find(([route]) => route.endsWith("/") && path.startsWith(route))?.[1];
    if (kind === undefined) httpError(exchange, 404, "404 page not found");
    else if (kind !== "status" && member.features.source !== undefined)
      httpError(exchange, 403, "a standby has no peers");
    else if (kind !== "data" || mayReadData(member, exchange.connection)) next(exchange);
    else {
      // A member that repairs itself then takes a snapshot at the client port, with its --join-* credentials.
      const refuse = (): void =>
        httpError(exchange, 403, "this needs a certificate that only members have, or a member's ticket");
      isFromMember(member, peers, exchange).then((is) => (is ? next(exchange) : refuse()), refuse);
    }
  };
}

/** Whether the member that the request names as its sender confirms it at its own peer URL. */
async function isFromMember(member: GuardedMember, peers: TicketChecker, exchange: HttpExchange): Promise<boolean> {
  const urlsOf = (id: bigint): readonly string[] => member.state.cluster.member(id)?.peerURLs ?? [];
  const ticket = exchange.header(TICKET_HEADER);
  const from = parseIdHex(exchange.header("x-server-from") ?? "");
  if (ticket === undefined || from === undefined) return false;
  return await peers.isTicketGenuine({ ticket, callerUrls: urlsOf(from), ownUrls: urlsOf(member.memberId) });
}

function mayReadData({ config, state }: GuardedMember, { tls }: ConnectionInfo): boolean {
  if (!state.auth.enabled && !requiresClientCertificates(config)) return true;
  if (tls?.authorized !== true) return false;
  const { allowedCNs, allowedHostnames, crlFile } = config.clientTls;
  // If every certificate of the clients' CA may read everything, it does not matter whether the caller is a client.
  if (!state.auth.enabled && allowedCNs.length + allowedHostnames.length + crlFile.length === 0) return true;
  // A listener keeps the last good version of a file that has become unusable, which can then not be compared.
  const isComparable = authorityFiles(config).every((path) => path === "" || readCertificates(path, readTlsFile)[0]);
  return isComparable && sharedAuthority(config, readTlsFile) === undefined;
}
