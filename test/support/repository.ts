import { readFileSync } from "node:fs";
import { join } from "node:path";

export const repository: string = join(import.meta.dirname, "../..");

/** Reads a text file by its path from the root of the repository. */
export function readRepositoryFile(path: string): string {
  return readFileSync(join(repository, path), "utf8");
}
