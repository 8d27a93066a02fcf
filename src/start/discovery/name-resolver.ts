/** The DNS lookups that SRV discovery needs, and their implementation by the system resolver. Tests pass their own. */
import { isIPv6 } from "node:net";
import { shortestSpelling } from "../../wire/socket/bind-host.ts";
import { hostAddresses, lookupFaultText, srvRecords } from "../../wire/socket/host-lookup.ts";

export interface SrvTarget {
  /** The host name, without the trailing dot. */
  readonly host: string;
  readonly port: number;
}

export interface NameResolver {
  /** Returns the targets of an SRV name, sorted by priority. Rejects with {@link NameError}. */
  srv(name: string): Promise<readonly SrvTarget[]>;
  /**
   * Returns one IP address of a host in its shortest form, preferring IPv4 to IPv6. `host` may itself be an IP address.
   * Rejects with {@link NameError}.
   */
  address(host: string): Promise<string>;
}

/** A failed DNS lookup. The message has Go's format: `lookup <name>: <reason>`. */
export class NameError extends Error {
  override readonly name = "NameError";
}

export const MACHINE_RESOLVER: NameResolver = {
  srv: async (name) => {
    const found = await withNameError(name, srvRecords(name));
    return found
      .sort((a, b) => a.priority - b.priority)
      .map((record) => ({ host: record.name.replace(/\.$/, ""), port: record.port }));
  },
  address: async (host) => {
    const found = await withNameError(host, hostAddresses(host));
    const address = found.find((each) => !isIPv6(each)) ?? found[0];
    if (address === undefined) throw new NameError(`lookup ${host}: no such host`);
    return shortestSpelling(address);
  },
};

async function withNameError<T>(name: string, lookup: Promise<T>): Promise<T> {
  try {
    return await lookup;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new NameError(`lookup ${name}: ${lookupFaultText(code)}`, { cause: error });
  }
}
