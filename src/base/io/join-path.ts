/** Joins paths like Go's filepath.Join, so that we print the same paths as etcd's tools. */
import { join } from "node:path";

/** Joins and normalizes: removes repeated and trailing separators and `.`, and resolves `..`. */
export function joinPath(...parts: readonly string[]): string {
  return join(...parts, ".");
}
