/**
 * Determines the initial cluster for a member without data. The sources are the configuration, DNS SRV records, or a
 * discovery service with which this member first registers (etcd server/embed/config.go PeerURLsMapAndToken,
 * etcdserver/bootstrap.go).
 */

import { goQuote } from "../../base/go/go-quote.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import { DISCOVERY_PROBLEM } from "../../etcd/member/config/member-place.ts";
import { staticMembers } from "../../etcd/state/membership/bootstrap-members.ts";
import { parseUrlsMap, urlsMapText } from "../../etcd/state/membership/member-urls.ts";
import type { WithSecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { joinByDiscovery } from "./join-cluster.ts";
import type { NameResolver } from "./name-resolver.ts";
import { srvCluster } from "./srv-cluster.ts";

/**
 * Returns the configuration with `initialCluster` filled in. With a discovery service, it lists only this member;
 * {@link discoverMembers} finds the rest. Rejects with BootstrapError.
 */
export async function planInitialCluster(
  config: ServerConfig,
  resolver: NameResolver,
  logger: Logger,
): Promise<ServerConfig> {
  if (config.discovery.endpoints.length > 0) {
    const own = new Map([[config.name, urlTexts(config.advertisePeerUrls)]]);
    return { ...config, initialCluster: urlsMapText(own), initialClusterToken: config.discovery.token };
  }
  if (config.discoverySrv === "") return config;
  const { members, problem } = await srvCluster(
    {
      name: config.name,
      domain: config.discoverySrv,
      serviceName: config.discoverySrvName,
      advertisePeerUrls: config.advertisePeerUrls,
    },
    resolver,
    logger,
  );
  if (problem !== undefined) logger.warn("failed to resolve during SRV discovery", { error: problem });
  if (members.length === 0) {
    if (problem !== undefined)
      throw new BootstrapError(`error setting up initial cluster: ${problem}`, { problem: DISCOVERY_PROBLEM });
    return { ...config, initialCluster: "" };
  }
  for (const node of members) logger.info("got bootstrap from DNS for etcd-server", { node });
  if (!members.some((node) => node.startsWith(`${config.name}=`))) {
    const reason = `cannot find local etcd member ${goQuote(config.name)} in SRV records`;
    throw new BootstrapError(`error setting up initial cluster: ${reason}`, { problem: DISCOVERY_PROBLEM });
  }
  return { ...config, initialCluster: members.join(",") };
}

/**
 * Returns the initial cluster. If a discovery service is configured, registers this member there and waits for the
 * other members. Rejects with BootstrapError.
 */
export async function discoverMembers(
  config: MemberConfig,
  platform: { readonly clock: Clock; readonly logger: Logger } & WithSecondOpinionPolicy,
): Promise<MemberConfig["initialCluster"]> {
  if (config.discovery.endpoints.length === 0 || config.initialClusterState !== "new") return config.initialCluster;
  platform.logger.info("Bootstrapping cluster using v3 discovery.");
  const own = staticMembers(config.initialCluster, config.initialClusterToken);
  if (!own.ok) throw new BootstrapError(own.reason);
  const member = { id: own.members[0]!.id, urls: urlsMapText(config.initialCluster) };
  const joined = parseUrlsMap(await joinByDiscovery(config.discovery, member, platform));
  if (!joined.ok) throw new BootstrapError(joined.reason);
  const urls = [...joined.members.values()].flat();
  if (new Set(urls).size !== urls.length)
    throw new BootstrapError(`discovery cluster ${urlsMapText(joined.members)} has duplicate url`, {
      problem: DISCOVERY_PROBLEM,
    });
  return joined.members;
}
