/**
 * Finds settings that say where the data or its backup lives, and are not in effect as they were meant: misspelled,
 * misplaced, hidden by a configuration file, or with stray characters in their value.
 *
 * DIVERGES: etcd ignores them, and serves an empty cluster from another directory.
 */
import { resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { parseArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import type { ConfigDraft } from "./config-draft.ts";
import type { IgnoredSetting } from "./ignored-settings.ts";
import { type LocationOption, meantLocation } from "./location-names.ts";
import type { SettingWarning } from "./setting-warnings.ts";
import { strayCharacters, withoutStrayCharacters } from "./stray-characters.ts";

export interface MissedLocation extends Location, SettingWarning {}

interface Location {
  readonly kind: "data" | "wal" | "backup";
  /** The directory or archive that the member would use. */
  readonly used: string;
  /** The one that the setting was meant to name. Undefined if that is not known. */
  readonly meant: string | undefined;
}

type Locations = Pick<ConfigDraft, "dataDir" | "walDir" | "backupUrl" | "name">;

/** `nameOf` returns an option's name as the user writes it. */
export function missedLocations(
  settings: Locations,
  ignored: readonly IgnoredSetting[],
  nameOf: (option: string) => string,
): MissedLocation[] {
  const unread = ignored.flatMap(({ path, value, message }) => {
    const option = meantLocation(path.split(".").at(-1)!);
    const missed = option && locationOf(option, withoutStrayCharacters(String(value)), settings);
    return missed === undefined || isInEffect(missed) ? [] : { ...missed, setting: path, message };
  });
  const { dataDir, walDir, backupUrl, name } = settings;
  const given = [
    ["data-dir", dataDir],
    ["wal-dir", walDir],
    ["backup-url", backupUrl.trim()],
    ["name", name],
  ] as const;
  const misread = given.flatMap(([option, value]) => {
    const stray = strayCharacters(value) ?? strayInPath(value);
    const missed = locationOf(option, withoutStrayCharacters(value), settings);
    if (stray === undefined || missed === undefined) return [];
    return {
      ...missed,
      setting: nameOf(option),
      message: `${nameOf(option)} has ${stray}, taken as part of the value`,
    };
  });
  return [...unread, ...misread];
}

function locationOf(option: LocationOption, value: string, settings: Locations): Location | undefined {
  const root = settings.dataDir || `${settings.name}.etcd`;
  if (option === "backup-url") return { kind: "backup", used: settings.backupUrl, meant: value };
  if (option === "wal-dir") return { kind: "wal", used: dataDir(root, settings.walDir).wal, meant: value };
  if (option === "data-dir") return { kind: "data", used: root, meant: value };
  if (settings.dataDir !== "") return undefined;
  return { kind: "data", used: root, meant: option === "name" ? `${value}.etcd` : undefined };
}

function isInEffect({ kind, used, meant }: Location): boolean {
  if (meant === undefined) return false;
  if (kind !== "backup") return resolve(used) === resolve(meant);
  return used !== "" && isDeepStrictEqual(parseArchiveUrl(used), parseArchiveUrl(meant));
}

/** Describes what only a shell would have understood, or what is left of other syntax. */
function strayInPath(value: string): string | undefined {
  if (/^~\w*(\/|$)|\$(\{|\(|[A-Z_]{2})/.test(value)) return "a ~ or a variable that was not expanded";
  if (/^--[a-z]/.test(value)) return "a flag in place of a path";
  return /[,;]$/.test(value) ? "a trailing comma or semicolon" : undefined;
}
