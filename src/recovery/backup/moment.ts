/** Parses and formats the points in time that operators give to backup commands. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { parseLongDuration } from "../../base/text/quantities.ts";

const DATE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:[.,]\d+)?)? ?(Z|UTC|GMT|[+-]\d\d(?::?\d\d)?)?$/;
/**
 * Matches Unix seconds from 1973 to 2286, so that neither a date like 20270101 nor milliseconds are mistaken for
 * seconds.
 */
const UNIX_SECONDS = /^@?(\d{9,10})(?:\.(\d+))?$/;
const UNIT_WORD = /(sec(?:ond)?|min(?:ute)?|hour|hr|day)s?/g;

/**
 * Parses RFC 3339, `2027-01-01 14:05` (local time), Unix seconds, `10m ago` or `10 minutes ago` to Unix milliseconds.
 * Throws ToolError.
 */
export function parseMoment(text: string, nowMs: number): number {
  const trimmed = text.trim().replace(/\s+/g, " ");
  const [, seconds, fraction = ""] = UNIX_SECONDS.exec(trimmed) ?? [];
  if (seconds !== undefined) return Number(seconds + fraction.padEnd(3, "0").slice(0, 3));
  if (!Number.isNaN(dateTimeMs(`${trimmed} 00:00`)))
    throw new ToolError(
      `invalid time ${JSON.stringify(text)}: a date alone is ambiguous; write "${trimmed} 00:00" for the start of that day ` +
        `or "${trimmed} 23:59:59.999" for its end (local time; add Z for UTC)`,
    );
  const timeMs = / ago$/i.test(trimmed) ? nowMs - durationMs(trimmed.slice(0, -4)) : dateTimeMs(trimmed.toUpperCase());
  if (Number.isNaN(timeMs))
    throw new ToolError(
      `invalid time ${JSON.stringify(text)}: expected 2027-01-01T14:05:00Z, "2027-01-01 14:05" (local time), Unix seconds or "10m ago"`,
    );
  return Math.floor(timeMs);
}

/** Like {@link parseMoment}, but a duration such as `10m` needs no "ago". */
export function parseSince(text: string, nowMs: number): number {
  const agoMs = durationMs(text.trim());
  return /[a-z]/i.test(text) && agoMs >= 0 ? Math.floor(nowMs - agoMs) : parseMoment(text, nowMs);
}

/** Formats a time as RFC 3339 in UTC with milliseconds, which {@link parseMoment} reads back exactly. */
export function momentText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

export function pointText({ timeMs, revision }: { readonly timeMs: number; readonly revision: number }): string {
  return `${momentText(timeMs)} (revision ${revision})`;
}

function durationMs(text: string): number {
  const compact = text
    // Lowercase only whole words. A single `M` stays uppercase and is rejected, because it may mean months.
    .replace(/[a-z]{2,}/gi, (word) => word.toLowerCase())
    .replace(/^an? /i, "1")
    .replace(
      /^(\d+) ?(?:weeks?|w)(?:,? ?(?:and )?(\d+) ?d(?:ays?)?)?/,
      (_, weeks, days = 0) => `${7 * weeks + Number(days)}d`,
    )
    .replace(UNIT_WORD, (word) => word[0]!)
    .replace(/(?<=\d) (?=[a-z])|(?<=[a-z]),? (?:and )?(?=\d)/g, "");
  const duration = parseLongDuration(compact);
  return duration.ok && duration.ns >= 0n ? Number(duration.ns) / 1e6 : Number.NaN;
}

function dateTimeMs(text: string): number {
  const [, date = "", minute, seconds = "", zone = ""] = DATE_TIME.exec(text) ?? [];
  // Reject days that do not exist. Date.parse() would read 30 February as a day in March.
  if (new Date(date).getUTCDate() !== Number(date.slice(8))) return Number.NaN;
  const offset = zone.replace(/UTC|GMT/, "Z").replace(/^[+-]\d\d$/, "$&:00");
  return Date.parse(`${date}T${minute}${seconds.replace(",", ".")}${offset}`);
}
