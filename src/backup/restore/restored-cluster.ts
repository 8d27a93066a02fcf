/** The members and IDs of a cluster that is restored in one step (ADR 0062). Pure. */
import { utf8 } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { sha1Id } from "../../base/sha1.ts";
import { createMember, isStarted, type Member, memberId, membersById } from "../../core/membership/member.ts";
import { parseUrlsMap } from "../../core/membership/member-urls.ts";
import { sha256 } from "../archive/envelope.ts";

export type Seat = Pick<Member, "name" | "peerURLs" | "isLearner">;

export interface RestoredCluster {
  /** Names the database that every member begins with. */
  readonly state: string;
  readonly clusterId: bigint;
  readonly members: readonly Member[];
  readonly local: Member;
}

const STATE_DIGITS = 16;
const OTHER_MEMBERS = "For other names or addresses, add --initial-cluster=NAME=PEER_URL,... with all new members.";

/** Throws ToolError. */
export function parseSeats(initialCluster: string): Seat[] {
  const parsed = parseUrlsMap(initialCluster);
  if (!parsed.ok) throw new ToolError(`--initial-cluster: ${parsed.reason}`);
  return [...parsed.members].map(([name, peerURLs]) => ({ name, peerURLs, isLearner: false }));
}

/** The value of --initial-cluster, which cannot name a learner. */
export function initialClusterOf(seats: readonly Seat[]): string {
  return seats.flatMap(({ name, peerURLs }) => peerURLs.map((url) => `${name}=${url}`)).join(",");
}

/** A member that never started has no name to restore it by, and would count against the quorum. */
export function seatsOf(members: readonly Member[]): Seat[] {
  return members.filter(isStarted).map(({ name, peerURLs, isLearner }) => ({ name, peerURLs, isLearner }));
}

/** Throws ToolError unless the seats make a cluster that has this member. `listName` says where they are from. */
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
 * `contents` is all that decides the restored database, apart from its members. `name` has passed {@link requireSeat}.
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

/** The token of a restore that is given none. `randomHex` has eight digits. */
export function newToken(unixMs: number, randomHex: string): string {
  return (
    Math.floor(unixMs / 1000)
      .toString(16)
      .padStart(8, "0") + randomHex
  );
}

/** It begins with the time of {@link newToken}, so members that agree on the highest ID take the newest attempt's. */
function clusterIdFor(digest: string, token: string): bigint {
  const hash = sha1Id(utf8(`${digest} ${token}`));
  return /^[0-9a-f]{16}$/.test(token) ? (BigInt(`0x${token.slice(0, 8)}`) << 32n) | BigInt.asUintN(32, hash) : hash;
}
