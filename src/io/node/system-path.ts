/** Names of files are bytes. Here they are text, with those that are not UTF-8 as `base/text/raw-text.ts` says. */
import { hasRawBytes, rawBytes } from "../../base/text/raw-text.ts";

/** The path for node:fs, which would replace such bytes in a string. */
export function systemPath(path: string): string | Buffer {
  return hasRawBytes(path) ? Buffer.from(rawBytes(path)) : path;
}
