/** Decides what `--debug` shows of etcdctl's global flags. DIVERGES: etcd's etcdctl prints passwords and tokens too. */
import { existsSync } from "node:fs";
import { bareEndpoint } from "../../../base/text/url-list.ts";
import type { Flag } from "../../cobra/flag-set.ts";

const HIDDEN = "REDACTED";
/** The text flags whose values are names. A new text flag is hidden until it is listed here. */
const HARMLESS = ["discovery-srv", "discovery-srv-name", "write-out"];
const FILES = ["cacert", "cert", "key"];

/** Returns the part of a flag's value that is known to hold no credential. */
export function shownValue(flag: Flag): string {
  const { name, kind } = flag.spec;
  const text = flag.valueText();
  if (text === "" || ["bool", "duration", "int"].includes(kind)) return text;
  if (name === "endpoints") return `[${(flag.value as readonly string[]).map(bareEndpoint).join(",")}]`;
  if (name === "user") return text.replace(/:.*/s, `:${HIDDEN}`);
  // A variable may hold a key itself, in place of its path.
  return HARMLESS.includes(name) || (FILES.includes(name) && existsSync(text)) ? text : HIDDEN;
}
