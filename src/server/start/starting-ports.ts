/**
 * What clients find at the ports of a member that does not serve yet. Waiting is right for a quick restart, and where
 * no other member can serve them. Otherwise their connection must fail: unlike an error response, that makes gRPC
 * clients and load balancers send even a write to another member.
 *
 * DIVERGES: in etcd they wait for as long as the start takes.
 */
import { parseUrlsMap } from "../../core/membership/member-urls.ts";
import { closePorts, type ReservedPorts, reservePorts } from "../cluster/listeners.ts";
import type { ServerConfig } from "../config/config.ts";
import type { Outside } from "../member/member-environment.ts";

/** Longer than an ordinary restart, and shorter than the usual request timeouts. */
const CLIENT_WAIT_MS = 2000;

type ClientUrls = Pick<ServerConfig, "listenClientUrls" | "listenClientHttpUrls">;
type Surroundings = Pick<Outside, "clock" | "logger">;

/**
 * Returns the function that reserves the ports before each run of the member. One that searches for its cluster or
 * repairs itself leaves its client ports closed until it serves. The first call still proves that they are free.
 */
export function portReserver(
  config: ServerConfig,
  { hasData, connectionsMax }: { readonly hasData: boolean; readonly connectionsMax: number },
  outside: Surroundings,
): () => Promise<ReservedPorts> {
  const withoutClients = { ...config, listenClientUrls: [], listenClientHttpUrls: [] };
  const searches = (config.join ?? []).length > 0 || config.autoBootstrap === true;
  let isFirst = true;
  return async () => {
    const ports = await reservePorts(isFirst ? config : withoutClients, connectionsMax, outside.logger);
    isFirst = false;
    if (searches && !hasData) {
      const clients = clientPorts(config, ports);
      closePorts(clients);
      return new Map([...ports].filter(([address]) => !clients.has(address)));
    }
    const named = parseUrlsMap(config.initialCluster);
    const namesOthers = (config.join ?? []).length > 0 || (named.ok && named.members.size > 1);
    if (config.initialClusterState === "existing" || (hasData && namesOthers)) limitClientWait(config, ports, outside);
    return ports;
  };
}

/** For a member whose peers may be serving. The ports stay open for TCP probes, which pass during a start in etcd. */
export function limitClientWait(config: ClientUrls, ports: ReservedPorts, { clock }: Surroundings): void {
  for (const port of clientPorts(config, ports).values()) port.limitWait(clock, CLIENT_WAIT_MS);
}

function clientPorts({ listenClientUrls, listenClientHttpUrls }: ClientUrls, ports: ReservedPorts): ReservedPorts {
  const addresses = [...listenClientUrls, ...listenClientHttpUrls].map(({ host }) => host);
  return new Map([...ports].filter(([address]) => addresses.includes(address)));
}
