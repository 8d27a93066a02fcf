/**
 * Reads a password from a file, a pipe or a terminal. It is the first line with all its spaces and without its line
 * end. DIVERGES: etcd's etcdctl trims the line or stores only its first word, and keeps a byte order mark (ADR 0020).
 */

/** Decodes the first line. If it is not text in this encoding, throws the error that `refusal` makes of the reason. */
export function passwordLine(bytes: Uint8Array, encoding: string, refusal: (reason: string) => Error): string {
  const line = new TextDecoder(encoding).decode(bytes).split("\n", 1)[0]!.replace(/\r+$/, "");
  // Every undecodable byte becomes U+FFFD, so different passwords would be the same.
  if (line.includes("\ufffd") || line.includes("\0")) throw refusal("the password is not text in UTF-8 or UTF-16");
  return line;
}
