/** Parsers for /etc/hosts, /etc/resolv.conf and /etc/nsswitch.conf (hosts(5), resolv.conf(5), nsswitch.conf(5)). */
import { isIP } from "node:net";
import { shortestSpelling } from "./bind-host.ts";

/** The words of each line, without comments. */
function linesOf(text: string): string[][] {
  return text.split("\n").map((line) => line.replace(/#.*/, "").trim().split(/\s+/));
}

function withoutRoot(name: string): string {
  return name.replace(/\.$/, "");
}

/** The addresses that a hosts file has for a name, in its order. */
export function listedAddresses(hosts: string, name: string): string[] {
  const wanted = withoutRoot(name).toLowerCase();
  const text = hosts.toLowerCase();
  if (!text.includes(wanted)) return [];
  const found = linesOf(text).filter(([, ...names]) => names.some((listed) => withoutRoot(listed) === wanted));
  return [...new Set(found.map(([address]) => address!).filter((address) => isIP(address) !== 0))];
}

/**
 * Strips a name's trailing dot if the hosts file lists the name without it. Otherwise glibc would not find the entry.
 */
export function spelledAsListed(hosts: string, name: string): string {
  const bare = withoutRoot(name);
  const isListed = bare !== name && linesOf(hosts.toLowerCase()).some((words) => words.includes(bare.toLowerCase()));
  return isListed ? bare : name;
}

/** The names that a hosts file has for an address, in its order. */
export function listedNames(hosts: string, address: string): string[] {
  const wanted = shortestSpelling(address);
  return linesOf(hosts).flatMap(([listed, ...names]) => (shortestSpelling(listed!) === wanted ? names : []));
}

function optionOf(resolvConf: string, name: string): number | undefined {
  const options = linesOf(resolvConf)
    .filter(([keyword]) => keyword === "options")
    .flat();
  const value = options.findLast((word) => word.startsWith(`${name}:`))?.slice(name.length + 1) ?? "";
  return /^\d+$/.test(value) ? Number(value) : undefined;
}

/**
 * The DNS timeout in milliseconds and the attempts per name server, from resolv.conf, with glibc's defaults and limits.
 */
export function resolverTimeouts(resolvConf: string): { readonly timeout: number; readonly tries: number } {
  const within = (value: number, max: number): number => Math.min(Math.max(value, 1), max);
  return {
    timeout: within(optionOf(resolvConf, "timeout") ?? 5, 30) * 1000,
    tries: within(optionOf(resolvConf, "attempts") ?? 2, 5),
  };
}

/**
 * The fully qualified names to query, in order. A name with at least `ndots` dots is tried as it is first, and then
 * with each `search` domain appended.
 */
export function searchedNames(resolvConf: string, name: string): string[] {
  if (name.endsWith(".")) return [withoutRoot(name)];
  const ndots = optionOf(resolvConf, "ndots") ?? 1;
  const [, ...domains] =
    linesOf(resolvConf).findLast(([keyword]) => keyword === "search" || keyword === "domain") ?? [];
  const completed = domains.filter((domain) => domain !== ".").map((domain) => `${name}.${withoutRoot(domain)}`);
  return name.split(".").length > ndots ? [name, ...completed] : [...completed, name];
}

/** Whether nsswitch.conf resolves hosts with the hosts file first and DNS after it. That is also the default. */
export function asksFilesThenDns(nsswitchConf: string): boolean {
  const sources = linesOf(nsswitchConf.replaceAll(":", ": ")).find(([database]) => database === "hosts:");
  return sources === undefined || (sources.includes("files") && sources.indexOf("dns") > sources.indexOf("files"));
}
