/** Parses `--prefix-quota`. */
import { assert } from "../../../base/assert.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { parseSize } from "../../../base/text/quantities.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";

/**
 * Detects several limits that were joined without commas. It matches a prefix that contains a size with a unit, a
 * number before a separator, or a separator before another path. A valid prefix such as `/shard=1/` does not match.
 */
const SEVERAL_LIMITS = /=\s*[\d.]+\s*[kmgt]i?b(?![a-z])|=\s*[\d.]+\s*[a-z]*[\s;|&:+]|[\s;|]\//i;

export interface PrefixLimit {
  /** The key prefix, as a string with one character per byte. */
  readonly prefix: string;
  readonly limitBytes: number;
}

export type ParsedLimits =
  { readonly ok: true; readonly limits: readonly PrefixLimit[] } | { readonly ok: false; readonly reason: string };

/**
 * Parses items of the form `PREFIX=SIZE`. On failure, `reason` is worded to follow the flag's name in an error message.
 */
export function parsePrefixLimits(
  items: readonly string[],
  quotaBytes: number = Number.POSITIVE_INFINITY,
): ParsedLimits {
  const limits: (PrefixLimit & { readonly shown: string })[] = [];
  const refused = (reason: string): ParsedLimits => ({ ok: false, reason });
  for (const item of items.filter((each) => each !== "")) {
    const shown = `"${terminalText(item)}"`;
    const equals = item.lastIndexOf("=");
    if (equals <= 0) return refused(`must be PREFIX=SIZE, such as /team-a/=500MB, not ${shown}`);
    const mistake = prefixMistake(item.slice(0, equals));
    if (mistake !== undefined) return refused(`${shown} ${mistake}`);
    const size = parseSize(item.slice(equals + 1));
    if (!size.ok) return refused(`${shown} has an invalid size: ${size.reason}`);
    if (size.bytes === 0) return refused(`${shown} must have a size above 0`);
    if (size.bytes > quotaBytes) return refused(`${shown} exceeds --quota-backend-bytes (${quotaBytes})`);
    limits.push({ prefix: latin1(utf8(item.slice(0, equals))), limitBytes: size.bytes, shown });
  }
  for (const inner of limits)
    for (const outer of limits.filter((each) => each !== inner && inner.prefix.startsWith(each.prefix))) {
      if (inner.prefix === outer.prefix) return refused(`names a prefix twice: ${inner.shown} and ${outer.shown}`);
      if (inner.limitBytes > outer.limitBytes)
        return refused(`${inner.shown} exceeds ${outer.shown}, which contains it`);
    }
  return { ok: true, limits };
}

/**
 * Describes a likely typo in a prefix. Any byte string is a valid prefix, so a mistyped one would silently limit
 * nothing.
 */
function prefixMistake(prefix: string): string | undefined {
  if (/^\s|\s$/.test(prefix)) return "has a space around its prefix";
  if (SEVERAL_LIMITS.test(prefix)) return "looks like several limits; separate them with commas: /a/=5MB,/b/=3MB";
  if (prefix.endsWith("=")) return 'has a doubled "="; write PREFIX=SIZE with one';
  if (/\*\/?$/.test(prefix))
    return 'has a "*", which is no wildcard here; remove it, as a prefix covers all keys under it';
  return undefined;
}

/** The limits of settings that have been validated. */
export function prefixLimits({ prefixQuota }: { readonly prefixQuota: readonly string[] }): readonly PrefixLimit[] {
  const parsed = parsePrefixLimits(prefixQuota);
  assert(parsed.ok, "--prefix-quota was checked before the start");
  return parsed.limits;
}
