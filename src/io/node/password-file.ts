/** Files that hold a password. */
import { readFileSync } from "node:fs";
import { markedEncoding } from "../../base/text/byte-order-mark.ts";
import { type Passwords, possiblePasswords, visibleLine } from "../../base/text/saved-password.ts";
import { readErrorText } from "./file-error.ts";

/**
 * The first line, then the other passwords that a login should try for it. Throws what `refusal` makes of the reason.
 */
export function readPasswordFile(path: string, refusal: (reason: string) => Error): Passwords {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw refusal(readErrorText(path, error));
  }
  const encoding = markedEncoding(bytes);
  // etcdctl keeps the byte order mark of UTF-8.
  const text = new TextDecoder(encoding, { ignoreBOM: encoding === "utf-8" }).decode(bytes);
  const password = visibleLine(text);
  if (password === "") throw refusal(`the first line of ${path} is empty`);
  // etcd's etcdctl reads UTF-16 as UTF-8, and stores it with its zero bytes.
  const lines = [text, bytes.toString()].map((each) => each.split("\n", 1)[0]!);
  return possiblePasswords(password, lines);
}
