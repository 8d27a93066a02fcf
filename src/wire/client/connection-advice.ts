/**
 * Explains why a connection failed, and which flags fix it. Used by etcdctl's hints, doctor, the proxies, and the log
 * of a member that dials its peers. Each text starts with what was observed, and marks a guess with "may" or
 * "probably". Advice never changes behaviour, so it is safe to choose it by matching system and TLS error messages.
 */
import { bracketHint } from "../../base/go/url-brackets.ts";
import type { PortBehaviour } from "./port-behaviour.ts";

/** The names of the relevant flags on the dialing and the listening side of a connection, for use in advice. */
export interface Hop {
  readonly port: "client" | "peer";
  /** The flag or setting that the dialed address comes from. */
  readonly address: string;
  readonly ca: string;
  readonly keyPair: string;
  readonly listen: string;
  readonly serverCa: string;
  readonly serverCertificate: string;
  readonly useTls: string;
  readonly usePlain: string;
  /** Possible reasons why the server accepts a connection and then closes it without reading. */
  readonly dropCauses: string;
}

const NO_BACKEND = "a gateway, load balancer or port forward in front of it may reach no member";

/** The flags of etcdctl and of the proxies, which use the same names. */
const CLIENT_HOP: Hop = {
  port: "client",
  address: "--endpoints",
  ca: "--cacert",
  keyPair: "--cert and --key",
  listen: "--listen-client-urls",
  serverCa: "--trusted-ca-file",
  serverCertificate: "--cert-file",
  useTls: "For TLS, use https:// in --endpoints, with --cacert, --cert and --key.",
  usePlain: "Try http:// in --endpoints.",
  dropCauses:
    "The member may still be starting, which needs a quorum: read its log, and start stopped members. " +
    'It may have no memory for more clients: it then logs "clients have used up the free memory". Try again, and ' +
    "raise its memory limit. " +
    'It may have reached its limit on open files: it then logs "too many open connections" with the client that ' +
    `holds the most. Stop that client, or raise the limit (LimitNOFILE). Or ${NO_BACKEND}.`,
};

/**
 * The flags of a member that dials a client port. `address` is the name of the endpoint flag, and `prefix` is the
 * common prefix of the TLS flags' names.
 */
export function memberAsClient({ address, prefix }: { readonly address: string; readonly prefix: string }): Hop {
  const [ca, keyPair] = [`${prefix}cacert`, `${prefix}cert and ${prefix}key`];
  const useTls = `For TLS, use https:// in ${address}, with ${ca}, ${keyPair}.`;
  return { ...CLIENT_HOP, address, ca, keyPair, useTls, usePlain: `Try http:// in ${address}.` };
}

const PEER_SCHEME = "Its peer URL in the member list and its --listen-peer-urls must have the same scheme.";

export const PEER_HOP: Hop = {
  port: "peer",
  address: "its peer URL in the member list",
  ca: "this member's --peer-trusted-ca-file",
  keyPair: "this member's --peer-cert-file and --peer-key-file",
  listen: "--listen-peer-urls",
  serverCa: "--peer-trusted-ca-file",
  serverCertificate: "--peer-cert-file",
  useTls: PEER_SCHEME,
  usePlain: PEER_SCHEME,
  dropCauses: `It may still be starting, or ${NO_BACKEND}.`,
};

export interface ConnectionFailure {
  readonly endpoint: string;
  /** The error message from the system, from TLS or from the server. */
  readonly reason: string;
  readonly usesTls: boolean;
  /** The `host:port` of the HTTP proxy through which the endpoint was dialed, if any. */
  readonly proxy?: string | undefined;
  /** The result of probing the port with a second connection (port-behaviour.ts). */
  readonly behaviour?: PortBehaviour | undefined;
}

type Rule = readonly [pattern: RegExp, advice: (hop: Hop) => string];

const REFUSED = /ECONNREFUSED|connection refused/;
const UNRESOLVED = /ENOTFOUND|EAI_|no such host|\blookup \S+/;
const UNROUTED = /UNREACH|no route to host|network is unreachable/;
const TIMED_OUT = /in time|timed out|timeout|ETIMEDOUT|deadline exceeded/;

const SYSTEM_RULES: readonly Rule[] = [
  [
    /not a host and a port/,
    (hop) => `is not an address. Write ${hop.address} as HOST:PORT or a URL, such as https://10.0.0.1:2379.`,
  ],
  [
    /\bE[MN]FILE\b/,
    () => "was not dialed: this process has reached its own limit on open files. Raise that limit (LimitNOFILE).",
  ],
  [
    /bind EADDRNOTAVAIL/,
    () =>
      "was not dialed: --feature-gates=SetMemberLocalAddr=true dials from the address in --initial-advertise-peer-urls, " +
      "which is not one of this machine. Behind NAT, remove that gate.",
  ],
  [
    /EADDRNOTAVAIL|cannot assign requested/,
    () => "was not dialed: this machine has no local address for it. It may lack IPv6, or have run out of ports.",
  ],
  [UNRESOLVED, (hop) => `has a host name that does not resolve. Check ${hop.address} and DNS.`],
  [
    REFUSED,
    (hop) => `is not listening (connection refused). Start etcd, or set ${hop.address} to one of its ${hop.listen}.`,
  ],
  [
    /connect ENOENT/,
    (hop) => `is not listening (no such socket file). Start etcd, or set ${hop.address} to one of its ${hop.listen}.`,
  ],
  [
    /connect E(ACCES|PERM)|connect: permission denied/,
    () => "is forbidden by this machine. Check the permissions of a socket file, or else the local firewall.",
  ],
  [UNROUTED, (hop) => `has no route from here. Check ${hop.address}, that its machine is up, and the firewall.`],
];

const TLS_RULES: readonly Rule[] = [
  // This error message quotes a TLS alert that was not really received, so its rule must precede the rules for alerts.
  [
    /closed by the peer after the TLS handshake/,
    (hop) =>
      "closed the connection after the TLS handshake, probably because it requires a valid client certificate " +
      `(${hop.keyPair}). Its log has the reason and the fix under "rejected connection".` +
      (hop.port === "peer" ? " Behind NAT, it may need --peer-skip-client-san-verification." : ""),
  ],
  [/remote error: tls: certificate required/, (hop) => `requires a client certificate. Set ${hop.keyPair}.`],
  [
    /remote error: tls: (handshake failure|insufficient security)/,
    (hop) =>
      `refused the TLS handshake. It may require a client certificate (${hop.keyPair}), or its --cipher-suites may ` +
      "have none that this side offers and that fits its key.",
  ],
  [
    /protocol version not supported|unsupported versions|no protocols available/,
    () => "has no TLS version in common with this side. Check --tls-min-version and --tls-max-version.",
  ],
  [
    /remote error: tls: expired certificate/,
    (hop) => `finds the client certificate expired. Renew ${hop.keyPair}, or correct its clock.`,
  ],
  [
    /remote error: tls: .*(certificate|unknown ca)/,
    (hop) =>
      `rejected the client certificate (${hop.keyPair}). It must be signed by its ${hop.serverCa}, allow clientAuth, ` +
      "and be neither expired nor revoked. Its log says which.",
  ],
  [
    /expired|not yet valid/,
    (hop) =>
      `has a certificate that has expired or is not yet valid, or its CA has. Renew its ${hop.serverCertificate} or ` +
      `${hop.ca}, or correct the clock.`,
  ],
  [
    /altnames|is valid for|not valid for|SANs|ALTNAME/,
    (hop) =>
      `has a certificate for another name. Use a name from the certificate in ${hop.address}, or reissue its ` +
      `${hop.serverCertificate}.`,
  ],
  [
    /incompatible key usage/,
    (hop) => `has a certificate that does not allow serverAuth. Reissue its ${hop.serverCertificate} with that usage.`,
  ],
  [
    /unknown authority/,
    (hop) =>
      `has a certificate that is not trusted. Pass the certificate of its CA with ${hop.ca}. Its ` +
      `${hop.serverCertificate} must include any intermediate CA.`,
  ],
  [
    /failed to verify certificate/,
    (hop) => `has a certificate that breaks the rule in the error. Reissue its ${hop.serverCertificate}.`,
  ],
  [
    /client certificate authentication failed/,
    () => "has a certificate that this member's --peer-cert-allowed-cn or --peer-cert-allowed-hostname does not list.",
  ],
  [
    /certificate serial \S+ revoked/,
    (hop) => `has a certificate that this member's --peer-crl-file revokes. Reissue its ${hop.serverCertificate}.`,
  ],
  [/does not look like a TLS|wrong version/, (hop) => `responded without TLS. ${hop.usePlain}`],
];

const PROTOCOL_RULES: readonly Rule[] = [
  [
    /HTTP status( code received from server:)? 503|unhandled http status 503/,
    () =>
      "responded that it is unavailable, as a member does while it stops, or waits to join or start a cluster: read " +
      "its log. If the address is a load balancer's, check its backends.",
  ],
  [
    /HTTP status( code received from server:)? 50[24]|unhandled http status 50[24]/,
    () =>
      "responded with a proxy's HTTP error. That proxy probably reaches no member: check its backends and their TLS.",
  ],
  [
    /HTTP status( code received from server:)? 404/,
    (hop) =>
      `responded to HTTP, but not as etcd's ${hop.port} port. A member's ${otherPorts(hop)} ports respond like this. ` +
      `Set ${hop.address} to one of its ${hop.listen}.`,
  ],
  [
    /unexpected HTTP status code|unexpected content-type|unexpected answer to a probe/,
    (hop) =>
      `responded to HTTP, but not as etcd's ${hop.port} port. It may be another port of the member, or a proxy that ` +
      `does not pass the request on. Set ${hop.address} to one of its ${hop.listen}.`,
  ],
  [
    /no application protocol|frame too large/,
    (hop) =>
      `responded, but not in HTTP/2, which gRPC needs. etcd's ${otherPorts(hop)} ports respond like this. Set ` +
      `${hop.address} to one of the member's ${hop.listen}. A load balancer in front of it must pass TCP or gRPC.`,
  ],
];

function otherPorts({ port }: Hop): string {
  return port === "client" ? "peer, metrics and HTTP-only" : "client and metrics";
}

/** Returns the advice as the rest of a sentence whose subject is the endpoint ("is not listening ..."). */
export function connectionAdvice(failure: ConnectionFailure, hop: Hop = CLIENT_HOP): string {
  const brackets = failure.reason.includes("not a host and a port") ? bracketHint(failure.endpoint) : undefined;
  if (brackets !== undefined) return `is not an address. In ${hop.address}, ${brackets}`;
  const advice =
    proxyAdvice(failure) ??
    observedAdvice(failure, hop) ??
    statedAdvice(failure.reason, hop) ??
    silenceAdvice(failure, hop);
  return hop.port === "client" ? advice + peerPortNote(failure.endpoint) : advice;
}

/** Returns the endpoint, without credentials, followed by the advice. For the log entry of a failed dial. */
export function dialStep(failure: ConnectionFailure, hop: Hop = CLIENT_HOP): string {
  return `${failure.endpoint.replace(/\/\/[^/]*@/, "//")} ${connectionAdvice(failure, hop)}`;
}

/** True if the error message names no cause, so that probing the port with `observePort()` may find one. */
export function needsObservation({ reason, proxy }: ConnectionFailure): boolean {
  // A plaintext client misreads a TLS server's alert as an oversized HTTP/2 frame, so that error needs a probe too.
  return proxy === undefined && (reason.includes("frame too large") || statedAdvice(reason, CLIENT_HOP) === undefined);
}

export function peerPortNote(endpoint: string): string {
  return /:2380\/?$/.test(endpoint) ? " 2380 is usually the peer port; clients use 2379." : "";
}

function statedAdvice(reason: string, hop: Hop): string | undefined {
  // Node's "before secure TLS" error means that no handshake completed. Ignore any guess about certificates in the rest
  // of the text.
  if (reason.includes("before secure TLS")) return undefined;
  return [...SYSTEM_RULES, ...TLS_RULES, ...PROTOCOL_RULES].find(([pattern]) => pattern.test(reason))?.[1](hop);
}

/** Advice for a dial through an HTTP proxy. Lookup and connect errors then concern the proxy, not the endpoint. */
function proxyAdvice({ reason, proxy }: ConnectionFailure): string | undefined {
  if (proxy === undefined) return undefined;
  const advice = (observed: string): string =>
    `is dialed through the proxy ${proxy} (HTTPS_PROXY), ${observed} To connect directly, add the host to NO_PROXY.`;
  if (/the proxy refused.* 407\b/.test(reason))
    return advice("which wants a valid user and password in that variable.");
  if (/the proxy refused.* 50[234]\b/.test(reason)) return advice("which could not reach it.");
  if (/the proxy (refused|closed|does not)/.test(reason)) return advice("which opened no tunnel to it.");
  if ([REFUSED, UNRESOLVED, UNROUTED].some((pattern) => pattern.test(reason)))
    return advice("which cannot be reached.");
  return TIMED_OUT.test(reason) ? advice("and one of the two did not respond in time.") : undefined;
}

function observedAdvice({ behaviour }: ConnectionFailure, hop: Hop): string | undefined {
  if (behaviour === "drops")
    return `closed the connection before anything was sent, so TLS is not the cause. ${hop.dropCauses}`;
  if (behaviour === "tls") return `expects TLS. ${hop.useTls}`;
  return behaviour === "plain" ? `does not use TLS. ${hop.usePlain}` : undefined;
}

/** Advice for a server that closed the connection, or stayed silent, without giving a reason. */
function silenceAdvice({ reason, usesTls, behaviour }: ConnectionFailure, hop: Hop): string {
  if (behaviour === "unconnected" || /dial timeout|ETIMEDOUT|connect: connection timed out/.test(reason))
    return `did not accept a TCP connection in time. Its machine may be down, or a firewall may drop the packets. Check ${hop.address}.`;
  const mtu = usesTls ? " If it runs normally, a wrong MTU may drop the large packets of the TLS handshake." : "";
  if (TIMED_OUT.test(reason))
    return behaviour === "accepts"
      ? "accepted the TCP connection, but did not respond in time. It may be overloaded, frozen or still starting, " +
          `which needs a quorum: read its log.${mtu}`
      : `did not respond in time. A firewall may drop the packets, or it may be overloaded, frozen or still starting: read its log.${mtu}`;
  if (!/EOF|reset|ECONNRESET|EPIPE|broken pipe|closed|hang up|disconnected|without a response/.test(reason))
    return "failed for a reason that only the error gives. Its log may say more.";
  const closed = "closed the connection without a response.";
  if (behaviour === "accepts")
    return (
      `${closed} It may not be a ${hop.port} port, ${hop.port === "client" ? "or have no memory for more clients, " : ""}` +
      `or ${NO_BACKEND}. Its log may say why.`
    );
  const scheme = usesTls ? `It may not use TLS. ${hop.usePlain}` : `It may expect TLS. ${hop.useTls}`;
  return `${closed} ${scheme} If the scheme is right: ${hop.dropCauses}`;
}

/** Whether the error message means that nothing responded at the endpoint. */
export function isNoResponse(reason: string): boolean {
  return [REFUSED, UNRESOLVED, UNROUTED, TIMED_OUT, /connect ENOENT/].some((pattern) => pattern.test(reason));
}
