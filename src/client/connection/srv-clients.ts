/**
 * Discovers members through DNS SRV records: `_etcd-client-ssl._tcp.<domain>` for TLS, then
 * `_etcd-client._tcp.<domain>` (etcd client/pkg/srv, server/etcdmain/util.go). Unless insecure discovery is allowed,
 * only members whose certificate is valid for the domain are kept.
 */

import { getServers } from "node:dns/promises";
import { connect } from "node:tls";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { joinHostPort, splitHostPort, tlsServerName } from "../../base/go/go-address.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { lookupFaultText, srvRecords, withHostLookup } from "../../wire/socket/host-lookup.ts";
import { type DialTls, useSecondOpinion } from "../../wire/socket/second-opinion.ts";
import { clientTls } from "../../wire/tls/client-tls.ts";

/** One endpoint from an SRV record. Explicitly configured endpoints have priority 0 and weight 0. */
export interface SrvRecord {
  readonly target: string;
  readonly port: number;
  readonly priority: number;
  readonly weight: number;
}

/** `endpoints[i]` is the URL of `records[i]`. */
export interface SrvClients {
  readonly endpoints: readonly string[];
  readonly records: readonly SrvRecord[];
}

/** Looks up SRV records. Rejects with the system's error. */
export type ResolveSrv = (
  name: string,
) => Promise<
  readonly { readonly name: string; readonly port: number; readonly priority: number; readonly weight: number }[]
>;

export interface DiscoveryOptions {
  readonly domain: string;
  /** The suffix of the SRV service names. Empty means none. */
  readonly serviceName: string;
  readonly insecure: boolean;
  /** If empty, the platform's CAs are trusted. */
  readonly trustedCaFile: string;
}

const VALIDATION_TIMEOUT_MS = 5000;

/**
 * Looks up both the TLS and the plain service. If both lookups fail, rejects with an Error that contains both messages.
 */
export async function srvClients(
  domain: string,
  serviceName: string,
  resolve: ResolveSrv = srvRecords,
): Promise<SrvClients> {
  const suffix = serviceName === "" ? "" : `-${serviceName}`;
  const problems: string[] = [];
  const endpoints: string[] = [];
  const records: SrvRecord[] = [];
  for (const [service, scheme] of [
    ["etcd-client-ssl", "https"],
    ["etcd-client", "http"],
  ] as const) {
    const name = `_${service}${suffix}._tcp.${domain}`;
    try {
      const found = [...(await resolve(name))].sort((a, b) => a.priority - b.priority || b.weight - a.weight);
      for (const { name: host, port, priority, weight } of found) {
        // Go keeps the trailing dot of a fully qualified domain name.
        const target = host.endsWith(".") ? host : `${host}.`;
        endpoints.push(`${scheme}://${target}:${port}`);
        records.push({ target, port, priority, weight });
      }
    } catch (error) {
      problems.push(`lookup ${name}${resolverText()}: ${reasonText(error)}`);
    }
  }
  if (problems.length === 2) throw new Error(`dns lookup errors: ${problems.join(" and ")}`);
  return { endpoints, records };
}

/** Names the first DNS server, as Go's resolver does in its errors. */
function resolverText(): string {
  const [server] = getServers();
  if (server === undefined) return "";
  const hasPort = /^\d+\.\d+\.\d+\.\d+:|^\[/.test(server);
  return ` on ${hasPort ? server : joinHostPort(server, 53)}`;
}

function reasonText(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return code === undefined ? message : lookupFaultText(code);
}

/**
 * Returns the usable members of a domain, and logs the same lines as etcd. An empty domain yields no members. Rejects
 * like {@link srvClients}.
 */
export async function discoveredClients(
  options: DiscoveryOptions,
  { logger, clock }: { readonly logger: Logger; readonly clock: Clock },
  resolve?: ResolveSrv,
): Promise<SrvClients> {
  const { domain } = options;
  if (domain === "") return { endpoints: [], records: [] };
  const found = await srvClients(domain, options.serviceName, resolve);
  const fields = (endpoints: readonly string[]): { "srv-server": string; endpoints: string[] } => ({
    "srv-server": domain,
    endpoints: [...endpoints],
  });
  const log = logger.with({ caller: "etcdmain/util.go" });
  log.info("discovered cluster from SRV", fields(found.endpoints));
  if (options.insecure) return found;
  log.info("validating discovered SRV endpoints", fields(found.endpoints));
  const problems: string[] = [];
  const valid = new Set<number>();
  for (const [at, endpoint] of found.endpoints.entries()) {
    const problem = await validationFailure(endpoint, options, clock);
    if (problem === undefined) valid.add(at);
    else problems.push(problem);
  }
  const endpoints = found.endpoints.filter((_, at) => valid.has(at));
  if (problems.length === 0) log.info("using validated discovered SRV endpoints", fields(endpoints));
  else log.warn("failed to validate discovered endpoints", { ...fields(endpoints), error: problems.join(",") });
  return { endpoints, records: found.records.filter((_, at) => valid.has(at)) };
}

/**
 * Returns why an endpoint fails TLS validation for the domain, or undefined if it passes.
 * DIVERGES: etcd only opens a TCP connection and does not check the certificate (ADR 0040).
 */
function validationFailure(
  endpoint: string,
  { domain, trustedCaFile }: DiscoveryOptions,
  clock: Clock,
): Promise<string | undefined> {
  const quoted = JSON.stringify(endpoint);
  if (!endpoint.startsWith("https://")) return Promise.resolve(`${quoted} is insecure`);
  const parts = splitHostPort(endpoint.slice("https://".length));
  if (!parts.ok) return Promise.resolve(`${quoted} failed to dial (${parts.reason})`);
  let tls: DialTls;
  try {
    const serverName = tlsServerName(domain);
    tls = clientTls({ cert: "", key: "", cacert: trustedCaFile, serverName, insecureSkipVerify: false }, clock);
  } catch (error) {
    return Promise.resolve(`${quoted} failed to dial (${reasonOf(error)})`);
  }
  return new Promise((done) => {
    const options = { host: parts.host, port: Number(parts.port), timeout: VALIDATION_TIMEOUT_MS, ...tls };
    const socket = withHostLookup((byName) => connect({ ...options, ...byName }));
    useSecondOpinion(socket, tls.secondOpinion);
    const finish = (problem: string | undefined): void => {
      socket.destroy();
      done(problem === undefined ? undefined : `${quoted} failed to dial (${problem})`);
    };
    socket.once("secureConnect", () => finish(undefined));
    socket.once("timeout", () => finish("i/o timeout"));
    socket.on("error", (error) => finish(error.message));
  });
}
