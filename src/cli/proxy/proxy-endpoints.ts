/** Finds the members that `gateway` and `grpc-proxy` forward to: by --discovery-srv, or else by --endpoints. */

import type { Logger } from "../../base/io/logger.ts";
import { bareEndpoint, splitUrlList } from "../../base/text/url-list.ts";
import { discoveredClients, type SrvClients } from "../../client/connection/srv-clients.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import type { ProxyContext } from "./proxy-context.ts";

/** `records` is empty for the members of --endpoints. Rejects if the flags ask for a discovery that finds no member. */
export async function proxyEndpoints(
  flags: FlagSet,
  trustedCaFile: string,
  { clock, resolveSrv }: ProxyContext,
  logger: Logger,
): Promise<SrvClients> {
  const [domain, serviceName] = [flags.text("discovery-srv"), flags.text("discovery-srv-name")];
  const options = { domain, serviceName, insecure: flags.bool("insecure-discovery"), trustedCaFile };
  const discovered = await discoveredClients(options, { logger, clock }, resolveSrv);
  if (discovered.endpoints.length > 0) return discovered;
  // DIVERGES: etcd forwards to the default endpoint, which may belong to another cluster (ADR 0071).
  if (!flags.changed("endpoints")) {
    if (domain !== "") throw new Error(`the SRV records of ${domain} name no usable endpoint`);
    if (serviceName !== "") throw new Error("--discovery-srv-name needs --discovery-srv");
  }
  return { endpoints: splitUrlList(flags.list("endpoints")).map(bareEndpoint), records: [] };
}
