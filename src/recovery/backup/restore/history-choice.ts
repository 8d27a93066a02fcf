/**
 * The error for a command that could mean any of several backup histories. It describes each candidate, so that the
 * operator can choose one with --history.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { inlineCommand, type PrintedCommand } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import type { Catalog, History } from "../archive/catalog.ts";
import { beganEmpty } from "../lineage/inferred-claims.ts";
import { type Lineage, parentOf } from "../lineage/lineage.ts";
import { pointText } from "../moment.ts";

export const SEVERAL_LINEAGES = "the archive holds histories that do not continue each other";

export interface Candidate {
  readonly id: string;
  readonly description: readonly string[];
  /**
   * Why the command would fail with this backup history. If set, the candidate is described, but no command is
   * suggested for it.
   */
  readonly obstacle: string | undefined;
}

/**
 * The operator must choose a backup history. A caller that knows its own command can suggest one command per candidate
 * with {@link withCommands}.
 */
export class HistoryChoiceError extends ToolError {
  readonly reason: string;
  readonly candidates: readonly Candidate[];

  /** The default `obstacleOf` assumes that the command needs the newest state of the backup history. */
  constructor(
    reason: string,
    catalog: Pick<Catalog, "lineage">,
    histories: readonly History[],
    obstacleOf: (history: History) => string | undefined = endObstacle,
  ) {
    const candidates = histories.map((history) => ({
      id: history.id,
      description: describe(catalog.lineage, history),
      obstacle: obstacleOf(history),
    }));
    super(choiceText(reason, candidates));
    this.reason = reason;
    this.candidates = candidates;
  }

  withCommands(commandFor: (history: string) => PrintedCommand): ToolError {
    return new ToolError(choiceText(this.reason, this.candidates, commandFor));
  }

  /** Formats the error as a single line for the logger, with commands in backquotes. */
  oneLine(commandFor: (history: string) => PrintedCommand): string {
    const choices = this.candidates.map(({ id, description, obstacle }) =>
      obstacle === undefined
        ? `For the history ${description.join(", ")}, run ${inlineCommand(commandFor(id))}`
        : `In the history ${description.join(", ")}, ${obstacle.replace(/\n */g, "; ")}`,
    );
    return [this.reason, ...choices].join(". ");
  }
}

function endObstacle({ isEndDamaged, periods, problems }: History): string | undefined {
  if (isEndDamaged) return ["the newest state cannot be restored", ...problems].join("\n  ");
  return periods.length === 0 ? "there is no complete base" : undefined;
}

function choiceText(
  reason: string,
  candidates: readonly Candidate[],
  commandFor?: (history: string) => PrintedCommand,
): string {
  const lines = candidates.flatMap(({ id, description, obstacle }) => [
    `  ${id}`,
    ...description.map((line) => `    ${line}`),
    ...(obstacle === undefined ? [] : `in this history, ${obstacle}`.split("\n").map((line) => `    ${line}`)),
    ...(commandFor === undefined || obstacle !== undefined ? [] : [`      ${shellCommand(commandFor(id))}`]),
  ]);
  const hasChoice = candidates.some(({ obstacle }) => obstacle === undefined);
  return [`${reason}; ${hasChoice ? "choose one with --history" : "no history can be used"}:`, ...lines].join("\n");
}

function describe(lineage: Lineage, { id, periods, end, bytes, bases }: History): string[] {
  const from = periods[0]?.from;
  const newestBase = bases.at(-1);
  const sizes = `${humanBytes(bytes)} in all${newestBase ? `, newest base ${humanBytes(newestBase.bytes)}` : ""}`;
  return [
    `${from === undefined ? "not restorable," : `from ${pointText(from)}`} until ${pointText(end)}`,
    [sizes, ...originTexts(lineage, id)].join("; "),
  ];
}

/** Describes how a backup history started, which history supersedes it, and whether it grew after being superseded. */
export function originTexts({ outlines, links, heads }: Lineage, id: string): string[] {
  const outline = outlines.find((each) => each.id === id);
  if (outline === undefined) return [];
  const parent = parentOf(outline);
  const texts: string[] = [];
  if (parent !== undefined) texts.push(`restored from ${parent.history} at revision ${parent.revision}`);
  else if (beganEmpty(outline)) texts.push(outline === outlines[0] ? "the first backup" : "began empty");
  const claimants = links.filter((link) => link.history === id && link.relation !== "twin");
  const current = claimants.findLast(({ isInForce }) => isInForce);
  const verb =
    current?.relation === "rejected" ? "set aside for" : current?.isUncertain ? "followed by" : "continued by";
  if (current !== undefined) texts.push(`${verb} ${current.claimant}`);
  else if (heads.includes(id) && claimants.some(({ end }) => end.index < outline.end.index))
    texts.push(`went on after revision ${claimants.at(-1)!.end.revision}, where it had been replaced`);
  return texts;
}
