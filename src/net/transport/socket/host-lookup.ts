/**
 * The addresses of a host, the names of an address and SRV records, found so that a name without an answer holds up no
 * other (ADR 0046).
 *
 * Node asks getaddrinfo(3) on its thread pool: two at a time, in a queue, and nothing calls one off, not even the end
 * of the process. So the hosts file is read and DNS is asked from the event loop, as etcd's Go does. The system decides
 * what those two leave open.
 */
import type { LookupAddress, LookupOptions, ResolverOptions, SrvRecord } from "node:dns";
import type { Resolver } from "node:dns/promises";
import type { EventEmitter } from "node:events";
import { getDefaultAutoSelectFamilyAttemptTimeout, isIP, type LookupFunction } from "node:net";
import {
  asksFilesThenDns,
  listedAddresses,
  listedNames,
  resolverPatience,
  searchedNames,
  spelledAsListed,
} from "./name-files.ts";

/** Where names come from; tests give their own. */
export interface NameSources {
  /** The text of /etc/hosts, /etc/resolv.conf or /etc/nsswitch.conf; undefined where the system does not go by it. */
  file(path: string): Promise<string | undefined>;
  resolver(options: ResolverOptions): Pick<Resolver, "resolve4" | "resolve6" | "resolveSrv" | "reverse" | "cancel">;
  /** getaddrinfo(3). */
  system(host: string, options: LookupOptions): Promise<LookupAddress[]>;
}

/**
 * What the system is being asked. Of the whole process, as its threads are: a name takes one of them, however often it
 * is dialled.
 */
const systemLookups = new Map<string, Promise<LookupAddress[]>>();

/** The modules are loaded where they are needed: most programs dial addresses. */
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

/** One search for the addresses of a host. */
export class HostLookup {
  readonly #sources: NameSources;
  #resolver: Pick<Resolver, "cancel"> | undefined;
  #isCancelled: boolean;

  constructor(sources: NameSources = MACHINE_SOURCES) {
    this.#sources = sources;
    this.#resolver = undefined;
    this.#isCancelled = false;
  }

  /**
   * At least one address. Rejects as `dns.lookup` does; with the code ETIMEOUT when no name server answers, and
   * ECANCELLED.
   */
  async find(host: string, options: LookupOptions = {}): Promise<LookupAddress[]> {
    if (isIP(host) !== 0) return [{ address: host, family: isIP(host) }];
    // As the target of an SRV record it says that there is no such service (RFC 2782).
    if (host === ".") throw lookupError(host, "ENOTFOUND");
    const [hosts = "", resolvConf, nsswitchConf = ""] = await nameFiles(this.#sources);
    const addresses = host !== "" && asksFilesThenDns(nsswitchConf) ? await this.#known(host, hosts, resolvConf) : [];
    const found = addresses.map((address) => ({ address, family: isIP(address) }));
    // It has other sources than these two, and knows whether IPv4 or IPv6 comes first here.
    if (new Set(found.map(({ family }) => family)).size !== 1)
      return this.#sources.system(spelledAsListed(hosts, host), options);
    return found;
  }

  /** Closes the sockets on which answers are awaited. */
  cancel(): void {
    this.#isCancelled = true;
    this.#resolver?.cancel();
  }

  async #known(host: string, hosts: string, resolvConf: string | undefined): Promise<string[]> {
    const listed = listedAddresses(hosts, host);
    if (listed.length > 0 || resolvConf === undefined) return listed;
    const resolver = this.#sources.resolver(resolverPatience(resolvConf));
    let hasTimedOut = false;
    this.#resolver = resolver;
    for (const name of searchedNames(resolvConf, host)) {
      if (this.#isCancelled) break;
      const answers = await bothFamilies(resolver, name);
      const found = answers.flatMap((answer) => (answer.status === "fulfilled" ? answer.value : []));
      if (found.length > 0) return found;
      hasTimedOut ||= answers.some(isTimeout);
    }
    if (this.#isCancelled) throw lookupError(host, "ECANCELLED");
    if (hasTimedOut) throw lookupError(host, "ETIMEOUT");
    return [];
  }
}

/** Some firewalls drop questions for IPv6. Their answer has so long after one with IPv4 addresses. */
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
  const answers = await Promise.allSettled([ipv4, resolver.resolve6(name)]);
  clearTimeout(timer);
  return answers;
}

function nameFiles(sources: NameSources): Promise<(string | undefined)[]> {
  return Promise.all(["/etc/hosts", "/etc/resolv.conf", "/etc/nsswitch.conf"].map((path) => sources.file(path)));
}

function isTimeout(answer: PromiseSettledResult<unknown>): boolean {
  return answer.status === "rejected" && (answer.reason as NodeJS.ErrnoException).code === "ETIMEOUT";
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

/** Why a lookup failed with that code of Node's, in Go's words. */
export function lookupFaultText(code: string): string {
  return REASONS[code] ?? code;
}

/** Those who dial tell by `syscall` that no connection came about. */
function lookupError(host: string, code: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`lookup ${host}: ${lookupFaultText(code)}`), { code, syscall: "getaddrinfo" });
}

/**
 * Of several addresses, Node gives up each but the last after 250 ms, where Go lets it go on beside the next. This is
 * enough for a round trip between continents, and leaves time for a third address within the two seconds that peers and
 * etcdctl have.
 */
const ADDRESS_ATTEMPT_MS = 750;

/** Options of `net.connect`, which node:tls and node:http pass on. */
export interface LookupSettings {
  readonly lookup: LookupFunction;
  readonly autoSelectFamilyAttemptTimeout: number;
}

/** A socket or an HTTP request that `open` makes with these options. The search for its host ends when it closes. */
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

/** As {@link HostLookup.find}, without their families. */
export async function hostAddresses(host: string): Promise<string[]> {
  return (await new HostLookup().find(host)).map(({ address }) => address);
}

/**
 * The names of an address; rejects when there are none. Node's own answer from the hosts file lacks the first name,
 * which is the full one.
 */
export async function hostNames(address: string, sources: NameSources = MACHINE_SOURCES): Promise<string[]> {
  const [hosts = "", resolvConf = ""] = await nameFiles(sources);
  const listed = listedNames(hosts, address);
  return listed.length > 0 ? listed : sources.resolver(resolverPatience(resolvConf)).reverse(address);
}

/**
 * At least one record, of the first name along the search list that has any. Rejects with the code of Node's that the
 * name itself failed with.
 */
export async function srvRecords(name: string): Promise<SrvRecord[]> {
  const resolvConf = (await MACHINE_SOURCES.file("/etc/resolv.conf")) ?? "";
  const resolver = MACHINE_SOURCES.resolver(resolverPatience(resolvConf));
  let failure: unknown = lookupError(name, "ENODATA");
  for (const searched of searchedNames(resolvConf, name)) {
    try {
      const found = await resolver.resolveSrv(searched);
      if (found.length > 0) return found;
    } catch (error) {
      // The name itself, perhaps without its dot: all others are longer.
      if (name.startsWith(searched)) failure = error;
    }
  }
  throw failure;
}
