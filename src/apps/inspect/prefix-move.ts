/** Warns about a misplaced slash when a key's prefix is replaced. Shared by import, copy and rename. */
import { concatBytes } from "../../base/bytes.ts";
import { terminalText } from "../../base/text/terminal-text.ts";

const SLASH = 0x2f;

/**
 * Returns a warning if replacing the prefix `from` of `key` with `to` drops or doubles the slash between two path
 * segments.
 */
export function separatorWarning({ from, to, key }: Record<"from" | "to" | "key", Uint8Array>): string | undefined {
  const rest = key.subarray(from.length);
  if (to.length === 0 || rest.length === 0) return undefined;
  const [hadSlash, hasSlash, restHasSlash] = [from.at(-1) === SLASH, to.at(-1) === SLASH, rest[0] === SLASH];
  const result = (): string => `${terminalText(key)} becomes ${terminalText(concatBytes([to, rest]))}`;
  if (hadSlash && !hasSlash) return `${result()}, because only the old prefix ends with a slash`;
  if (!hadSlash && hasSlash && restHasSlash) return `${result()}, because only the new prefix ends with a slash`;
  return undefined;
}
