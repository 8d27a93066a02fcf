/** Reads a password from a file. */
import { readFileSync } from "node:fs";
import { detectEncoding } from "../../base/text/byte-order-mark.ts";
import { type Passwords, possiblePasswords, visibleLine } from "../../base/text/saved-password.ts";
import { readErrorText } from "./file-error.ts";

/**
 * Returns the password on the file's first line, followed by the variants of it that a login should also try. On
 * failure, it throws the error that `refusal` creates from the reason.
 */
export function readPasswordFile(path: string, refusal: (reason: string) => Error): Passwords {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw refusal(readErrorText(path, error));
  }
  const encoding = detectEncoding(bytes);
  // Keep a UTF-8 byte order mark, as etcdctl does.
  const text = new TextDecoder(encoding, { ignoreBOM: encoding === "utf-8" }).decode(bytes);
  const password = visibleLine(text);
  if (password === "") throw refusal(`the first line of ${path} is empty`);
  // etcd's etcdctl reads a UTF-16 file as UTF-8, and stores the password with its zero bytes. Try that form too.
  const lines = [text, bytes.toString()].map((each) => each.split("\n", 1)[0]!);
  return possiblePasswords(password, lines);
}
