/**
 * Builds the initial cluster from DNS SRV records: `_etcd-server-ssl._tcp.<domain>` for members with TLS, and
 * `_etcd-server._tcp.<domain>` for members without (etcd client/pkg/srv/srv.go, server/embed/config.go
 * GetDNSClusterNames). The record that resolves to the address of an advertised peer URL is this member. The other
 * records get numbers as member names.
 */
import { joinHostPort, splitHostPort } from "../../base/go/go-address.ts";
import { type GoUrl, urlTexts } from "../../base/go/go-url.ts";
import type { Logger } from "../../base/io/logger.ts";
import { NameError, type NameResolver } from "./name-resolver.ts";

export interface SrvOptions {
  /** This member's name. */
  readonly name: string;
  readonly domain: string;
  /** The suffix of the SRV service names (--discovery-srv-name). Empty for no suffix. */
  readonly serviceName: string;
  readonly advertisePeerUrls: readonly GoUrl[];
}

export interface SrvCluster {
  /** One `name=url` string for each SRV record. */
  readonly members: readonly string[];
  /** The text of the lookup errors, if any. `members` may be non-empty despite an error. */
  readonly problem: string | undefined;
}

/** Looks up the SRV records of both the TLS and the plain-text service. */
export async function srvCluster(options: SrvOptions, resolver: NameResolver, logger: Logger): Promise<SrvCluster> {
  const members: string[] = [];
  const problems: string[] = [];
  for (const [scheme, base] of [
    ["https", "etcd-server-ssl"],
    ["http", "etcd-server"],
  ] as const) {
    const service = options.serviceName === "" ? base : `${base}-${options.serviceName}`;
    const found = await membersOf(service, scheme, options, resolver);
    members.push(...found.members);
    if (found.problem !== undefined) problems.push(found.problem);
    logger.info(`get cluster for ${base} SRV`, {
      "service-scheme": scheme,
      "service-name": service,
      "server-name": options.name,
      "discovery-srv": options.domain,
      "advertise-peer-urls": urlTexts(options.advertisePeerUrls),
      "found-cluster": found.members,
      ...(found.problem === undefined ? {} : { error: found.problem }),
    });
  }
  return { members, problem: problems.length === 0 ? undefined : problems.join("\n") };
}

async function membersOf(
  service: string,
  scheme: "http" | "https",
  options: SrvOptions,
  resolver: NameResolver,
): Promise<SrvCluster> {
  const own = new Map<string, GoUrl>();
  const members: string[] = [];
  let problem: string | undefined;
  try {
    for (const url of options.advertisePeerUrls) own.set(await resolvedAddress(url.host, resolver), url);
  } catch (error) {
    if (!(error instanceof NameError)) throw error;
    return { members, problem: error.message };
  }
  let others = 0;
  try {
    for (const { host, port } of await resolver.srv(`_${service}._tcp.${options.domain}`)) {
      const urlHost = joinHostPort(host, port);
      let advertised: GoUrl | undefined;
      try {
        advertised = own.get(joinHostPort(await resolver.address(host), port));
      } catch (error) {
        if (!(error instanceof NameError)) throw error;
        problem = error.message;
        continue;
      }
      const name = advertised === undefined ? String(others++) : options.name;
      if (advertised === undefined || advertised.scheme === scheme) members.push(`${name}=${scheme}://${urlHost}`);
      else {
        problem = `bootstrap at ${scheme}://${urlHost} from DNS for ${service} has scheme mismatch with expected peer ${advertised.text}`;
      }
    }
  } catch (error) {
    if (!(error instanceof NameError)) throw error;
    problem = error.message;
  }
  if (members.length > 0 || problem === undefined) return { members, problem: undefined };
  return { members, problem: `error querying DNS SRV records for _${service} ${problem}` };
}

async function resolvedAddress(host: string, resolver: NameResolver): Promise<string> {
  const parts = splitHostPort(host);
  if (!parts.ok) throw new NameError(parts.reason);
  return joinHostPort(await resolver.address(parts.host), Number(parts.port));
}
