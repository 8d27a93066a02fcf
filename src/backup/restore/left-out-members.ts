/**
 * Rejects a one-step restore (`restore --member`) whose source lacks some of the cluster's current members, because
 * those could keep running as a second cluster. These functions are pure.
 */
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import type { PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { isStarted, type Member } from "../../core/membership/member.ts";
import type { Evidence } from "./old-data.ts";
import { initialClusterOf, type Seat, seatsOf } from "./restored-cluster.ts";

interface SourceMembers {
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
  /** The source's cluster ID in hexadecimal, if known. */
  readonly clusterId: string | undefined;
}

interface Request {
  readonly name: string;
  readonly commandWith: (initialCluster: string) => PrintedCommand;
}

/**
 * Throws ToolError if the old data lists members that the source lacks. Members are matched by name, because
 * replacements and restores change their IDs.
 */
export function requireNoMemberLeftOut(old: Evidence, source: SourceMembers, { name, commandWith }: Request): void {
  const isOldCluster = source.clusterId !== undefined && old.owner?.clusterId.toString(16) === source.clusterId;
  if (!isOldCluster && !old.members.some((a) => source.members.some((b) => isSame(a, b)))) return;
  const seats = seatsOf(source.members);
  // Skip members that the source has removed: the old data may be older than the source.
  const current = old.members.filter((member) => isStarted(member) && !source.removedIds.has(member.id));
  const lacking = current.filter((member) => !seats.some((seat) => seat.name === member.name));
  if (lacking.length === 0) return;
  const names = lacking
    .map((member) => goQuote(member.name))
    .sort()
    .join(", ");
  const own = current.some((member) => member.name === name) ? [] : seats.filter((seat) => seat.name === name);
  const commandText = (list: readonly Seat[]): string =>
    `  ${shellCommand(commandWith(initialClusterOf(list.toSorted((a, b) => (a.name < b.name ? -1 : 1)))))}`;
  throw new ToolError(
    [
      `this machine's old data lists members that the source lacks: ${names}. They could go on as a second cluster.`,
      "To restore all of today's members, as voters, begin again with:",
      commandText([...current, ...own]),
      `To restore only the source's members, stop ${names}, empty their data directories, and begin again with:`,
      commandText(seats),
    ].join("\n"),
  );
}

function isSame(a: Member, b: Member): boolean {
  return a.id === b.id || (a.name === b.name && a.peerURLs.some((url) => b.peerURLs.includes(url)));
}
