/** Reads text files in /proc and /sys, which only Linux has and which a sandbox may hide. */
import { readFileSync } from "node:fs";

/** Returns the file's text, or undefined if it cannot be read. */
export function systemText(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
