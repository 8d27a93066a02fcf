/**
 * What /etc/hosts, /etc/resolv.conf and /etc/nsswitch.conf say about a name (hosts(5), resolv.conf(5),
 * nsswitch.conf(5)).
 */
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

/** A full name loses its dot if the hosts file has it without: glibc would not find it there. */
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
 * How many milliseconds a name server has for an answer, and how often each is asked; with glibc's defaults and limits.
 */
export function resolverPatience(resolvConf: string): { readonly timeout: number; readonly tries: number } {
  const within = (value: number, max: number): number => Math.min(Math.max(value, 1), max);
  return {
    timeout: within(optionOf(resolvConf, "timeout") ?? 5, 30) * 1000,
    tries: within(optionOf(resolvConf, "attempts") ?? 2, 5),
  };
}

/**
 * The full names that DNS is asked for, in order. One with `ndots` dots is tried as it is before the domains of
 * `search` are put behind it.
 */
export function searchedNames(resolvConf: string, name: string): string[] {
  if (name.endsWith(".")) return [withoutRoot(name)];
  const ndots = optionOf(resolvConf, "ndots") ?? 1;
  const [, ...domains] =
    linesOf(resolvConf).findLast(([keyword]) => keyword === "search" || keyword === "domain") ?? [];
  const completed = domains.filter((domain) => domain !== ".").map((domain) => `${name}.${withoutRoot(domain)}`);
  return name.split(".").length > ndots ? [name, ...completed] : [...completed, name];
}

/** Whether names are looked for in the hosts file first and in DNS then, as they are where nothing is said. */
export function asksFilesThenDns(nsswitchConf: string): boolean {
  const sources = linesOf(nsswitchConf.replaceAll(":", ": ")).find(([database]) => database === "hosts:");
  return sources === undefined || (sources.includes("files") && sources.indexOf("dns") > sources.indexOf("files"));
}
