/**
 * The checksum of a marker: the CRC32C of its text, as a last word, or as the last field of a JSON object.
 *
 *   8e9e05c52164694d 155 0 0 crc32c:1c291ca3
 *   {"forced":"8e9e05c52164694d","checksum":"crc32c:5d2b6f4a"}
 *
 * etcd-ts up to 0.3.0 wrote no checksums. Text that contains neither "checksum" nor "crc32c" is therefore accepted.
 */
import { utf8 } from "../../base/bytes.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { isUnreadable } from "../../base/io/uncached.ts";
import { crc32c } from "../../etcd/disk/crc32c.ts";
import { readSmallFile } from "../../etcd/disk/small-file.ts";
import type { Marker } from "../rules/facts.ts";

export function withChecksum(text: string): string {
  const sum = `crc32c:${crc32c(utf8(text), 0).toString(16).padStart(8, "0")}`;
  return text.endsWith("}") ? `${text.slice(0, -1)},"checksum":"${sum}"}` : `${text} ${sum}`;
}

/** Returns the text without its checksum, or undefined if the checksum is wrong. */
export function verified(stored: string): string | undefined {
  if (!/"checksum":|[ "]crc32c:/.test(stored)) return stored;
  const text = stored.replace(/,"checksum":"crc32c:\w{8}"(})$| crc32c:\w{8}$/, "$1");
  return withChecksum(text) === stored ? text : undefined;
}

/**
 * Reads a file with one checked text in each line, and returns the first that is intact. EIO results in the state
 * `unreadable`; any other I/O error rejects with FileError.
 */
export async function readChecked<T>(
  fileSystem: FileSystem,
  path: string,
  parse: (text: string) => T | undefined,
): Promise<Marker<T>> {
  try {
    const stored = await readSmallFile(fileSystem, path);
    if (stored === undefined) return { state: "absent", value: undefined };
    for (const line of stored.split("\n")) {
      const text = verified(line.trimEnd());
      const value = text === undefined ? undefined : parse(text);
      if (value !== undefined) return { state: "intact", value };
    }
    return { state: "damaged", value: undefined };
  } catch (error) {
    if (!isUnreadable(error)) throw error;
    return { state: "unreadable", value: undefined };
  }
}
