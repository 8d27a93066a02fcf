/**
 * Reads a password from a file, a pipe or a terminal. It is the first line with all its spaces and without its line
 * end. DIVERGES: etcd's etcdctl trims the line or stores only its first word, and keeps a byte order mark (ADR 0020).
 */
import { SavedTextDecoder } from "./saved-text.ts";

/**
 * Takes one line from `bytes`, and nothing after it. If it is not text, throws the error that `refusal` makes of the
 * reason. Pass the same `decoder` for each line of one input.
 */
export function passwordLine(
  bytes: Iterator<number, undefined>,
  refusal: (reason: string) => Error,
  decoder: SavedTextDecoder = new SavedTextDecoder(),
): string {
  let line = "";
  for (let isComplete = false; !isComplete;) {
    const { done, value } = bytes.next();
    const { text, fault } = decoder.decode(Uint8Array.from(done === true ? [] : [value]), { stream: done !== true });
    if (fault !== undefined) throw refusal("the password is not text in UTF-8, or in UTF-16 with a byte order mark");
    line += text;
    isComplete = done === true || text === "\n";
  }
  // A later line has a mark of its own if several files were piped.
  return line.replace(/^\ufeff|\r*\n?$/g, "");
}
