/**
 * Refuses a recovery while a member of the old cluster is running, because it may have newer data or still serve
 * clients.
 */

import { get as getHttp } from "node:http";
import { get as getHttps } from "node:https";
import { idHex } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { betweenRestarts } from "../../base/io/between-restarts.ts";
import type { Clock } from "../../base/io/clock.ts";
import { shellQuote } from "../../base/text/shell-quote.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";
import { withHostLookup } from "../../wire/socket/host-lookup.ts";
import type { RecoveryPlan } from "./recovery-plan.ts";

interface Listener {
  readonly url: string;
  /**
   * The cluster ID that the listener reports. Undefined if it reports none: the process is frozen, requires a client
   * certificate, or this is not a peer port.
   */
  readonly clusterId: string | undefined;
}

const PROBE_TIMEOUT_MS = 3000;

/**
 * Probes the old members' URLs, and throws ToolError if one may be running. An unidentified listener is tolerated at
 * the URLs in `assumedDown`.
 */
export async function requireClusterDown(
  clock: Clock,
  plan: RecoveryPlan,
  assumedDown: readonly string[],
): Promise<void> {
  const ownId = plan.clusterId === undefined ? undefined : idHex(plan.clusterId);
  const refusals = await Promise.all(plan.chosen.members.map((member) => refusal(clock, member, ownId, assumedDown)));
  const first = refusals.find((error) => error !== undefined);
  if (first !== undefined) throw first;
}

async function refusal(
  clock: Clock,
  member: Member,
  ownId: string | undefined,
  assumedDown: readonly string[],
): Promise<ToolError | undefined> {
  const name = goQuote(member.name || idHex(member.id));
  const probes = await betweenRestarts(
    clock,
    () => Promise.all([...member.peerURLs, ...member.clientURLs].map(probe)),
    (found) =>
      found.some((listener) => listener?.clusterId !== undefined) ||
      found.every((listener) => listener === undefined || assumedDown.includes(listener.url)),
  );
  const listeners = probes.filter((listener) => listener !== undefined);
  const identified = ownId === undefined ? [] : listeners.filter(({ clusterId }) => clusterId !== undefined);
  const own = identified.find(({ clusterId }) => clusterId === ownId);
  if (own !== undefined)
    return new ToolError(`the cluster still answers: member ${name} runs at ${goQuote(own.url)}`).withHint(
      "if `etcdctl doctor` finds a quorum, no recovery is needed. Otherwise stop that member and add its directory.",
    );
  // Another cluster has taken over the member's addresses.
  if (identified.length > 0) return undefined;
  const urls = listeners.map(({ url }) => url).filter((url) => !assumedDown.includes(url));
  if (urls.length === 0) return undefined;
  return new ToolError(`member ${name} may still be running: ${goQuote(urls[0]!)} accepts connections`).withHint(
    `stop it. If that is a proxy or another program, add ${shellQuote(`--assume-down=${urls.join(",")}`)}`,
  );
}

/**
 * Requests /members from the URL. Resolves to undefined if no connection is accepted. No credentials are sent, so the
 * server's certificate is not verified.
 */
function probe(url: string): Promise<Listener | undefined> {
  const { target, tls } = endpointAddress(url);
  if (target === undefined) return Promise.resolve(undefined);
  const signal = AbortSignal.timeout(PROBE_TIMEOUT_MS);
  const options = { ...target, path: "/members", agent: false, rejectUnauthorized: false, signal };
  const request = withHostLookup((byName) => (tls === "always" ? getHttps : getHttp)({ ...options, ...byName }));
  return new Promise((resolve) => {
    let listener: Listener | undefined;
    request.once("socket", (socket) => {
      socket.once("connect", () => {
        listener = { url, clusterId: undefined };
      });
    });
    request.on("error", () => resolve(listener));
    request.once("response", (response) => {
      resolve({ url, clusterId: response.headersDistinct["x-etcd-cluster-id"]?.[0] });
      response.destroy();
    });
  });
}
