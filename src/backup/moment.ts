/** Points in time as operators type and read them. */
import { parseLongDuration } from "../base/text/quantities.ts";
import type { Point } from "./archive/object-names.ts";
import { ToolError } from "./tool-environment.ts";

const DATE_TIME = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|UTC|[+-]\d\d:?\d\d)?$/;

/** Parses RFC 3339, `2027-01-01 14:05` (local time) or `10m ago` to Unix milliseconds. Throws ToolError. */
export function parseMoment(text: string, nowMs: number): number {
  const trimmed = text.trim();
  const timeMs = trimmed.endsWith(" ago")
    ? nowMs - durationMs(trimmed.slice(0, -4))
    : dateTimeMs(trimmed.toUpperCase());
  if (Number.isNaN(timeMs))
    throw new ToolError(
      `invalid time ${JSON.stringify(text)}: expected 2027-01-01T14:05:00Z, "2027-01-01 14:05" (local time) or "10m ago"`,
    );
  return Math.floor(timeMs);
}

/** RFC 3339 in UTC with milliseconds, which {@link parseMoment} reads back exactly. */
export function momentText(timeMs: number): string {
  return new Date(timeMs).toISOString();
}

export function pointText({ timeMs, revision }: Point): string {
  return `${momentText(timeMs)} (revision ${revision})`;
}

function durationMs(text: string): number {
  const duration = parseLongDuration(text.trim());
  return duration.ok && duration.ns >= 0n ? Number(duration.ns) / 1e6 : Number.NaN;
}

function dateTimeMs(text: string): number {
  const [, date = "", minute, seconds = "", zone = ""] = DATE_TIME.exec(text) ?? [];
  // Date.parse() takes 30 February for a day in March.
  if (new Date(date).getUTCDate() !== Number(date.slice(8))) return Number.NaN;
  return Date.parse(`${date}T${minute}${seconds}${zone === "UTC" ? "Z" : zone}`);
}
