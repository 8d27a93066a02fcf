/** Chooses the member of the source to read from. */

import { idHex } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { minorVersion, minorVersionText, parseVersion, versionLessThan } from "../../base/text/semver.ts";
import { SERVER_MINOR_VERSION, V3_5 } from "../../core/version/server-version.ts";
import { isUnanswered } from "../../net/transport/client/connection-advice.ts";
import { GrpcError } from "../../net/transport/client/grpc-error.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { SourceRefusal, SourceUnreachable } from "./follow-errors.ts";
import { Source, type SourceParts } from "./source.ts";

export interface FoundSource {
  readonly source: Source;
  readonly seen: Awaited<ReturnType<Source["sighting"]>>;
}

export interface SourceWishes {
  readonly endpoints: readonly string[];
  /** The cluster of the copy; 0 if there is none. */
  readonly clusterId: bigint;
  /** The endpoint that failed last. */
  readonly failed?: string | undefined;
}

/**
 * Prefers the cluster of the copy, and then a member that does not lead: a hash holds up the writes of etcd. Only members
 * with a quorum count. Rejects with SourceRefusal if one responds and none can be used.
 */
export async function findSource(parts: SourceParts, wishes: SourceWishes): Promise<FoundSource> {
  const { endpoints, clusterId, failed } = wishes;
  const probes = await Promise.allSettled(endpoints.map((endpoint) => probe(parts, endpoint)));
  const rank = ({ source, seen }: FoundSource): number =>
    4 * Number(seen.clusterId !== clusterId) +
    2 * Number(source.endpoint === failed) +
    Number(seen.status.leader === seen.status.header?.memberId);
  const found = probes
    .flatMap((each) => (each.status === "fulfilled" ? each.value : []))
    .sort((a, b) => rank(a) - rank(b));
  const isMixed = clusterId === 0n && new Set(found.map(({ seen }) => seen.clusterId)).size > 1;
  for (const { source } of found.slice(isMixed ? 0 : 1)) source.close();
  if (isMixed) {
    const clusters = found.map(({ source, seen }) => `${source.endpoint} is in ${idHex(seen.clusterId)}`);
    throw new SourceRefusal(`--follow names members of several clusters: ${clusters.join(", ")}`);
  }
  if (found[0] !== undefined) return found[0];
  const errors = probes.map((each) => (each as PromiseRejectedResult).reason as unknown);
  const refusal = errors.find((error) => error instanceof SourceRefusal || error instanceof BootstrapError);
  if (refusal !== undefined) throw new SourceRefusal(refusal.message, { cause: refusal });
  const reasons = errors.map(failureText);
  const briefs = reasons.map((reason) => reason.split(". ")[0]!);
  const list = (texts: readonly string[]): string => texts.map((text, i) => `${endpoints[i]}: ${text}`).join("; ");
  // A refused certificate, for one, says nothing about whether the source still serves others.
  if (!briefs.every((text) => isUnanswered(text) || text === ETCD_ERRORS.NoLeader.message))
    throw new Error(list(reasons));
  throw new SourceUnreachable({ message: list(reasons), brief: list(briefs) });
}

async function probe(parts: SourceParts, endpoint: string): Promise<FoundSource> {
  const source = new Source(endpoint, await parts.dialer.dial(endpoint), parts);
  try {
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
    // Its copy may be stale, which neither the lag nor a promotion would show.
    if (await source.isFollower())
      throw new SourceRefusal(`${endpoint} is a standby itself: give --follow the URLs of its source`);
    if (errors.some((alarm) => alarm.includes("alarm:CORRUPT"))) throw new Error("its cluster has a CORRUPT alarm");
    return { source, seen };
  } catch (error) {
    source.close();
    throw error;
  }
}

export function failureText(error: unknown): string {
  return error instanceof GrpcError ? error.details : reasonOf(error);
}
