/**
 * Checks that the static configuration of a member without data is self-consistent, before it bootstraps or joins a
 * cluster. Source of behaviour: etcd config.ServerConfig VerifyBootstrap and VerifyJoinExisting, pkg/netutil.
 */
import { joinHostPort, splitHostPort } from "../../../base/go/go-address.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { type GoUrl, hostUrl, parseGoUrl, urlTexts } from "../../../base/go/go-url.ts";
import { urlsMapText } from "../../state/membership/member-urls.ts";

/** The part of the configuration that the checks need. It is minimal so that `snapshot restore` can supply it too. */
export interface BootstrapSettings {
  readonly name: string;
  readonly advertisePeerUrls: readonly GoUrl[];
  readonly discovery: { readonly endpoints: readonly string[] };
}

/**
 * Resolves a host to an address in canonical form, or to undefined if it has none. The implementation may retry first.
 */
export type ResolveHost = (host: string) => Promise<string | undefined>;

/**
 * Returns the error in a new cluster's configuration, or undefined if it is valid. `members` is the parsed
 * --initial-cluster.
 */
export async function bootstrapRefusal(
  config: BootstrapSettings,
  members: ReadonlyMap<string, readonly string[]>,
  resolve: ResolveHost,
): Promise<string | undefined> {
  const own = members.get(config.name);
  if (own === undefined) return missingLocal(config);
  const mismatch = await advertiseRefusal(config, own, resolve);
  if (mismatch !== undefined) return mismatch;
  if (hasDuplicateUrl(members)) return `initial cluster ${urlsMapText(members)} has duplicate url`;
  return undefined;
}

/** Returns the error in a joining member's configuration, or undefined if it is valid. */
export function joinRefusal(
  config: BootstrapSettings,
  members: ReadonlyMap<string, readonly string[]>,
): string | undefined {
  if (!members.has(config.name)) return missingLocal(config);
  if (hasDuplicateUrl(members)) return `initial cluster ${urlsMapText(members)} has duplicate url`;
  if (config.discovery.endpoints.length > 0)
    return "discovery URL should not be set when joining existing initial cluster";
  return undefined;
}

function missingLocal(config: BootstrapSettings): string {
  return `couldn't find local name ${goQuote(config.name)} in the initial cluster configuration`;
}

function hasDuplicateUrl(members: ReadonlyMap<string, readonly string[]>): boolean {
  const all = [...members.values()].flat();
  return new Set(all).size !== all.length;
}

async function advertiseRefusal(
  config: BootstrapSettings,
  initial: readonly string[],
  resolve: ResolveHost,
): Promise<string | undefined> {
  const advertised = urlTexts(config.advertisePeerUrls).sort();
  const wanted = initial.slice().sort();
  const why = await differenceOf(advertised, wanted, resolve);
  if (why === undefined) return undefined;
  const advertisedText = advertised.join(",");
  const notAdvertised = wanted.filter((url) => !advertised.includes(url)).map((url) => `${config.name}=${url}`);
  if (notAdvertised.length > 0)
    return `--initial-cluster has ${notAdvertised.join(",")} but missing from --initial-advertise-peer-urls=${advertisedText} (${why})`;
  const ownText = urlsMapText(new Map([[config.name, advertised]]));
  const notInitial = advertised.filter((url) => !wanted.includes(url));
  if (notInitial.length > 0)
    return `--initial-advertise-peer-urls has ${notInitial.join(",")} but missing from --initial-cluster=${ownText}`;
  return `failed to resolve ${advertisedText} to match --initial-cluster=${ownText} (${why})`;
}

/**
 * Describes how two sorted URL lists differ. Undefined if they are equal, either as text or after resolving host names.
 */
async function differenceOf(
  a: readonly string[],
  b: readonly string[],
  resolve: ResolveHost,
): Promise<string | undefined> {
  const shown = (list: readonly string[]): string => `len([${list.map(goQuote).join(" ")}])`;
  if (a.length !== b.length) return `${shown(a)} != ${shown(b)}`;
  if (a.every((url, i) => url === b[i])) return undefined;
  const left = await resolved(a, resolve);
  if (!left.ok) return left.reason;
  const right = await resolved(b, resolve);
  if (!right.ok) return right.reason;
  for (let i = 0; i < a.length; i++) {
    if (left.urls[i] !== right.urls[i]) return `resolved urls: ${goQuote(left.urls[i]!)} != ${goQuote(right.urls[i]!)}`;
  }
  return undefined;
}

async function resolved(
  texts: readonly string[],
  resolve: ResolveHost,
): Promise<{ readonly ok: true; readonly urls: string[] } | { readonly ok: false; readonly reason: string }> {
  const urls: string[] = [];
  for (const text of texts) {
    const parsed = parseGoUrl(text);
    if (!parsed.ok) return { ok: false, reason: `failed to parse string to URL: ${goQuote(text)}` };
    const url = await resolvedUrl(parsed.url, resolve);
    if (url === undefined)
      return { ok: false, reason: `failed to resolve ${goQuote(text)} (context deadline exceeded)` };
    urls.push(url);
  }
  return { ok: true, urls: urls.sort() };
}

async function resolvedUrl(url: GoUrl, resolve: ResolveHost): Promise<string | undefined> {
  const parts = splitHostPort(url.host);
  if (url.scheme === "unix" || url.scheme === "unixs" || !parts.ok) return url.text;
  if (parts.host === "localhost") return url.text;
  const address = await resolve(parts.host);
  if (address === undefined) return undefined;
  return hostUrl(url.scheme, joinHostPort(address, parts.port)).text;
}
