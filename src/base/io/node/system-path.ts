/**
 * File names are bytes to the OS, and strings in our code. Bytes that are not valid UTF-8 are escaped as `raw-text.ts`
 * describes.
 */
import { hasRawBytes, rawBytes } from "../../text/raw-text.ts";

/**
 * Converts a path for node:fs. A path with escaped bytes becomes a Buffer, because node:fs would replace them in a
 * string.
 */
export function systemPath(path: string): string | Buffer {
  return hasRawBytes(path) ? Buffer.from(rawBytes(path)) : path;
}
