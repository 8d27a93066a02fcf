/** Joins paths like Go's filepath.Join, so that we print the same paths as etcd's tools. */
import { win32 } from "node:path";
import { isWindows } from "../base/platform.ts";

/** Joins and normalizes: removes repeated and trailing separators and `.`, and resolves `..`. */
export function joinPath(...parts: readonly string[]): string {
  if (isWindows()) return win32.join(...parts, ".");
  const text = parts.filter((part) => part !== "").join("/");
  const names: string[] = [];
  for (const name of text.split("/")) {
    if (name === "" || name === ".") continue;
    if (name === ".." && names.length > 0 && names.at(-1) !== "..") names.pop();
    else if (name !== ".." || !text.startsWith("/")) names.push(name);
  }
  const clean = names.join("/");
  return text.startsWith("/") ? `/${clean}` : clean === "" ? "." : clean;
}
