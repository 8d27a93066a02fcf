/** What a standby knows of the members of its source: where to dial, and which of them its silence rules out. */
import { parseGoUrl } from "../../base/go/go-url.ts";

export interface SourceMember {
  readonly id: bigint;
  readonly isLearner: boolean;
  /** As advertised. They may lead nowhere from here. */
  readonly clientUrls: readonly string[];
  /** Where this member has responded to the standby. No two members share one. */
  readonly reachedUrls: readonly string[];
}

/** The ID of the member that has responded at each URL. */
export type Reached = ReadonlyMap<string, bigint>;

/** The source's current list, with what is known about the members that stay. */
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

/** A load balancer's URL counts for the member that it led to last. */
export function withReached(known: readonly SourceMember[], reached: Reached): SourceMember[] {
  return known.map((member) => {
    const kept = member.reachedUrls.filter((url) => !reached.has(url));
    const added = [...reached].flatMap(([url, id]) => (id === member.id ? url : []));
    return { ...member, reachedUrls: [...kept, ...added].sort() };
  });
}

/**
 * The URLs of members that --follow does not list. A standby sends its credentials there, so they must have TLS if
 * --follow has. A local address means the member's own machine, which is this one only if --follow is local too.
 */
export function otherUrls(members: readonly SourceMember[], follow: readonly string[]): string[] {
  const [needsTls, allowsLocal] = [follow.every(hasTls), follow.some(isLocal)];
  const urls = new Set(members.flatMap(({ clientUrls, reachedUrls }) => [...reachedUrls, ...clientUrls]));
  return [...urls].filter(
    (url) => !follow.includes(url) && (hasTls(url) || !needsTls) && (allowsLocal || !isLocal(url)),
  );
}

/** The URLs of --follow that no current member advertises, or has responded at. */
export function staleUrls(members: readonly SourceMember[], follow: readonly string[]): string[] {
  const isOf = (url: string, member: SourceMember): boolean =>
    member.clientUrls.includes(url) || member.reachedUrls.includes(url);
  return members.length === 0 ? [] : follow.filter((url) => !members.some((member) => isOf(url, member)));
}

/**
 * The voters that may be at work although `silentUrls` do not respond. Silence counts only where a member once
 * responded.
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
