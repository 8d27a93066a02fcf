/** Constructors for flag specs, and the flags of `watch`, which the input lines of interactive mode accept too. */
import type { FlagSpec } from "../../../cobra/flag-set.ts";

export function bool(name: string, usage: string): FlagSpec {
  return { name, kind: "bool", default: "false", usage };
}

export function int64(name: string, usage: string): FlagSpec {
  return { name, kind: "int64", default: "0", usage };
}

export const WATCH_FLAGS: readonly FlagSpec[] = [
  { ...bool("interactive", "Interactive mode"), shorthand: "i" },
  bool("prefix", "Watch on a prefix if prefix is set"),
  int64("rev", "Revision to start watching"),
  bool("prev-kv", "get the previous key-value pair before the event happens"),
  bool("progress-notify", "get periodic watch progress notification from server"),
];
