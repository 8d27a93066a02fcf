/**
 * Output and progress of the backup commands. `recovery/backup/archive/catalog.ts` defines backup histories, bases and
 * segments.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import type { Clock } from "../../base/io/clock.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { terminalLines } from "../../base/text/terminal-text.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import type { Lineage } from "../../recovery/backup/lineage/lineage.ts";
import { SEVERAL_LINEAGES } from "../../recovery/backup/restore/history-choice.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { ExitCode } from "../cobra/program.ts";
import { Progress } from "../etcdctl/terminal/progress.ts";

/**
 * Returns a function that renders a result as JSON or as lines of text, according to --write-out. Throws for other
 * formats, so call it before the command does any work.
 */
export function resultFormat(flags: FlagSet): (json: unknown, lines: readonly string[]) => string {
  const format = flags.text("write-out");
  if (format === "json") return (json) => `${JSON.stringify(json)}\n`;
  if (format === "simple" || format === "table") return (_json, lines) => `${terminalLines(lines.join("\n"))}\n`;
  throw new ToolError("unsupported output format: use simple or json", ExitCode.BadFeature);
}

/** Shows a progress line on a terminal while `work` runs. */
export async function withProgress<T>(clock: Clock, work: (show: (text: string) => void) => Promise<T>): Promise<T> {
  const progress = new Progress(clock);
  try {
    return await work((text) => progress.show(text));
  } finally {
    progress.end();
  }
}

/**
 * Prefixes the first 20 lines with a label, and replaces the rest with their count. For lists that can have one line
 * per archive object.
 */
export function firstLines(label: string, lines: readonly string[]): string[] {
  const shown = lines.slice(0, 20).map((line) => `${label}: ${line}`);
  return lines.length > shown.length
    ? [...shown, `... and ${lines.length - shown.length} more; -w json lists all`]
    : shown;
}

/** Returns a warning if several backup histories could hold the newest state, with the command that chooses each. */
export function conflictLines({ heads }: Pick<Lineage, "heads">, url: string): string[] {
  if (heads.length < 2) return [];
  return [
    `warning: ${SEVERAL_LINEAGES}, so a restore needs --history. To choose once, run one of:`,
    ...heads.map(
      (id) => `  ${shellCommand(changing`etcdutl backup choose ${absoluteArchiveUrl(url)} --history=${id}`)}`,
    ),
  ];
}
