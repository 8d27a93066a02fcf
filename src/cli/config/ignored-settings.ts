/** Works out which options the settings that the server does not read were meant to set. */
import { closestNames, editDistance } from "../../base/text/closest-names.ts";
import type { TableOption } from "../../etcd/member/config/options/option-table.ts";
import { FILE_OPTIONS, keyOf } from "./config-file-keys.ts";
import { isOff, type SettingWarning } from "./setting-warnings.ts";

export interface IgnoredSetting {
  /** The flag, the variable, or the dotted path of the key. */
  readonly path: string;
  /** The options that it may stand for, the likeliest first. */
  readonly options: readonly TableOption[];
  readonly value: unknown;
  /** The warning that says why it is not read. */
  readonly message: string;
}

const TYPOS_MAX = 2;

/** Lists the misplaced, misspelled and hidden settings that would turn something on. */
export function ignoredSettings(warnings: readonly SettingWarning[]): IgnoredSetting[] {
  return warnings.flatMap(({ ignored = {}, message }) =>
    valuesSet(ignored).map(([path, value]) => ({ path, options: meantOptions(path), value, message })),
  );
}

/** Returns the values that turn something on, with their dotted paths. */
function valuesSet(value: unknown, path: string = ""): [path: string, value: unknown][] {
  if (typeof value === "object" && value !== null && !Array.isArray(value))
    return Object.entries(value).flatMap(([key, each]) => valuesSet(each, path === "" ? key : `${path}.${key}`));
  return isOff(value) || /^(false|f|no|off)$/i.test(String(value)) ? [] : [[path, value]];
}

/** Returns the options that a flag, a variable or a path in the file may stand for. */
function meantOptions(path: string): TableOption[] {
  const parts = path.toLowerCase().replaceAll("_", "-").split(".");
  const name = parts.pop()!.replace(/^(-+|etcd-)/, "");
  const isPeer = parts.some((section) => section.includes("peer"));
  const spellings = (option: TableOption): string[] =>
    isPeer && !option.field.startsWith("peerTls.") ? [] : [option.name, keyOf(option).split(".").at(-1)!.toLowerCase()];
  // ca-file is etcd 3.3's name for trusted-ca-file.
  const typed = name.replace(/^(peer-)?ca-file$/, "$1trusted-ca-file");
  const [meant] = closestNames(typed, FILE_OPTIONS.flatMap(spellings));
  if (meant === undefined || editDistance(typed, meant) > TYPOS_MAX) return [];
  const options = FILE_OPTIONS.filter((option) => spellings(option).includes(meant));
  // A key that has lost its indentation may come from either section. A flag or variable has only one meaning.
  const isAmbiguous = parts.length === 0 && !/^(-|ETCD_)/.test(path);
  return isAmbiguous ? options : options.slice(0, 1);
}
