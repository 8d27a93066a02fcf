/** Formats columns and JSON lines, with control characters escaped so that they are safe on a terminal. */

import { alignedColumns } from "../../../../base/text/aligned-columns.ts";
import { escapeControls, terminalText } from "../../../../base/text/terminal-text.ts";
import { momentText } from "../../../../recovery/backup/moment.ts";
import { renderTable } from "../../../print/table.ts";

/** Formats rows of right-aligned numbers that end with a name of any length. The first row is the header. */
export function columns(format: string, rows: readonly (readonly string[])[]): string {
  const safe = rows.map((row) => row.map((cell) => terminalText(cell || "(no prefix)")));
  if (format === "table") return renderTable(safe[0]!, safe.slice(1));
  return `${alignedColumns(safe, "right").join("\n")}\n`;
}

export function originText({
  revision,
  timeMs,
}: {
  readonly revision: number;
  readonly timeMs: number | undefined;
}): string {
  return `From revision ${revision}${timeMs === undefined ? "" : ` (${momentText(timeMs)})`}`;
}

/**
 * Stored JSON text that {@link jsonLine} embeds without re-encoding it, so that its numbers, escapes and field order
 * are preserved.
 */
export class StoredJson {
  readonly text: string;

  constructor(text: string) {
    let isInString = false;
    this.text = text.replace(/\\.|"|\s+/g, (token) => {
      if (token === '"') isInString = !isInString;
      return isInString || token === '"' ? token : "";
    });
  }
}

/**
 * Formats a value as one line of JSON. A byte that is not UTF-8 is written as an escape from `\udc80` to `\udcff`, so
 * that different keys stay distinct.
 */
export function jsonLine(value: object): string {
  return `${escapeControls(jsonText(value))}\n`;
}

/** Like JSON.stringify, but also supports bigints and {@link StoredJson}. */
function jsonText(value: unknown): string {
  if (value instanceof StoredJson) return value.text;
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return JSON.stringify(value);
  if (Array.isArray(value)) return `[${value.map(jsonText).join(",")}]`;
  const fields = Object.entries(value).filter(([, field]) => field !== undefined);
  return `{${fields.map(([name, field]) => `${JSON.stringify(name)}:${jsonText(field)}`).join(",")}}`;
}
