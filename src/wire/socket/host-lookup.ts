/**
 * Looks up host addresses, reverse names and SRV records, such that one lookup without a response does not delay others
 * (ADR 0046).
 *
 * Node runs getaddrinfo(3) in its thread pool, two at a time, and nothing can cancel it, not even process exit. So this
 * module reads the hosts file and queries DNS from the event loop, as Go does for etcd. It falls back to getaddrinfo
 * when those two sources are not conclusive.
 */
import type { LookupAddress, LookupOptions, ResolverOptions, SrvRecord } from "node:dns";
import type { Resolver } from "node:dns/promises";
import type { EventEmitter } from "node:events";
import { getDefaultAutoSelectFamilyAttemptTimeout, isIP, type LookupFunction } from "node:net";
import {
  asksFilesThenDns,
  listedAddresses,
  listedNames,
  resolverTimeouts,
  searchedNames,
  spelledAsListed,
} from "./name-files.ts";

/** The sources of name resolution. Tests substitute their own. */
export interface NameSources {
  /**
   * Reads /etc/hosts, /etc/resolv.conf or /etc/nsswitch.conf. Undefined if the file is unreadable or the system is not
   * Linux.
   */
  file(path: string): Promise<string | undefined>;
  resolver(options: ResolverOptions): Pick<Resolver, "resolve4" | "resolve6" | "resolveSrv" | "reverse" | "cancel">;
  /** Resolves a host with getaddrinfo(3). */
  system(host: string, options: LookupOptions): Promise<LookupAddress[]>;
}

/**
 * The getaddrinfo calls in progress. The map is process-wide like the thread pool, so a name occupies one thread
 * however often it is dialed.
 */
const systemLookups = new Map<string, Promise<LookupAddress[]>>();

/** The real system's sources. Node's modules are loaded lazily, because most programs dial IP addresses. */
export const MACHINE_SOURCES: NameSources = {
  file: async (path) => {
    if (process.platform !== "linux") return undefined;
    return process
      .getBuiltinModule("node:fs/promises")
      .readFile(path, "latin1")
      .catch(() => undefined);
  },
  resolver: (options) => new (process.getBuiltinModule("node:dns/promises").Resolver)(options),
  system: (host, { family = 0, hints = 0 }) => {
    const key = `${family} ${hints} ${host}`;
    const found =
      systemLookups.get(key) ??
      process
        .getBuiltinModule("node:dns/promises")
        .lookup(host, { family, hints, all: true })
        .finally(() => systemLookups.delete(key));
    systemLookups.set(key, found);
    return found;
  },
};

/** One cancellable lookup of a host's addresses. */
export class HostLookup {
  readonly #sources: NameSources;
  #resolver: Pick<Resolver, "cancel"> | undefined;
  #isCancelled = false;

  constructor(sources: NameSources = MACHINE_SOURCES) {
    this.#sources = sources;
  }

  /**
   * Resolves to at least one address. Rejects like `dns.lookup`, or with the code ETIMEOUT if no name server responds,
   * or with ECANCELLED.
   */
  async find(host: string, options: LookupOptions = {}): Promise<LookupAddress[]> {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
    // An SRV target of "." means that the service is not available (RFC 2782).
    if (host === ".") throw lookupError(host, "ENOTFOUND");
    const [hosts = "", resolvConf, nsswitchConf = ""] = await nameFiles(this.#sources);
    const addresses =
      host !== "" && asksFilesThenDns(nsswitchConf) ? await this.#fromHostsOrDns(host, hosts, resolvConf) : [];
    const found = addresses.map((address) => ({ address, family: isIP(address) }));
    // Fall back to getaddrinfo if nothing was found, since it has further sources, or if both IPv4 and IPv6 were found,
    // since it knows which to prefer.
    if (new Set(found.map(({ family }) => family)).size !== 1)
      return this.#sources.system(spelledAsListed(hosts, host), options);
    return found;
  }

  /** Cancels the outstanding DNS queries and closes their sockets. */
  cancel(): void {
    this.#isCancelled = true;
    this.#resolver?.cancel();
  }

  async #fromHostsOrDns(host: string, hosts: string, resolvConf: string | undefined): Promise<string[]> {
    const listed = listedAddresses(hosts, host);
    if (listed.length > 0 || resolvConf === undefined) return listed;
    const resolver = this.#sources.resolver(resolverTimeouts(resolvConf));
    let hasTimedOut = false;
    this.#resolver = resolver;
    for (const name of searchedNames(resolvConf, host)) {
      if (this.#isCancelled) break;
      const results = await bothFamilies(resolver, name);
      const found = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
      if (found.length > 0) return found;
      hasTimedOut ||= results.some(isTimeout);
    }
    if (this.#isCancelled) throw lookupError(host, "ECANCELLED");
    if (hasTimedOut) throw lookupError(host, "ETIMEOUT");
    return [];
  }
}

/** How long to wait for IPv6 addresses once IPv4 addresses have arrived. Some firewalls drop AAAA queries. */
const IPV6_DELAY_MS = 500;

async function bothFamilies(
  resolver: ReturnType<NameSources["resolver"]>,
  name: string,
): Promise<PromiseSettledResult<string[]>[]> {
  let timer: NodeJS.Timeout | undefined;
  const ipv4 = resolver.resolve4(name).then((found) => {
    if (found.length > 0) timer = setTimeout(() => resolver.cancel(), IPV6_DELAY_MS);
    return found;
  });
  const results = await Promise.allSettled([ipv4, resolver.resolve6(name)]);
  clearTimeout(timer);
  return results;
}

function nameFiles(sources: NameSources): Promise<(string | undefined)[]> {
  return Promise.all(["/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf"].map((path) => sources.file(path)));
}

function isTimeout(result: PromiseSettledResult<unknown>): boolean {
  return result.status === "rejected" && (result.reason as NodeJS.ErrnoException).code === "ETIMEOUT";
}

const REASONS: Readonly<Record<string, string>> = {
  ENOTFOUND: "no such host",
  ENODATA: "no such host",
  ESERVFAIL: "server misbehaving",
  EREFUSED: "server misbehaving",
  ETIMEOUT: "i/o timeout",
  ECONNREFUSED: "connection refused",
  ECANCELLED: "operation was canceled",
};

/** Go's error text for one of Node's DNS error codes. */
export function lookupFaultText(code: string): string {
  return REASONS[code] ?? code;
}

/** Sets `syscall`, from which dialers recognize that no connection was established. */
function lookupError(host: string, code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`lookup ${host}: ${lookupFaultText(code)}`), { code, syscall: "getaddrinfo" });
}

/**
 * The connect timeout for each of a host's addresses except the last. Node abandons an attempt after 250 ms by default,
 * whereas Go lets it continue in parallel with the next. This value covers an intercontinental round trip, and leaves
 * time for a third address within the two-second dial timeout of peers and etcdctl.
 */
const ADDRESS_ATTEMPT_MS = 750;

/** Options of `net.connect`, which node:tls and node:http pass on. */
export interface LookupSettings {
  readonly lookup: LookupFunction;
  readonly autoSelectFamilyAttemptTimeout: number;
}

/**
 * Calls `open` with options that make its socket or HTTP request use {@link HostLookup}. Closing the socket or request
 * cancels the lookup.
 */
export function withHostLookup<T extends EventEmitter>(open: (byName: LookupSettings) => T): T {
  const search = new HostLookup();
  const lookup: LookupFunction = (host, options, done) => {
    search.find(host, options).then(
      (found) => (options.all === true ? done(null, found) : done(null, found[0]!.address, found[0]!.family)),
      (error: NodeJS.ErrnoException) => done(error, []),
    );
  };
  const autoSelectFamilyAttemptTimeout = Math.max(ADDRESS_ATTEMPT_MS, getDefaultAutoSelectFamilyAttemptTimeout());
  return open({ lookup, autoSelectFamilyAttemptTimeout }).once("close", () => search.cancel());
}

/** Like {@link HostLookup.find}, but returns only the address strings. */
export async function hostAddresses(host: string): Promise<string[]> {
  return (await new HostLookup().find(host)).map(({ address }) => address);
}

/**
 * Reverse lookup: returns the names of an address, and rejects if there are none. The hosts file is parsed here because
 * Node's result omits its first name, which is the fully qualified one.
 */
export async function hostNames(address: string, sources: NameSources = MACHINE_SOURCES): Promise<string[]> {
  const [hosts = "", resolvConf = ""] = await nameFiles(sources);
  const listed = listedNames(hosts, address);
  return listed.length > 0 ? listed : sources.resolver(resolverTimeouts(resolvConf)).reverse(address);
}

/**
 * Returns the SRV records of the first name in the search list that has any. Otherwise rejects with Node's error for
 * the name as given.
 */
export async function srvRecords(name: string): Promise<SrvRecord[]> {
  const resolvConf = (await MACHINE_SOURCES.file("/etc/resolv.conf")) ?? "";
  const resolver = MACHINE_SOURCES.resolver(resolverTimeouts(resolvConf));
  let failure: unknown = lookupError(name, "ENODATA");
  for (const searched of searchedNames(resolvConf, name)) {
    try {
      const found = await resolver.resolveSrv(searched);
      if (found.length > 0) return found;
    } catch (error) {
      // Keep only the error for the name as given, with or without its trailing dot. All other searched names are
      // longer.
      if (name.startsWith(searched)) failure = error;
    }
  }
  throw failure;
}
