/** The encoding of a text file that a user saved. PowerShell, for one, redirects output as UTF-16. */

/**
 * UTF-16 if a byte order mark says so, or the zero byte of a first character in ASCII; otherwise UTF-8. A TextDecoder
 * for the result drops the mark.
 */
export function markedEncoding([first, second]: Uint8Array): "utf-8" | "utf-16le" | "utf-16be" {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return "utf-16le";
  return (first === 0xfe && second === 0xff) || (first === 0 && second) ? "utf-16be" : "utf-8";
}
