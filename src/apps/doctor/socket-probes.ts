/**
 * The probes that do not use gRPC: connecting to a port to read its certificates, and fetching HTTP pages such as
 * /metrics. The probes never reject; they return failures as values.
 */
import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { get as getHttp, type IncomingMessage } from "node:http";
import { get as getHttps } from "node:https";
import { connect, type Socket } from "node:net";
import { connect as connectTls, type PeerCertificate, type TLSSocket } from "node:tls";
import { utf8Text } from "../../base/bytes.ts";
import { tlsServerName } from "../../base/go/go-address.ts";
import { ACTIVITY_ALPN, ACTIVITY_PATH } from "../../base/member-activity.ts";
import { type Endpoint, parseEndpoint } from "../../client/connection/endpoint.ts";
import type { EtcdClientOptions } from "../../client/etcd-client.ts";
import { serverNameOf } from "../../wire/client/dialling.ts";
import { wholeBody } from "../../wire/http/http-exchange.ts";
import { withHostLookup } from "../../wire/socket/host-lookup.ts";
import { type DialTls, useSecondOpinionForRequest } from "../../wire/socket/second-opinion.ts";
import { tlsErrorText } from "../../wire/socket/tls-error-text.ts";
import { type Metrics, parseMetrics } from "./metrics.ts";
import { type Certificate, type Failure, failure, type PortSurvey, type Probe } from "./survey.ts";

export interface ProbeOptions extends Pick<EtcdClientOptions, "tls" | "machine"> {
  /** The timeout for the whole probe, not just for connecting. */
  readonly dialTimeoutMs: number;
}

export interface Page {
  readonly status: number;
  readonly text: string;
}

const PAGE_BYTES_MAX = 16 << 20;
const CHAIN_LENGTH_MAX = 8;

export async function scrapeMetrics(url: string, options: ProbeOptions): Promise<Probe<Metrics>> {
  const page = await fetchPage(url, "/metrics", options);
  if (!page.ok) return page;
  const { status, text } = page.value;
  if (status !== 200) return failure("other", `/metrics returned status ${status}`);
  return { ok: true, value: parseMetrics(text) };
}

export async function fetchPage(url: string, path: string, options: ProbeOptions): Promise<Probe<Page>> {
  const signal = AbortSignal.timeout(Math.ceil(options.dialTimeoutMs));
  try {
    const endpoint = parseEndpoint(url, options.tls !== undefined);
    const tls = tlsFor(endpoint, options);
    const request = withHostLookup((byName) => {
      const protocols = path === ACTIVITY_PATH && { ALPNProtocols: ["http/1.1", ACTIVITY_ALPN] };
      const target = { ...tls, ...protocols, ...endpoint.address, ...byName, path, agent: false, signal };
      return tls === undefined ? getHttp(target) : useSecondOpinionForRequest(getHttps(target), tls.secondOpinion);
    });
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.once("response", resolve).on("error", reject);
    });
    const body = await wholeBody(response, PAGE_BYTES_MAX);
    return { ok: true, value: { status: response.statusCode!, text: utf8Text(body) } };
  } catch (error) {
    return socketFailure(error, signal);
  }
}

/**
 * Connects to a port, reads its certificates, and disconnects. No request is sent, so verification is off and invalid
 * certificates can be read too.
 */
export async function probePort(url: string, options: ProbeOptions): Promise<PortSurvey> {
  const signal = AbortSignal.timeout(Math.ceil(options.dialTimeoutMs));
  const port = { url, isTls: false, isOpen: false };
  let socket: Socket | undefined;
  try {
    const endpoint = parseEndpoint(url, options.tls !== undefined);
    const { address } = endpoint;
    port.isTls = endpoint.tls;
    const target = "host" in address ? address : { path: address.socketPath };
    socket = withHostLookup((byName) => connect({ ...target, ...byName }));
    await once(socket, "connect", { signal });
    port.isOpen = true;
    if (!endpoint.tls) return { ...port, certificates: { ok: true, value: [] } };
    const secure = connectTls({ ...tlsFor(endpoint, options), socket, rejectUnauthorized: false });
    socket = secure;
    await once(secure, "secureConnect", { signal });
    const chain = serverChainOf(secure);
    const certificates = { ok: true, value: certificatesOf(chain, secure) } as const;
    return { ...port, certificates, chain: chain.map(({ raw }) => raw.toString("base64")) };
  } catch (error) {
    return { ...port, certificates: socketFailure(error, signal) };
  } finally {
    // The server may still reject doctor's client certificate. Ignore that error.
    socket?.on("error", () => undefined).destroy();
  }
}

/**
 * Returns the configured client certificate, plus the CA certificate if there is exactly one. A CA bundle is ignored
 * because it may contain expired CAs that nothing uses.
 */
export function ownCertificates({ tls }: ProbeOptions): Certificate[] {
  const authorities = String(tls?.ca ?? "");
  const hasOneAuthority = authorities.match(/BEGIN CERTIFICATE/g)?.length === 1;
  return [...parsed("client", String(tls?.cert ?? "")), ...(hasOneAuthority ? parsed("CA", authorities) : [])];
}

function parsed(role: Certificate["role"], pem: string): Certificate[] {
  try {
    return pem === "" ? [] : [summarize(role, new X509Certificate(pem).toLegacyObject())];
  } catch {
    // Ignore an unparsable certificate here. The TLS handshake reports it.
    return [];
  }
}

function tlsFor(endpoint: Endpoint, options: ProbeOptions): DialTls | undefined {
  if (!endpoint.tls) return undefined;
  const tls = options.tls ?? options.machine?.schemeTls?.();
  return { ...tls, servername: tlsServerName(tls?.servername ?? serverNameOf(endpoint.address)) };
}

function serverChainOf(socket: TLSSocket): PeerCertificate[] {
  let current = socket.getPeerCertificate(true);
  const chain = [current];
  while (current.issuerCertificate && current.issuerCertificate !== current && chain.length < CHAIN_LENGTH_MAX) {
    current = current.issuerCertificate;
    chain.push(current);
  }
  return chain;
}

function certificatesOf(served: readonly PeerCertificate[], socket: TLSSocket): Certificate[] {
  const chain = served.map((each, at) => summarize(at === 0 ? "server" : "CA", each));
  const own = socket.getCertificate();
  return own !== null && "valid_to" in own ? [...chain, summarize("client", own)] : chain;
}

function summarize(role: Certificate["role"], certificate: PeerCertificate): Certificate {
  return {
    role,
    commonName: String(certificate.subject?.CN ?? ""),
    serial: certificate.serialNumber,
    notBeforeMs: Date.parse(certificate.valid_from),
    notAfterMs: Date.parse(certificate.valid_to),
    rsaBits: certificate.modulus === undefined ? undefined : certificate.bits,
  };
}

function socketFailure(error: unknown, signal: AbortSignal): Failure {
  return signal.aborted ? failure("timeout", "timed out") : failure("refused", tlsErrorText(error as Error));
}
