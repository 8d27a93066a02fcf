/** Chooses the member of the source cluster that a standby reads from. */

import { idHex } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { minorVersion, minorVersionText, parseVersion, versionLessThan } from "../../base/text/semver.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { SERVER_MINOR_VERSION, V3_5 } from "../../etcd/state/version/server-version.ts";
import type { SourceMember } from "../../recovery/rules/markers.ts";
import { isNoResponse } from "../../wire/client/connection-advice.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { SourceRefusal, SourceUnreachable } from "./follow-errors.ts";
import { otherUrls, type Reached, withList } from "./rules/source-members.ts";
import { type Seen, Source, type SourceParts } from "./source.ts";

export interface FoundSource {
  readonly source: Source;
  readonly seen: Seen;
}

export interface SearchOptions {
  /** The URLs of --follow. */
  readonly endpoints: readonly string[];
  /** The ID of the cluster that the copy came from. 0 if there is no copy. */
  readonly clusterId: bigint;
  /** The source's last known members. They are tried if no URL of --follow is usable. */
  readonly members: readonly SourceMember[];
  /** True to also try `members` if the URLs of --follow lead to a different cluster. */
  readonly needsOwnCluster: boolean;
  /** The endpoint that failed most recently. Other endpoints are preferred. */
  readonly failed?: string | undefined;
  /** Called with the URLs at which members of the chosen cluster have responded. */
  onReached(clusterId: bigint, reached: Reached): void;
}

interface Failure {
  readonly endpoint: string;
  readonly error: unknown;
  /** True if the endpoint completed the HTTP/2 handshake, which proves that a process is running there. */
  readonly isAlive?: boolean;
  /** The member list, if the endpoint is a member that responds but has no leader. */
  readonly list: Awaited<ReturnType<Source["members"]>> | undefined;
}

type Probe = FoundSource | Failure;

/**
 * Connects to the best source member. Prefers the cluster that the copy came from, and within it a Raft follower,
 * because computing a hash delays etcd's writes. Only members with a quorum qualify. Rejects with SourceRefusal if no
 * member is usable and one of them rejects the standby or is unsupported.
 */
export async function findSource(parts: SourceParts, options: SearchOptions): Promise<FoundSource> {
  const { clusterId, failed } = options;
  const probes = await probeAll(parts, options);
  const rank = ({ source, seen }: FoundSource): number =>
    4 * Number(seen.clusterId !== clusterId) +
    2 * Number(source.endpoint === failed) +
    Number(seen.status.leader === seen.status.header?.memberId);
  const found = probes.filter((each) => "source" in each).sort((a, b) => rank(a) - rank(b));
  const isMixed = clusterId === 0n && new Set(found.map(({ seen }) => seen.clusterId)).size > 1;
  for (const { source } of found.slice(isMixed ? 0 : 1)) source.close();
  if (isMixed) {
    const clusters = found.map(({ source, seen }) => `${source.endpoint} is in ${idHex(seen.clusterId)}`);
    throw new SourceRefusal(`--follow names members of several clusters: ${clusters.join(", ")}`);
  }
  if (found[0] === undefined) throw searchError(probes as Failure[], options.endpoints);
  options.onReached(found[0].seen.clusterId, reachedIn(found[0].seen.clusterId, found));
  return found[0];
}

/** Dials these URLs, and returns the ID of the member at each URL that leads to the given cluster. */
export async function reach(parts: SourceParts, urls: readonly string[], clusterId: bigint): Promise<Reached> {
  const found = (await Promise.all(urls.map((url) => probe(parts, url)))).filter((each) => "source" in each);
  for (const { source } of found) source.close();
  return reachedIn(clusterId, found);
}

function reachedIn(clusterId: bigint, found: readonly FoundSource[]): Reached {
  const own = found.filter(({ seen }) => seen.clusterId === clusterId);
  return new Map(own.map(({ source, seen }) => [source.endpoint, seen.status.header?.memberId ?? 0n]));
}

/** Probes the URLs of --follow, then the known members, and then the members that a leaderless member lists. */
async function probeAll(parts: SourceParts, options: SearchOptions): Promise<Probe[]> {
  const { endpoints, clusterId, members, needsOwnCluster } = options;
  const probes = await Promise.all(endpoints.map((endpoint) => probe(parts, endpoint)));
  const isEnough = (each: Probe): boolean =>
    "source" in each && (!needsOwnCluster || each.seen.clusterId === clusterId);
  const probedUrls = new Set<string>();
  while (clusterId !== 0n && !probes.some(isEnough)) {
    const listed = probes.flatMap((each) =>
      "list" in each && each.list?.clusterId === clusterId ? each.list.members : [],
    );
    const urls = otherUrls([...members, ...withList([], listed)], endpoints).filter((url) => !probedUrls.has(url));
    if (urls.length === 0) break;
    for (const url of urls) probedUrls.add(url);
    for (const each of await Promise.all(urls.map((url) => probe(parts, url)))) {
      // Never follow a different cluster that has taken over a member's address: the operator has not named it.
      if ("source" in each && each.seen.clusterId !== clusterId) {
        each.source.close();
        probes.push({ endpoint: each.source.endpoint, error: new Error("it is in another cluster"), list: undefined });
      } else probes.push(each);
    }
  }
  return probes;
}

function searchError(failures: readonly Failure[], endpoints: readonly string[]): Error {
  const given = failures.filter(({ endpoint }) => endpoints.includes(endpoint));
  const errors = given.map(({ error }) => error);
  const refusal = errors.find((error) => error instanceof SourceRefusal || error instanceof BootstrapError);
  if (refusal !== undefined) return new SourceRefusal(refusal.message, { cause: refusal });
  const briefText = (error: unknown): string => failureText(error).split(". ")[0]!;
  const list = (text: (error: unknown) => string): string =>
    failures.map((each) => `${each.endpoint}: ${(given.includes(each) ? text : briefText)(each.error)}`).join("; ");
  // Only silence or a missing leader suggests an outage. After a rejected certificate, for example, the source may
  // still be serving other clients.
  const isSilent = ({ error }: Failure): boolean =>
    isNoResponse(briefText(error)) || briefText(error) === ETCD_ERRORS.NoLeader.message;
  if (!given.every(isSilent)) return new Error(list(failureText));
  const isSlow = ({ error, isAlive }: Failure): boolean => isAlive === true && isNoResponse(briefText(error));
  const slowUrls = failures.filter(isSlow).map(({ endpoint }) => endpoint);
  const silentUrls = failures.filter((each) => isSilent(each) && !isSlow(each)).map(({ endpoint }) => endpoint);
  return new SourceUnreachable({ message: list(failureText), brief: list(briefText) }, { silentUrls, slowUrls });
}

async function probe(parts: SourceParts, endpoint: string): Promise<Probe> {
  let source: Source | undefined;
  try {
    source = new Source(endpoint, await parts.dialer.dial(endpoint), parts);
    await source.logIn();
    const seen = await source.sighting();
    const { errors, version: text } = seen.status;
    const version = parseVersion(text);
    if (
      version === undefined ||
      versionLessThan(minorVersion(version), V3_5) ||
      versionLessThan(SERVER_MINOR_VERSION, minorVersion(version))
    )
      throw new SourceRefusal(
        `${endpoint} has version ${JSON.stringify(text)}, and sources must have 3.5 to ${minorVersionText(SERVER_MINOR_VERSION)}`,
      );
    const intermediary = await source.intermediary();
    // Refuse to follow another standby. Its data may be stale, and neither this standby's lag metric nor the checks of
    // a promotion would reveal that.
    if (intermediary === "standby")
      throw new SourceRefusal(`${endpoint} is a standby itself: give --follow the URLs of its source`);
    if (intermediary === "proxy")
      throw new SourceRefusal(
        `${endpoint} is a gRPC proxy, which would hide a restore of the source: give --follow the URLs of the members`,
      );
    if (errors.some((alarm) => alarm.includes("alarm:CORRUPT"))) throw new Error("its cluster has a CORRUPT alarm");
    return { source, seen };
  } catch (error) {
    const isLeaderless = failureText(error) === ETCD_ERRORS.NoLeader.message;
    const list = isLeaderless ? await source?.members().catch(() => undefined) : undefined;
    source?.close();
    return { endpoint, error, list, isAlive: source !== undefined };
  }
}

export function failureText(error: unknown): string {
  return error instanceof GrpcError ? error.details : reasonOf(error);
}
