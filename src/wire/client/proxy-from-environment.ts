/**
 * Chooses an endpoint's HTTP proxy from HTTPS_PROXY and NO_PROXY, regardless of the endpoint's scheme. Source of
 * behaviour: grpc-go's internal/resolver/delegatingresolver, golang.org/x/net/http/httpproxy.
 */
import { BlockList, type IPVersion, isIP } from "node:net";
import type { DialOptions } from "./dialling.ts";
import type { HttpProxy } from "./proxy-tunnel.ts";

type Environment = Readonly<Record<string, string | undefined>>;
export type ProxyChoice = (host: string, port: number) => HttpProxy | undefined;

/** The port of a proxy whose address has none. */
const DEFAULT_PORT = 443;

/** Returns undefined if HTTPS_PROXY is unset or is not a valid address. */
export function proxyFromEnvironment(env: Environment): ProxyChoice | undefined {
  const proxy = parseProxy(env.HTTPS_PROXY || env.https_proxy || "");
  if (proxy === undefined) return undefined;
  const excludes = exclusions(env.NO_PROXY || env.no_proxy || "");
  return (host, port) => (excludes(host.toLowerCase(), port) ? undefined : proxy);
}

/** The proxy through which an address is dialled, if any. A Unix socket never has one. */
export function proxyOf(address: DialOptions["address"], choice: ProxyChoice | undefined): HttpProxy | undefined {
  return "host" in address ? choice?.(address.host, address.port) : undefined;
}

/**
 * Parses `host:port` or `http://user:password@host:port`. The scheme is ignored: the connection to the proxy is always
 * plaintext.
 */
function parseProxy(text: string): HttpProxy | undefined {
  if (text === "") return undefined;
  try {
    const url = new URL(`proxy://${text.replace(/^[a-z][a-z\d+.-]*:\/\//i, "")}`);
    const host = url.hostname.replace(/^\[|\]$/g, "");
    if (host === "") return undefined;
    const port = url.port === "" ? DEFAULT_PORT : Number(url.port);
    if (url.username === "" && url.password === "") return { host, port };
    const identity = `${decodeURIComponent(url.username)}:${decodeURIComponent(url.password)}`;
    return { host, port, authorization: `Basic ${Buffer.from(identity).toString("base64")}` };
  } catch {
    return undefined;
  }
}

/**
 * Parses NO_PROXY into a predicate for hosts that bypass the proxy. Entries are domain names (with or without
 * subdomains), IP addresses or CIDR networks; names and addresses may have a port. `*` matches everything. Localhost
 * always bypasses the proxy.
 */
export function exclusions(
  list: string,
  { loopbackBits = 8 }: { readonly loopbackBits?: number } = {},
): (host: string, port: number) => boolean {
  // Keep IPv4 and IPv6 separate, as Go does. In a single Node BlockList, `::/0` would match IPv4 addresses too.
  const networks = { ipv4: new BlockList(), ipv6: new BlockList() };
  networks.ipv4.addSubnet("127.0.0.1", loopbackBits, "ipv4");
  networks.ipv6.addAddress("::1", "ipv6");
  const others: { readonly name: string; readonly port: number | undefined }[] = [];
  for (const entry of list.toLowerCase().split(",")) {
    const text = entry.trim();
    const [, address = "", bits] = /^([^/]*)(?:\/(\d+))?$/.exec(text) ?? [];
    const family = isIP(address);
    const bitsMax = family === 4 ? 32 : 128;
    const prefix = Number(bits ?? bitsMax);
    if (family !== 0 && prefix <= bitsMax) {
      const kind = bitsMax - prefix <= 32 ? meantAs(address) : "ipv6";
      networks[kind].addSubnet(address, prefix, writtenAs(address));
    } else if (text !== "") {
      const [, bracketed, plain, port] = /^(?:\[(.*)\]|([^:]*)):(\d+)$/.exec(text) ?? [];
      others.push({ name: bracketed ?? plain ?? text, port: port === undefined ? undefined : Number(port) });
    }
  }
  return (host, port) => {
    const family = isIP(host);
    if (host === "localhost" || (family !== 0 && networks[meantAs(host)].check(host, writtenAs(host)))) return true;
    return others.some((other) => {
      if (other.name === "*") return true;
      if (other.port !== undefined && other.port !== port) return false;
      if (host === other.name) return true;
      return family === 0 && host.endsWith(other.name.replace(/^(?:\*?\.)?/, "."));
    });
  };
}

function writtenAs(address: string): IPVersion {
  return isIP(address) === 4 ? "ipv4" : "ipv6";
}

/** The address family, where an IPv4-mapped address such as `::ffff:10.0.0.1` counts as IPv4. */
function meantAs(address: string): IPVersion {
  const ipv4 = new BlockList();
  ipv4.addSubnet("0.0.0.0", 0, "ipv4");
  return ipv4.check(address, writtenAs(address)) ? "ipv4" : "ipv6";
}
