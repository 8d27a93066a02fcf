/** Splits file paths for the layers without `node:path`. A backslash is a separator only on Windows. */
import { isWindows } from "../platform.ts";

/**
 * Matches the root of a Windows path whose backslashes were replaced by slashes: `\\?\UNC\host\share\`,
 * `\\host\share\`, `\\?\C:\`, `C:\`, `C:` or `\`.
 */
const WINDOWS_ROOT = /^(?:\/\/(?:\?\/UNC\/)?[^/]+\/[^/]+|[a-z]:)?\/?/i;

function split(path: string): { parent: string; name: string } {
  const slashed = isWindows() ? path.replaceAll("\\", "/") : path;
  const rootEnd = (isWindows() ? WINDOWS_ROOT : /^\/?/).exec(slashed)![0].length;
  const slash = slashed.lastIndexOf("/");
  return { parent: path.slice(0, Math.max(rootEnd, slash)) || ".", name: path.slice(Math.max(rootEnd, slash + 1)) };
}

/** The path before its last separator; "." for a bare name. A root is its own parent. */
export function parentOf(path: string): string {
  return split(path).parent;
}

/** The path after its last separator. */
export function baseNameOf(path: string): string {
  return split(path).name;
}
