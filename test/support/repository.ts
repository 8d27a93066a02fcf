import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";

/** Root of the repository: tests run from build/ and from their sources. */
export const repository: string = findRoot(dirname(fileURLToPath(import.meta.url)));

/** Reads a text file by its path from the root of the repository. */
export function readRepositoryFile(path: string): string {
  return readFileSync(join(repository, path), "utf8");
}

function findRoot(from: string): string {
  for (let dir = from; dir !== dirname(dir); dir = dirname(dir))
    if (existsSync(join(dir, "tsconfig.core.json"))) return dir;
  throw new Error(`no repository above ${from}`);
}
