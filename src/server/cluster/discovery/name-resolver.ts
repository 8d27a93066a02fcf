/** What DNS discovery asks of the resolver of the machine; tests give their own. */
import { isIPv6 } from "node:net";
import { shortestSpelling } from "../../../net/transport/socket/bind-host.ts";
import { hostAddresses, lookupFaultText, srvRecords } from "../../../net/transport/socket/host-lookup.ts";

export interface SrvTarget {
  /** Without the dot at its end. */
  readonly host: string;
  readonly port: number;
}

export interface NameResolver {
  /** Targets of an SRV name, in the order of their priorities. Rejects with {@link NameError}. */
  srv(name: string): Promise<readonly SrvTarget[]>;
  /**
   * An address of a host, IPv4 before IPv6, in its shortest spelling: also of a host that is an address. Rejects with
   * {@link NameError}.
   */
  address(host: string): Promise<string>;
}

/** The message is as Go words it: `lookup <name>: <why>`. */
export class NameError extends Error {
  override readonly name = "NameError";
}

export const MACHINE_RESOLVER: NameResolver = {
  srv: async (name) => {
    const found = await asked(name, srvRecords(name));
    return found
      .sort((a, b) => a.priority - b.priority)
      .map((record) => ({ host: record.name.replace(/\.$/, ""), port: record.port }));
  },
  address: async (host) => {
    const found = await asked(host, hostAddresses(host));
    const address = found.find((each) => !isIPv6(each)) ?? found[0];
    if (address === undefined) throw new NameError(`lookup ${host}: no such host`);
    return shortestSpelling(address);
  },
};

async function asked<T>(name: string, answer: Promise<T>): Promise<T> {
  try {
    return await answer;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === undefined) throw error;
    throw new NameError(`lookup ${name}: ${lookupFaultText(code)}`, { cause: error });
  }
}
