/**
 * Decides whether a cluster that responds at a peer URL is the one that a member without data (the "seeker") belongs to
 * (docs/internals/self-repair.md). An address alone proves nothing: it may be mistyped, or reused by another cluster.
 */
import { idHex, utf8 } from "../../../base/bytes.ts";
import { sha1Id } from "../../../base/platform.ts";
import { staticMembers } from "../../../etcd/state/membership/bootstrap-members.ts";
import { isStarted, type Member, memberId } from "../../../etcd/state/membership/member.ts";

const DEFAULT_TOKEN = "etcd-cluster";

export interface Seeker {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly token: string;
  /** The IDs of clusters that this member has agreed to start, has started to join, or was a member of. */
  readonly knownIds: readonly bigint[];
}

/** A time during which a member did not run. Both ends are ages, so that no two clocks have to agree. */
export interface Absence {
  readonly memberId: bigint;
  readonly fromAgeMs: number;
  readonly toAgeMs: number;
}

/** One response to `GET /members`. */
export interface ClusterSighting {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  /** The responder's {@link tokenClaim}. Undefined if the responder is etcd. */
  readonly tokenClaim?: string | undefined;
  /** The responder's member ID. Undefined if the responder is etcd. */
  readonly memberId?: bigint | undefined;
  /** What the responder has seen of its missing peers. Empty if the responder is etcd. */
  readonly absences?: readonly Absence[];
}

export interface Candidate {
  readonly clusterId: bigint;
  /** The cluster's members, merged from all responses, without duplicates. */
  readonly members: readonly Member[];
  /** The reason why this cluster is not recognized as the member's own. Undefined if it is recognized. */
  readonly doubt: string | undefined;
}

/**
 * How this member's --initial-cluster-token compares with a cluster's. `same`: they match. `stated`: both sides set a
 * token explicitly, and they differ. `default`: they differ, but one side has the default token and may just have
 * omitted the flag. `none`: the cluster's token is unknown.
 */
type TokenEvidence = "same" | "stated" | "default" | "none";

/** Returns a digest of the member's --initial-cluster-token, or "" if its flags do not state a token. */
export function tokenClaim(flags: {
  readonly initialClusterToken: string;
  /** The flag's own value, if --initial-cluster-state=auto has replaced `initialClusterToken` with a random token. */
  readonly givenClusterToken?: string;
  readonly autoBootstrap?: boolean;
  readonly join: readonly string[];
}): string {
  const token = flags.givenClusterToken ?? flags.initialClusterToken;
  const isStated = flags.autoBootstrap === true || token !== DEFAULT_TOKEN;
  return isStated && flags.join.length === 0 ? digest(token) : "";
}

/** True if `token` is not the default, and the responding member does not report the same token. */
export function isNewToken(token: string, sighting: ClusterSighting): boolean {
  return token !== DEFAULT_TOKEN && sighting.tokenClaim !== digest(token);
}

/**
 * Groups the responses into one candidate per cluster ID. A member list may be stale, so one recognized response is
 * enough to recognize a cluster.
 */
export function recognize(seeker: Seeker, sightings: readonly ClusterSighting[]): Candidate[] {
  const planned = staticMembers(seeker.initialCluster, seeker.token);
  const provenIds = planned.ok ? [...seeker.knownIds, planned.clusterId] : seeker.knownIds;
  return [...new Set(sightings.map(({ clusterId }) => clusterId))].map((clusterId) => {
    const own = sightings.filter((sighting) => sighting.clusterId === clusterId);
    const members = new Map(own.flatMap((sighting) => sighting.members).map((member) => [member.id, member]));
    const token = tokenEvidence(seeker.token, own);
    const mismatches = own.map((sighting) => mismatchOf(seeker, sighting, token));
    const isOwn = provenIds.includes(clusterId) || mismatches.includes(undefined);
    return { clusterId, members: [...members.values()], doubt: isOwn ? undefined : mismatches[0] };
  });
}

function tokenEvidence(token: string, sightings: readonly ClusterSighting[]): TokenEvidence {
  const claims = sightings.flatMap((sighting) => sighting.tokenClaim || []);
  // The ID of a founding member is a hash of its peer URLs and the token.
  const isFoundedWith = (candidate: string): boolean =>
    sightings.some(({ members }) =>
      members.some(({ id, peerURLs }) => id === memberId(peerURLs, candidate, undefined)),
    );
  if (claims.includes(digest(token)) || isFoundedWith(token)) return "same";
  if (token !== DEFAULT_TOKEN && claims.some((claim) => claim !== digest(DEFAULT_TOKEN))) return "stated";
  return claims.length > 0 || isFoundedWith(DEFAULT_TOKEN) ? "default" : "none";
}

function mismatchOf(seeker: Seeker, sighting: ClusterSighting, token: TokenEvidence): string | undefined {
  const listed = [...new Map(seeker.initialCluster).set(seeker.name, seeker.peerUrls)];
  const matched = listed.filter((entry) => sighting.members.some((member) => matches(entry, member)));
  const otherToken = "it has another --initial-cluster-token";
  if (matched.length === 0) return "none of its members has a name and a peer URL of --initial-cluster";
  if (token === "stated") return otherToken;
  if (matched.length > 1) return undefined;
  if (token === "default") return otherToken;
  const name = matched[0]![0];
  if (name === seeker.name) return undefined;
  // Exactly one entry of --initial-cluster matches a member of this cluster, and it is not the seeker's own. That is
  // weak evidence, but expected of a growing single-member cluster, or of a restored or recovered cluster.
  const hasUnlisted = sighting.members.some(
    (member) => isStarted(member) && !listed.some((entry) => matches(entry, member)),
  );
  if (hasUnlisted && listed.length > 2) return `it has only ${name} in common with --initial-cluster`;
  if (token === "none" && seeker.token !== DEFAULT_TOKEN && sighting.tokenClaim === undefined)
    return `it has only ${name} in common with --initial-cluster, and shows no sign of --initial-cluster-token`;
  return undefined;
}

/**
 * Whether an --initial-cluster entry refers to `member`. A member that was added but has not started has no name yet,
 * so only its peer URLs are compared.
 */
function matches([name, urls]: readonly [string, readonly string[]], member: Member): boolean {
  return (member.name === name || !isStarted(member)) && member.peerURLs.some((url) => urls.includes(url));
}

function digest(token: string): string {
  return idHex(sha1Id(utf8(token)));
}
