/**
 * A standby's list of the members of its source cluster: which URLs to dial, and which members are known to be down
 * when URLs do not respond.
 */

import { parseGoUrl } from "../../../base/go/go-url.ts";
import type { SourceMember } from "../../../recovery/rules/markers.ts";

/** The ID of the member that has responded at each URL. */
export type Reached = ReadonlyMap<string, bigint>;

/** Returns the source's current member list, keeping the known `reachedUrls` of members that are still in it. */
export function withList(
  known: readonly SourceMember[],
  listed: readonly Omit<SourceMember, "reachedUrls">[],
): SourceMember[] {
  return listed.map((member) => {
    const before = known.find(({ id }) => id === member.id);
    const isWithdrawn = (url: string): boolean => before!.clientUrls.includes(url) && !member.clientUrls.includes(url);
    return { ...member, reachedUrls: before?.reachedUrls.filter((url) => !isWithdrawn(url)) ?? [] };
  });
}

/**
 * Records which member responded at which URL. A load balancer's URL is attributed to the member that responded there
 * last.
 */
export function withReached(known: readonly SourceMember[], reached: Reached): SourceMember[] {
  return known.map((member) => {
    const kept = member.reachedUrls.filter((url) => !reached.has(url));
    const added = [...reached].flatMap(([url, id]) => (id === member.id ? url : []));
    return { ...member, reachedUrls: [...kept, ...added].sort() };
  });
}

/**
 * Returns the member URLs that --follow does not list and that are safe to dial. A standby sends its credentials there,
 * so they must use TLS if --follow does. A loopback address refers to the member's own machine, so it is used only if
 * --follow also has a local address.
 */
export function otherUrls(members: readonly SourceMember[], follow: readonly string[]): string[] {
  const [needsTls, allowsLocal] = [follow.every(hasTls), follow.some(isLocal)];
  const urls = new Set(members.flatMap(({ clientUrls, reachedUrls }) => [...reachedUrls, ...clientUrls]));
  return [...urls].filter(
    (url) => !follow.includes(url) && (hasTls(url) || !needsTls) && (allowsLocal || !isLocal(url)),
  );
}

/** Returns the URLs of --follow that no current member advertises or has responded at. */
export function staleUrls(members: readonly SourceMember[], follow: readonly string[]): string[] {
  const isOf = (url: string, member: SourceMember): boolean =>
    member.clientUrls.includes(url) || member.reachedUrls.includes(url);
  return members.length === 0 ? [] : follow.filter((url) => !members.some((member) => isOf(url, member)));
}

/**
 * Returns the voters that may still be running although `silentUrls` do not respond. A voter counts as down only if it
 * has responded before, and all URLs at which it did are silent.
 */
export function unaccountedVoters(members: readonly SourceMember[], silentUrls: readonly string[]): SourceMember[] {
  const isSilent = ({ reachedUrls }: SourceMember): boolean =>
    reachedUrls.length > 0 && reachedUrls.every((url) => silentUrls.includes(url));
  return members.filter((member) => !member.isLearner && !isSilent(member));
}

function hasTls(url: string): boolean {
  return /^(https|unixs):/i.test(url);
}

function isLocal(text: string): boolean {
  const parsed = parseGoUrl(text);
  if (!parsed.ok || parsed.url.scheme.startsWith("unix")) return true;
  return /^(localhost|127\.[\d.]+|0\.0\.0\.0|::1?|)$/i.test(parsed.url.hostname);
}
