/** Detects the encoding of a text file that a user saved. PowerShell, for example, redirects output as UTF-16. */

/**
 * Returns UTF-16 if the file starts with its byte order mark, or if one of the first two bytes is zero, as for an ASCII
 * character in UTF-16. Otherwise returns UTF-8. A TextDecoder for the result drops the mark.
 */
export function detectEncoding([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second) ? "utf-16be" : "utf-8";
}
