/** The default host of this machine, from the tables of its network. */
import { readFileSync } from "node:fs";
import { networkInterfaces } from "node:os";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { codeOf } from "../../io/node/file-error.ts";
import { type DefaultHost, defaultHost, type HostSources } from "./default-host.ts";

export function readDefaultHost(readInterfaces: typeof networkInterfaces = networkInterfaces): DefaultHost {
  let interfaces: HostSources["interfaces"];
  try {
    interfaces = readInterfaces();
  } catch (error) {
    // It takes a netlink socket, which systemd's RestrictAddressFamilies may forbid.
    return { ok: false, reason: reasonOf(error) };
  }
  return defaultHost({ routes4: textOf("/proc/net/route"), routes6: textOf("/proc/net/ipv6_route"), interfaces });
}

function textOf(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if (codeOf(error) === "") throw error;
    return undefined;
  }
}
