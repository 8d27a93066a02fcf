/**
 * Finds the machine's address on its default route. The member advertises it if a listener binds to 0.0.0.0 and the
 * advertise URL has its default value.
 * Source of behaviour: etcd pkg/netutil.GetDefaultHost, which uses netlink. Here the routing tables are read from
 * /proc.
 */
import { networkInterfaces } from "node:os";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { systemText } from "../../base/io/node/system-text.ts";

export type DefaultHost =
  { readonly ok: true; readonly host: string } | { readonly ok: false; readonly reason: string };

export interface HostSources {
  /** The contents of /proc/net/route and /proc/net/ipv6_route; undefined if the file does not exist. */
  readonly routes4: string | undefined;
  readonly routes6: string | undefined;
  /** The addresses of each interface, as returned by os.networkInterfaces(). */
  readonly interfaces: Readonly<
    Record<string, readonly { readonly family: string; readonly address: string }[] | undefined>
  >;
}

export function defaultHost(sources: HostSources): DefaultHost {
  if (sources.routes4 === undefined && sources.routes6 === undefined)
    return { ok: false, reason: "default host not supported on this platform" };
  const routes = [
    { family: "IPv4", device: device4(sources.routes4 ?? "") },
    { family: "IPv6", device: device6(sources.routes6 ?? "") },
  ];
  if (routes.every((route) => route.device === undefined)) return { ok: false, reason: "could not find default route" };
  for (const { family, device } of routes) {
    const address = device && sources.interfaces[device]?.find((candidate) => candidate.family === family);
    if (address) return { ok: true, host: address.address };
  }
  return { ok: false, reason: "could not find default host" };
}

/**
 * Returns the interface of the IPv4 default route, whose destination and mask are zero. Columns: `Iface Destination
 * Gateway Flags RefCnt Use Metric Mask ...`.
 */
function device4(text: string): string | undefined {
  for (const line of text.split("\n").slice(1)) {
    const fields = line.trim().split(/\s+/);
    if (fields[1] === "00000000" && fields[7] === "00000000") return fields[0];
  }
  return undefined;
}

/**
 * Returns the interface of the IPv6 default route. Routes on `lo` are unreachable routes and are skipped. Columns:
 * `destination prefix source prefix gateway metric refcnt use flags device`.
 */
function device6(text: string): string | undefined {
  for (const line of text.split("\n")) {
    const fields = line.trim().split(/\s+/);
    if (/^0{32}$/.test(fields[0] ?? "") && fields[1] === "00" && fields[9] !== "lo") return fields[9];
  }
  return undefined;
}

/** Reads this machine's interfaces and routing tables, and returns its default host. */
export function readDefaultHost(readInterfaces: typeof networkInterfaces = networkInterfaces): DefaultHost {
  let interfaces: HostSources["interfaces"];
  try {
    interfaces = readInterfaces();
  } catch (error) {
    // Listing the interfaces needs a netlink socket, which systemd's RestrictAddressFamilies may forbid.
    return { ok: false, reason: reasonOf(error) };
  }
  return defaultHost({
    routes4: systemText("/proc/net/route"),
    routes6: systemText("/proc/net/ipv6_route"),
    interfaces,
  });
}
