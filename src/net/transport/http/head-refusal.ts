/**
 * Heads that node:http lets through although a proxy before it may have read them differently. Their connections end
 * with the refusal.
 */
import type { IncomingMessage } from "node:http";

/**
 * From here on Node drops fields without a word, also a `Content-Length` that it obeys (CVE-2026-58044). Its newer
 * releases refuse them.
 */
const FIELDS_MAX = 1000;

/** The status that the head deserves; undefined for one that can be served. */
export function headRefusal({ rawHeaders, headers, httpVersion }: IncomingMessage): number | undefined {
  if (rawHeaders.length >= 2 * FIELDS_MAX) return 431;
  // RFC 9112 section 3.2.
  let hosts = 0;
  for (let i = 0; i < rawHeaders.length; i += 2) if (rawHeaders[i]!.toLowerCase() === "host") hosts++;
  if (hosts > 1) return 400;
  // Section 6.1.
  const coding = headers["transfer-encoding"];
  if (coding === undefined) return undefined;
  if (httpVersion === "1.0") return 400;
  return coding.toLowerCase() === "chunked" ? undefined : 501;
}
