/**
 * Warns about listen, advertise and initial-cluster URLs that contradict each other. Only their text is compared; no
 * name is resolved.
 */
import { isIp } from "../../base/go/go-address.ts";
import { type GoUrl, isSecure, parseGoUrl } from "../../base/go/go-url.ts";
import type { ServerConfig } from "../../etcd/member/config/config.ts";
import { parseUrlsMap } from "../../etcd/state/membership/member-urls.ts";
import { shortestSpelling, withoutMapping } from "../../wire/socket/bind-host.ts";
import type { SettingWarning } from "./setting-warnings.ts";

/** A TCP address, with the option that it comes from. */
interface Address {
  readonly option: string;
  readonly url: GoUrl;
  /** The host in canonical spelling; {@link ANY} for a wildcard address. */
  readonly host: string;
}

/** Maps an option name to the way the user writes it: a flag, an environment variable or a configuration key. */
type NameOf = (option: string) => string;

const ANY = "0.0.0.0";

/** Pairs of listen URLs that claim the same port of the same address. */
export function listenOverlaps(config: ServerConfig, nameOf: NameOf): (SettingWarning & { readonly port: string })[] {
  const all = listeners(config).filter(({ url }) => Number(url.port) !== 0);
  return all.flatMap((first, at) =>
    all.slice(at + 1).flatMap((second) => {
      if (first.url.port !== second.url.port) return [];
      const isOneOption = first.option === second.option;
      // No conflict: equal hosts in one option share a listener, and SO_REUSEPORT allows the overlap.
      if (isOneOption && (first.url.host === second.url.host || config.socketReusePort)) return [];
      if (first.host !== second.host && first.host !== ANY && second.host !== ANY) return [];
      const narrower = first.host === ANY ? second : first;
      const fix = isOneOption ? `remove ${narrower.url.text}, or give it another port` : "give them different ports";
      const named = ({ option, url }: Address): string => `${url.text} in ${nameOf(option)}`;
      const message = `${named(first)} overlaps ${named(second)}: ${fix}`;
      return { setting: nameOf(second.option), message, port: first.url.port };
    }),
  );
}

/**
 * Returns all warnings about URLs. `given` names the options that the user set; default advertise URLs are not checked.
 */
export function addressWarnings(config: ServerConfig, given: ReadonlySet<string>, nameOf: NameOf): SettingWarning[] {
  const advertised = [
    ...addresses("advertise-client-urls", config.advertiseClientUrls),
    ...addresses("initial-advertise-peer-urls", config.advertisePeerUrls),
  ].filter(({ option }) => given.has(option));
  return [
    ...listenOverlaps(config, nameOf),
    ...advertised.flatMap((address) => {
      const fault = advertisedFault(address, listeners(config), nameOf);
      const setting = nameOf(address.option);
      return fault === undefined ? [] : { setting, message: `${setting} has ${address.url.text}, ${fault}` };
    }),
    ...(given.has("initial-cluster") ? clusterFaults(config, given, nameOf) : []).map((fault) => {
      const setting = nameOf("initial-cluster");
      return { setting, message: `${setting} ${fault}` };
    }),
  ];
}

function advertisedFault({ option, url, host }: Address, all: readonly Address[], nameOf: NameOf): string | undefined {
  if (host === ANY) return "which other machines cannot dial: give an address or a name of this one";
  const listen = option === "advertise-client-urls" ? "listen-client" : "listen-peer";
  const own = all.filter((each) => each.option.startsWith(listen));
  if (own.length === 0 || own.some((each) => Number(each.url.port) === 0)) return undefined;
  const mayServe = (each: Address): boolean =>
    each.url.port === url.port && (each.host === ANY || each.host === host || (!isIp(host) && !isLoopback(each.host)));
  const serving = own.filter(mayServe);
  if (serving.some((each) => isSecure(each.url) === isSecure(url))) return undefined;
  const onlyProxied = (observed: string): string =>
    `but ${nameOf(`${listen}-urls`)} ${observed}. That works only through a proxy`;
  if (serving.length > 0) return onlyProxied(`serves that port with ${serving[0]!.url.scheme}`);
  const other = all.find(mayServe);
  if (other !== undefined) return `which is the port of ${nameOf(other.option)}`;
  if (!isLoopback(host) && own.every((each) => isLoopback(each.host)))
    return onlyProxied("has only loopback addresses");
  // If the listener binds a wildcard or another address, port mapping or NAT can explain the different port, so do not
  // warn.
  return own.some((each) => each.host === host) && own.every((each) => each.host !== ANY)
    ? onlyProxied("has that address only with another port")
    : undefined;
}

function clusterFaults(config: ServerConfig, given: ReadonlySet<string>, nameOf: NameOf): string[] {
  const parsed = parseUrlsMap(config.initialCluster);
  if (!parsed.ok) return [];
  const entries = [...parsed.members].flatMap(([name, texts]) =>
    texts.flatMap((text) => {
      const result = parseGoUrl(text);
      return result.ok ? addresses(name, [result.url]) : [];
    }),
  );
  const faults = entries.flatMap(({ option: name, url }, at) => {
    const twin = entries.slice(0, at).find((each) => each.url.text === url.text && each.option !== name);
    return twin === undefined ? [] : `gives ${url.text} to both ${twin.option} and ${name}`;
  });
  const own = entries.filter(({ option }) => option === config.name);
  const advertised = addresses("", config.advertisePeerUrls);
  const mayBeSame = (a: Address, b: Address): boolean =>
    a.url.scheme === b.url.scheme && a.url.port === b.url.port && (a.host === b.host || !isIp(a.host) || !isIp(b.host));
  const stray = own.find((entry) => !advertised.some((each) => mayBeSame(entry, each)));
  if (stray !== undefined && given.has("initial-advertise-peer-urls"))
    faults.push(
      `gives this member ${stray.url.text}, which ${nameOf("initial-advertise-peer-urls")} lacks. A first start fails for that`,
    );
  return faults;
}

function listeners(config: ServerConfig): Address[] {
  return [
    ...addresses("listen-peer-urls", config.listenPeerUrls),
    ...addresses("listen-client-urls", config.listenClientUrls),
    ...addresses("listen-client-http-urls", config.listenClientHttpUrls),
    ...addresses("listen-metrics-urls", config.listenMetricsUrls),
  ];
}

function addresses(option: string, urls: readonly GoUrl[]): Address[] {
  return urls
    .filter(({ scheme }) => !scheme.startsWith("unix"))
    .map((url) => {
      const host = withoutMapping(shortestSpelling(url.hostname));
      // `::` and `0.0.0.0` are equivalent: a listener on either accepts both IPv4 and IPv6.
      return { option, url, host: host === "localhost" ? "127.0.0.1" : host === "::" || host === "" ? ANY : host };
    });
}

function isLoopback(host: string): boolean {
  return host === "::1" || (isIp(host) && host.startsWith("127."));
}
