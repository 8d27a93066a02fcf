/**
 * Derives the members and IDs of a cluster that is restored with `restore --member` (ADR 0062). A "seat" is a planned
 * member that has no ID yet. These functions are pure.
 */
import { utf8 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { sha1Id } from "../../../base/platform.ts";
import { createMember, isStarted, type Member, memberId, membersById } from "../../../etcd/state/membership/member.ts";
import { parseUrlsMap } from "../../../etcd/state/membership/member-urls.ts";
import { sha256 } from "../archive/envelope.ts";

export type Seat = Pick<Member, "name" | "peerURLs" | "isLearner">;

export interface RestoredCluster {
  /** A digest of the database that every member starts with, as compared by --expect-state. */
  readonly state: string;
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  readonly local: Member;
}

const STATE_DIGITS = 16;
const OTHER_MEMBERS = "For other names or addresses, add --initial-cluster=NAME=PEER_URL,... with all new members.";

/** Parses the value of --initial-cluster. Throws ToolError. */
export function parseSeats(initialCluster: string): Seat[] {
  const parsed = parseUrlsMap(initialCluster);
  if (!parsed.ok) throw new ToolError(`--initial-cluster: ${parsed.reason}`);
  return [...parsed.members].map(([name, peerURLs]) => ({ name, peerURLs, isLearner: false }));
}

/** Formats members as a value for --initial-cluster. That format cannot mark a member as a learner. */
export function initialClusterOf(seats: readonly Seat[]): string {
  return seats.flatMap(({ name, peerURLs }) => peerURLs.map((url) => `${name}=${url}`)).join(",");
}

/**
 * Returns the members to restore. A member that never started is dropped: it has no name to restore it by, and would
 * count against the quorum.
 */
export function seatsOf(members: readonly Member[]): Seat[] {
  return members.filter(isStarted).map(({ name, peerURLs, isLearner }) => ({ name, peerURLs, isLearner }));
}

/**
 * Throws ToolError unless the members form a valid cluster that includes `name`. `listName` names the list's source in
 * the error message.
 */
export function requireSeat(seats: readonly Seat[], { name, listName }: { name: string; listName: string }): void {
  const list = seats.map((seat) => `${goQuote(seat.name)} (${seat.peerURLs.join(",")})`).sort();
  const refuse = (problem: string): never => {
    const known = list.length === 0 ? "" : `. Its members are ${list.join(", ")}`;
    throw new ToolError(`${listName} ${problem}${known}`).withHint(OTHER_MEMBERS);
  };
  if (seats.every(({ isLearner }) => isLearner)) refuse("names no voting member");
  if (new Set(seats.map((seat) => seat.name)).size < seats.length) refuse("has several members of one name");
  const urls = seats.flatMap(({ peerURLs }) => [...new Set(peerURLs)]);
  if (new Set(urls).size < urls.length) refuse("has several members at one peer URL");
  if (!seats.some((seat) => seat.name === name)) refuse(`has no member ${goQuote(name)}`);
}

/**
 * Derives the cluster's IDs. `contents` must cover everything that determines the restored database, apart from its
 * members. `name` must have passed {@link requireSeat}.
 */
export function restoredCluster(
  seats: readonly Seat[],
  { name, token, contents }: { readonly name: string; readonly token: string; readonly contents: unknown },
): RestoredCluster {
  const list = seats.map((seat) => JSON.stringify([seat.name, seat.peerURLs.toSorted(), seat.isLearner])).sort();
  const digest = sha256(JSON.stringify([contents, list]));
  const members = seats.map((seat) => createMember({ ...seat, id: memberId(seat.peerURLs, digest, undefined) }));
  return {
    state: digest.slice(0, STATE_DIGITS),
    clusterId: clusterIdFor(digest, token),
    members: membersById(members),
    local: members.find((member) => member.name === name)!,
  };
}

/**
 * Creates the cluster token for a restore without --initial-cluster-token: eight hex digits of Unix seconds, then the
 * eight digits of `randomHex`.
 */
export function newToken(unixMs: number, randomHex: string): string {
  return (
    Math.floor(unixMs / 1000)
      .toString(16)
      .padStart(8, "0") + randomHex
  );
}

/** Returns the time in a token from {@link newToken}, or undefined for any other token. */
export function tokenTimeMs(token: string): number | undefined {
  return /^[0-9a-f]{16}$/.test(token) ? Number.parseInt(token.slice(0, 8), 16) * 1000 : undefined;
}

/**
 * Derives the cluster ID. Its high bits are the time from {@link newToken}, so members that settle on the highest ID
 * pick the newest restore attempt.
 */
function clusterIdFor(digest: string, token: string): bigint {
  const hash = sha1Id(utf8(`${digest} ${token}`));
  const timeMs = tokenTimeMs(token);
  return timeMs === undefined ? hash : (BigInt(timeMs / 1000) << 32n) | BigInt.asUintN(32, hash);
}
