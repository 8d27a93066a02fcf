/** Text files of /proc and /sys, which other systems lack and sandboxes may hide. */
import { readFileSync } from "node:fs";

/** Undefined if the file cannot be read. */
export function systemText(path: string): string | undefined {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return undefined;
  }
}
