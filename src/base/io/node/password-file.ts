/** Reads a password from a file. */
import { readFileSync } from "node:fs";
import { readErrorText } from "./file-error.ts";
import { passwordLine } from "./password-line.ts";

/** Returns the file's first line. On failure, it throws the error that `refusal` creates from the reason. */
export function readPasswordFile(path: string, refusal: (reason: string) => Error): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw refusal(readErrorText(path, error));
  }
  const password = passwordLine(bytes.values(), refusal);
  if (password === "") throw refusal(`the first line of ${path} is empty`);
  return password;
}
