/**
 * Hints for common mistakes with square brackets in a URL or an endpoint, for which Go's error messages are misleading.
 */
import { ipRefusal, isIpv4 } from "./go-address.ts";

/** Suggests a correction for a rejected address. Returns undefined if its brackets are not the cause. */
export function bracketHint(text: string): string | undefined {
  if (/^\[["' ]*\w+:\/\//.test(text) || /^[^[]*\]$/.test(text) || /\]:\d+["' ]*\]$/.test(text))
    return "write a list of URLs without brackets or quotes, separated by commas";
  const [, scheme = "", authority = ""] = /^(\w+:\/\/)?(?:[^/]*@)?([^/?#]*)/.exec(text)!;
  const [, inner, rest = ""] = /^\[([^[\]]+)\](:\d+)?$/.exec(authority) ?? [];
  if (inner !== undefined && /^[\w.-]+(:\d+)?$/.test(inner))
    return `brackets are only for IPv6 addresses: write ${scheme}${inner}${rest}`;
  if (rest !== "") return undefined;
  const bare = authority.replace(/[[\]]/g, "");
  const [, host = "", port] = /^(.*):(\d{1,5})$/.exec(bare) ?? [];
  if (isIpv6(host)) return `an IPv6 address needs brackets, with the port after them: write ${scheme}[${host}]:${port}`;
  return isIpv6(bare) ? `an IPv6 address needs brackets and a port: write ${scheme}[${bare}]:PORT` : undefined;
}

/** `reason`, followed by the hint for `text` if there is one. */
export function withBracketHint(reason: string, { text }: { readonly text: string }): string {
  const hint = bracketHint(text);
  return hint === undefined ? reason : `${reason} (${hint})`;
}

function isIpv6(text: string): boolean {
  return text.includes(":") && ipRefusal(text) === undefined && !isIpv4(text);
}
