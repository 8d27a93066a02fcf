/** The default host of this machine, from the tables of its network. */
import { networkInterfaces } from "node:os";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { systemText } from "../../io/node/system-text.ts";
import { type DefaultHost, defaultHost, type HostSources } from "./default-host.ts";

export function readDefaultHost(readInterfaces: typeof networkInterfaces = networkInterfaces): DefaultHost {
  let interfaces: HostSources["interfaces"];
  try {
    interfaces = readInterfaces();
  } catch (error) {
    // It takes a netlink socket, which systemd's RestrictAddressFamilies may forbid.
    return { ok: false, reason: reasonOf(error) };
  }
  return defaultHost({
    routes4: systemText("/proc/net/route"),
    routes6: systemText("/proc/net/ipv6_route"),
    interfaces,
  });
}
