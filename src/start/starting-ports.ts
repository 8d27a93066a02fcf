/**
 * Decides what happens to client connections while a member is not serving yet. They should wait during a quick
 * restart, and if no other member can serve them. Otherwise the connection must fail. Unlike an error response, a
 * failed connection makes gRPC clients and load balancers retry even a write on another member.
 *
 * DIVERGES: in etcd, client connections wait for as long as the start takes.
 */

import type { ServerConfig } from "../etcd/member/config/config.ts";
import type { Platform } from "../etcd/member/member-environment.ts";
import { parseUrlsMap } from "../etcd/state/membership/member-urls.ts";
import { closePorts, type ReservedPorts, reservePorts } from "./listeners/listeners.ts";

/**
 * How long a client connection may wait. Longer than an ordinary restart, and shorter than the usual request timeouts.
 */
const CLIENT_WAIT_MS = 2000;

type ClientUrls = Pick<ServerConfig, "listenClientUrls" | "listenClientHttpUrls">;
type PortsPlatform = Pick<Platform, "clock" | "logger">;

/**
 * Returns the function that reserves (binds) the ports before each run of the member. A member that searches for its
 * cluster or repairs itself keeps its client ports closed until it serves. The first call still binds the client ports,
 * to check that they are free.
 */
export function portReserver(
  config: ServerConfig,
  { hasData, connectionsMax }: { readonly hasData: boolean; readonly connectionsMax: number },
  platform: PortsPlatform,
): () => Promise<ReservedPorts> {
  const withoutClients = { ...config, listenClientUrls: [], listenClientHttpUrls: [] };
  const searches = config.join.length > 0 || config.autoBootstrap;
  let isFirst = true;
  return async () => {
    const ports = await reservePorts(isFirst ? config : withoutClients, connectionsMax, platform.logger);
    isFirst = false;
    if (searches && !hasData) {
      const clients = clientPorts(config, ports);
      closePorts(clients);
      return new Map([...ports].filter(([address]) => !clients.has(address)));
    }
    const named = parseUrlsMap(config.initialCluster);
    const namesOthers = config.join.length > 0 || (named.ok && named.members.size > 1);
    if (config.initialClusterState === "existing" || (hasData && namesOthers)) limitClientWait(config, ports, platform);
    return ports;
  };
}

/**
 * Closes client connections that have waited for CLIENT_WAIT_MS, for a member whose peers may be serving. The ports
 * stay open for TCP probes, which also succeed while etcd starts.
 */
export function limitClientWait(config: ClientUrls, ports: ReservedPorts, { clock }: PortsPlatform): void {
  for (const port of clientPorts(config, ports).values()) port.limitWait(clock, CLIENT_WAIT_MS);
}

function clientPorts({ listenClientUrls, listenClientHttpUrls }: ClientUrls, ports: ReservedPorts): ReservedPorts {
  const addresses = [...listenClientUrls, ...listenClientHttpUrls].map(({ host }) => host);
  return new Map([...ports].filter(([address]) => addresses.includes(address)));
}
