/**
 * Serves the peer port of a member without data, and probes the peer ports of other members. Both use etcd's `GET
 * /members`: a running member returns its member list, and a member without data returns 503 with its status as JSON
 * (`EmptyStatus` in `bootstrap-step.ts`).
 */

import { idHex, utf8Text } from "../../base/bytes.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { Clock } from "../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { ACTIVITY_PATH } from "../../base/member-activity.ts";
import { isJsonObject, parseBigJson } from "../../base/text/big-json.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { type DatabaseTickets, TICKETS_PATH } from "../../etcd/member/peer/database-tickets.ts";
import { DialError, type PeerDialer } from "../../etcd/member/peer/dialer.ts";
import { isCompatible } from "../../etcd/member/peer/join-cluster.ts";
import { ABSENCES_HEADER, MEMBER_ID_HEADER, TOKEN_CLAIM_HEADER } from "../../etcd/member/peer/member-handler.ts";
import { senderOf } from "../../etcd/member/peer/peer-headers.ts";
import { PeerRequests } from "../../etcd/member/peer/peer-requests.ts";
import { parseIdHex, parseMembers } from "../../etcd/state/membership/member.ts";
import type { Owner } from "../../recovery/rules/facts.ts";
import { proposalFromJson } from "../../recovery/rules/markers.ts";
import { httpError } from "../../wire/http/http-error.ts";
import type { HttpExchange } from "../../wire/http/http-exchange.ts";
import { Transport } from "../../wire/server/transport.ts";
import type { ServerTls } from "../../wire/tls/server-tls.ts";
import type { ActivityPorts } from "../listeners/activity-ports.ts";
import { listenAll } from "../listeners/listeners.ts";
import { peerDialer } from "../listeners/peers.ts";
import { parseAbsences } from "../rules/absence.ts";
import type { EmptyMember, JoinPeers } from "./join-environment.ts";
import type { EmptyStatus, PeerState } from "./rules/bootstrap-step.ts";

const PROBE_TIMEOUT_MS = 3000;
const RESPONSE_BYTES_MAX = 1024 * 1024;
const WAITING = "this member is waiting to join or start a cluster";

export function httpJoinPeers(
  config: MemberConfig,
  platform: Platform,
  tls: ServerTls,
  ports: ActivityPorts,
  tickets: DatabaseTickets,
): JoinPeers {
  const { clock, logger } = platform;
  // Each request gets its own dialer. A running member also probes, and must not keep idle connections open.
  const dialing = async <T>(use: (dialer: PeerDialer) => Promise<T>): Promise<T> => {
    const dialer = peerDialer(config, { ...platform, logger: SILENT_LOGGER }, tls.dialPeers);
    try {
      return await use(dialer);
    } finally {
      dialer.close();
    }
  };
  const requestsBy = (dialer: PeerDialer): PeerRequests =>
    new PeerRequests({ dialer, clock, logger, timeoutMs: PROBE_TIMEOUT_MS });
  return {
    probe: (url, sender) => dialing((dialer) => probe(dialer, clock, url, sender && senderHeaders(config, sender))),
    isCompatible: (members) => dialing((dialer) => isCompatible(requestsBy(dialer), members, 0n)),
    async listen(member) {
      const peer = new Transport({ clock, logger, http: (exchange) => servePeer(exchange, member, ports, tickets) });
      const health = new Transport({ clock, logger, http: serveHealth });
      const close = async (): Promise<void> => {
        await Promise.all([peer.close(0), health.close(0)]);
      };
      const options = { reusePort: config.socketReusePort };
      try {
        await listenAll(peer, config.listenPeerUrls, tls.peer, options);
        await listenAll(health, config.listenMetricsUrls, tls.metrics, options);
      } catch (error) {
        await close();
        throw error;
      }
      return close;
    },
  };
}

function servePeer(exchange: HttpExchange, member: EmptyMember, ports: ActivityPorts, tickets: DatabaseTickets): void {
  if (exchange.path.startsWith("/raft")) ports.notePeer();
  if (exchange.header("x-etcd-cluster-id") !== undefined) member.onRaftTraffic(senderOf(exchange)?.urls ?? []);
  if (exchange.path === ACTIVITY_PATH) ports.pages.forPeers(exchange);
  else if (exchange.path === TICKETS_PATH) tickets.serve(exchange);
  else if (exchange.path !== "/members") httpError(exchange, 503, WAITING);
  else exchange.respond(503, { "content-type": "application/json" }, JSON.stringify(member.status()));
}

/** Reports the waiting member as alive but not ready, because a restart would not shorten the wait. */
function serveHealth(exchange: HttpExchange): void {
  if (exchange.path === "/livez") exchange.respond(200, { "content-type": "text/plain; charset=utf-8" }, "ok\n");
  else httpError(exchange, 503, WAITING);
}

function senderHeaders(config: MemberConfig, { clusterId, memberId }: Owner): Record<string, string> {
  const peerUrls = urlTexts(config.advertisePeerUrls).join(",");
  return { "X-Etcd-Cluster-ID": idHex(clusterId), "X-Server-From": idHex(memberId), "X-PeerURLs": peerUrls };
}

async function probe(
  dialer: PeerDialer,
  clock: Clock,
  url: string,
  sender?: Record<string, string>,
): Promise<PeerState> {
  const headers = { [TOKEN_CLAIM_HEADER]: "?", ...sender };
  const dialed = dialer.dial({ method: "GET", url: `${url}/members`, headers, body: undefined });
  const timer = clock.setTimer(PROBE_TIMEOUT_MS, () => dialed.abort("request timed out"));
  try {
    const response = await dialed.response;
    const body = utf8Text(await response.body(RESPONSE_BYTES_MAX));
    const clusterId = parseIdHex(response.header("x-etcd-cluster-id") ?? "");
    const tokenClaim = response.header(TOKEN_CLAIM_HEADER);
    const memberId = parseIdHex(response.header(MEMBER_ID_HEADER) ?? "");
    const absences = parseAbsences(response.header(ABSENCES_HEADER) ?? "");
    if (clusterId !== undefined)
      return { kind: "member", clusterId, members: parseMembers(body) ?? [], tokenClaim, memberId, absences };
    const status = response.status === 503 ? parseStatus(body) : undefined;
    return status === undefined
      ? { kind: "silent", reason: `HTTP status ${response.status}` }
      : { kind: "empty", status };
  } catch (error) {
    if (!(error instanceof DialError)) throw error;
    const isRefused = (error.cause as NodeJS.ErrnoException | undefined)?.code === "ECONNREFUSED";
    return { kind: "silent", reason: error.message, isRefused };
  } finally {
    timer.cancel();
  }
}

function parseStatus(text: string): EmptyStatus | undefined {
  const parsed = parseBigJson(text);
  if (!parsed.ok || !isJsonObject(parsed.value)) return undefined;
  const { name, instance, configuration, proposal, logEnd } = parsed.value;
  if (typeof name !== "string" || typeof instance !== "string" || typeof configuration !== "string") return undefined;
  const { index, term } = logEnd !== undefined && isJsonObject(logEnd) ? logEnd : {};
  const end = typeof index === "number" && typeof term === "number" ? { logEnd: { index, term } } : {};
  return { name, instance, configuration, proposal: proposalFromJson(proposal), ...end };
}
