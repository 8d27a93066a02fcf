/**
 * Compares the source's members with today's, for a restore with --member. A member that the cluster has since removed
 * is left out, because it would count against the quorum. A source that lacks some of today's members is rejected,
 * because those could keep running as a second cluster. These functions are pure.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import type { PrintedCommand } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import { isStarted, type Member } from "../../../etcd/state/membership/member.ts";
import type { Evidence } from "./old-data.ts";
import type { LaterChanges } from "./restore-options.ts";
import { initialClusterOf, type Seat, seatsOf } from "./restored-cluster.ts";

interface SourceMembers {
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
  /** The source's cluster ID in hexadecimal, if known. */
  readonly clusterId: string | undefined;
  readonly later: LaterChanges | undefined;
}

interface Request {
  readonly name: string;
  readonly expectedState: string | undefined;
  readonly commandWith: (initialCluster: string) => PrintedCommand;
}

/**
 * Returns the members to restore, and those that were removed. `known` is the old data, newest first. Members are
 * matched by name and peer URL, because replacements and restores change their IDs. Throws ToolError with a command for
 * each choice if the operator must choose.
 */
export function presentMembers(
  source: SourceMembers,
  known: readonly Evidence[],
  { name, expectedState, commandWith }: Request,
): { readonly seats: readonly Seat[]; readonly removed: readonly Member[] } {
  const old = known.find((each) => each.members.length > 0);
  const isOldCluster = source.clusterId !== undefined && old?.owner?.clusterId.toString(16) === source.clusterId;
  const isRelated = isOldCluster || old?.members.some((a) => source.members.some((b) => isSame(a, b))) === true;
  const removedIds = [source, source.later, ...known].flatMap((each) => [...(each?.removedIds ?? [])]);
  // The old data may be older than the source, or than a removal that the archive holds.
  const today = [...(isRelated ? old!.members : []), ...(source.later?.added ?? [])].filter(
    ({ id }) => !removedIds.includes(id),
  );
  const started = source.members.filter(isStarted);
  const isReplaced = (member: Member): boolean =>
    today.some((each) => each.name === member.name || sharesUrl(each, member));
  const removed = started.filter((member) => removedIds.includes(member.id) && !isReplaced(member));
  const seats = seatsOf(started.filter((member) => !removed.includes(member)));
  const current = today.filter(isStarted);
  const lacking = current.filter((member) => !started.some((each) => each.name === member.name));
  const own = seatsOf(started).filter((seat) => seat.name === name);
  const commandText = (list: readonly Seat[]): string => {
    const all = list.some((seat) => seat.name === name) ? list : [...list, ...own];
    return `  ${shellCommand(commandWith(initialClusterOf(all.toSorted((a, b) => (a.name < b.name ? -1 : 1)))))}`;
  };
  if (lacking.length > 0)
    throw new ToolError(
      [
        `this machine's old data lists members that the source lacks: ${namesOf(lacking)}. They could go on as a second cluster.`,
        "To restore all of today's members, as voters, begin again with:",
        commandText(current),
        `To restore only the source's members, stop ${namesOf(lacking)}, empty their data directories, and begin again with:`,
        commandText(seats),
      ].join("\n"),
    );
  // The other machines learn of a removal through --initial-cluster, which cannot mark a learner. With --expect-state,
  // the first machine has already decided without knowing of it.
  const canLeaveOut =
    expectedState === undefined &&
    seats.some((seat) => seat.name === name) &&
    !seats.some(({ isLearner }) => isLearner);
  if (removed.length === 0 || canLeaveOut) return { seats, removed };
  throw new ToolError(
    [
      `the source has members that the cluster has since removed: ${namesOf(removed)}.`,
      "To restore this member and those that are left, as voters, begin again with:",
      commandText(seats),
      "To restore all of the source's members, as voters, begin again with:",
      commandText(seatsOf(started)),
    ].join("\n"),
  );
}

function namesOf(members: readonly Member[]): string {
  return members
    .map((member) => goQuote(member.name))
    .sort()
    .join(", ");
}

function sharesUrl(a: Member, b: Member): boolean {
  return a.peerURLs.some((url) => b.peerURLs.includes(url));
}

function isSame(a: Member, b: Member): boolean {
  return a.id === b.id || (a.name === b.name && sharesUrl(a, b));
}
