/**
 * Whether a cluster that responds at a peer URL is the one that a member without data belongs to
 * (docs/internals/self-repair.md). An address alone proves nothing: it may be mistyped, or reused by another cluster.
 */
import { idHex, utf8 } from "../../base/bytes.ts";
import { sha1Id } from "../../base/sha1.ts";
import { staticMembers } from "./bootstrap-members.ts";
import { isStarted, type Member, memberId } from "./member.ts";

const DEFAULT_TOKEN = "etcd-cluster";

export interface Seeker {
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly initialCluster: ReadonlyMap<string, readonly string[]>;
  readonly token: string;
  /** Clusters that it has agreed to start, has begun to join, or was a member of. */
  readonly knownIds: readonly bigint[];
}

/** One response to `GET /members`. */
export interface ClusterSighting {
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  /** The responder's {@link tokenClaim}; undefined from etcd and from earlier releases. */
  readonly tokenClaim?: string | undefined;
  /** The responder's own ID; likewise. */
  readonly memberId?: bigint | undefined;
}

export interface Candidate {
  readonly clusterId: bigint;
  /** From all responses, without repeats. */
  readonly members: readonly Member[];
  /** Why it is not recognized; undefined if it is. */
  readonly doubt: string | undefined;
}

/**
 * `stated`: both sides have chosen a token. `default`: one side has the default, and may just have left the flag out.
 */
type TokenEvidence = "same" | "stated" | "default" | "none";

/** A digest of the member's --initial-cluster-token, or "" if its flags do not state one. */
export function tokenClaim(flags: {
  readonly initialClusterToken: string;
  /** Set where `auto` has put a random token in the place of the flag's. */
  readonly givenClusterToken?: string;
  readonly autoBootstrap?: boolean;
  readonly join: readonly string[];
}): string {
  const token = flags.givenClusterToken ?? flags.initialClusterToken;
  const isStated = flags.autoBootstrap === true || token !== DEFAULT_TOKEN;
  return isStated && flags.join.length === 0 ? digest(token) : "";
}

/** Whether the operator has chosen this token, and the responder was not given it. */
export function isNewToken(token: string, sighting: ClusterSighting): boolean {
  return token !== DEFAULT_TOKEN && sighting.tokenClaim !== digest(token);
}

/** One candidate for each cluster ID. A member list may be stale, so one recognized response is enough. */
export function recognize(seeker: Seeker, sightings: readonly ClusterSighting[]): Candidate[] {
  const planned = staticMembers(seeker.initialCluster, seeker.token);
  const provenIds = planned.ok ? [...seeker.knownIds, planned.clusterId] : seeker.knownIds;
  return [...new Set(sightings.map(({ clusterId }) => clusterId))].map((clusterId) => {
    const own = sightings.filter((sighting) => sighting.clusterId === clusterId);
    const members = new Map(own.flatMap((sighting) => sighting.members).map((member) => [member.id, member]));
    const token = tokenEvidence(seeker.token, own);
    const doubts = own.map((sighting) => doubtOf(seeker, sighting, token));
    const isOwn = provenIds.includes(clusterId) || doubts.includes(undefined);
    return { clusterId, members: [...members.values()], doubt: isOwn ? undefined : doubts[0] };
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

function doubtOf(seeker: Seeker, sighting: ClusterSighting, token: TokenEvidence): string | undefined {
  const listed = [...new Map(seeker.initialCluster).set(seeker.name, seeker.peerUrls)];
  const matched = listed.filter((entry) => sighting.members.some((member) => matches(entry, member)));
  const otherToken = "it has another --initial-cluster-token";
  if (matched.length === 0) return "none of its members has a name and a peer URL of --initial-cluster";
  if (token === "stated") return otherToken;
  if (matched.length > 1) return undefined;
  if (token === "default") return otherToken;
  const name = matched[0]![0];
  if (name === seeker.name) return undefined;
  // One other member in common: a cluster of one that grows, or one that was restored or recovered.
  const hasUnlisted = sighting.members.some(
    (member) => isStarted(member) && !listed.some((entry) => matches(entry, member)),
  );
  if (hasUnlisted && listed.length > 2) return `it has only ${name} in common with --initial-cluster`;
  if (token === "none" && seeker.token !== DEFAULT_TOKEN && sighting.tokenClaim === undefined)
    return `it has only ${name} in common with --initial-cluster, and shows no sign of --initial-cluster-token`;
  return undefined;
}

/** A member that was added and has not started has no name yet. */
function matches([name, urls]: readonly [string, readonly string[]], member: Member): boolean {
  return (member.name === name || !isStarted(member)) && member.peerURLs.some((url) => urls.includes(url));
}

function digest(token: string): string {
  return idHex(sha1Id(utf8(token)));
}
