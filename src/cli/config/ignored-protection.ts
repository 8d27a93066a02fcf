/**
 * Finds security settings that the server would ignore: a misplaced or misspelled key of the configuration file, a
 * misspelled variable, or a flag or variable beside a file. Other ignored settings only cause a warning.
 *
 * DIVERGES: etcd starts without the protection (SECURITY.md).
 */
import { closestNames, editDistance } from "../../base/text/closest-names.ts";
import { settingOf, type TableOption } from "../../server/config/options/option-table.ts";
import type { ConfigDraft } from "./config-draft.ts";
import { FILE_OPTIONS, keyOf } from "./config-file-keys.ts";
import { isOff, type SettingWarning } from "./setting-warnings.ts";

/** The fields of the options without which a server admits more callers or exposes more data. */
const PROTECTION =
  /^((client|peer)Tls\.(certFile|autoTls|clientCertAuth|trustedCaFile|crlFile|allowed\w+)|authRootPasswordFile|backupRecipients)$/;
const TYPOS_MAX = 2;

/** Returns the reason to refuse the start, if a protection was asked for in vain and is not in effect anyway. */
export function ignoredProtection(warnings: readonly SettingWarning[], draft: ConfigDraft): string | undefined {
  const isLacking = (option: TableOption): boolean => PROTECTION.test(option.field) && isOff(settingOf(draft, option));
  const found = warnings.find(({ ignored = {} }) => pathsSet(ignored).flatMap(meantOptions).some(isLacking));
  return found && `a security setting protects nothing. ${found.message}`;
}

/** Returns the dotted paths of the values that turn something on. */
function pathsSet(value: unknown, path: string = ""): string[] {
  if (typeof value === "object" && value !== null && !Array.isArray(value))
    return Object.entries(value).flatMap(([key, each]) => pathsSet(each, path === "" ? key : `${path}.${key}`));
  return isOff(value) || /^(false|f|no|off)$/i.test(String(value)) ? [] : [path];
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
