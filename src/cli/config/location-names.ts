/** Recognizes the settings that say where a member's data or its backup lives, also if they are misspelled. */
import { editDistance } from "../../base/text/closest-names.ts";

/** The name is the default data directory's, and a configuration file may set any of the others. */
const LOCATION_OPTIONS = ["data-dir", "wal-dir", "backup-url", "name", "config-file"] as const;
export type LocationOption = (typeof LOCATION_OPTIONS)[number];

/** Returns the option that a flag, a variable or a key stands for. */
export function meantLocation(typed: string): LocationOption | undefined {
  const word = letters(typed)
    .replace(/^(export)?(etcd|ectd|etdc|etc)/, "")
    .replace(/^(data|wal)(directory|path|folder)$/, "$1dir")
    .replace(/^config$/, "configfile");
  return LOCATION_OPTIONS.find((option) => (option === "name" ? word === option : isSlipOf(word, letters(option))));
}

function letters(text: string): string {
  return text.toLowerCase().replace(/[^a-z0-9]/g, "");
}

/** One wrong letter, or two that changed places. Two wrong letters would match the ETCD_SSL_DIR of many scripts. */
function isSlipOf(typed: string, word: string): boolean {
  const edits = editDistance(typed, word);
  return edits <= 1 || (edits === 2 && typed.split("").sort().join("") === word.split("").sort().join(""));
}
