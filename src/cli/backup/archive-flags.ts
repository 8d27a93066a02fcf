/** The flags shared by all commands that read a backup archive. */

import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import type { FlagSet, FlagSpec } from "../cobra/flag-set.ts";

/** What `parseMoment()` accepts, for the help of a flag. */
export const MOMENT_FORMS = "RFC 3339, '2027-01-01 14:05' (local time), Unix seconds or '10 minutes ago'";

export const ARCHIVE_FLAGS: readonly FlagSpec[] = [
  {
    name: "identity",
    kind: "stringSlice",
    default: "[]",
    usage: "File with the age private key of an encrypted backup",
  },
  {
    name: "history",
    refusesSecondValue: true,
    kind: "string",
    default: "",
    usage: "History of the backup to use: its ID from 'etcdutl backup list', or a unique part of it",
  },
];

export async function withArchive<T>(url: string, flags: FlagSet, use: (archive: Archive) => Promise<T>): Promise<T> {
  const { openArchive } = await import("../../recovery/backup/open-archive.ts");
  const archive = await openArchive(url, { identityFiles: flags.list("identity") });
  try {
    return await use(archive);
  } finally {
    archive.close();
  }
}

/** Throws ToolError for an empty value: an unset shell variable in `--history=$ID` must not select other histories. */
export function historyOf(flags: FlagSet): string | undefined {
  if (!flags.changed("history")) return undefined;
  if (flags.text("history") === "") throw new ToolError("--history is empty", ExitCode.BadArgs);
  return flags.text("history");
}

/** Returns the name of one of {@link ARCHIVE_FLAGS} that is given, for a command that would read no archive. */
export function givenArchiveFlag(flags: FlagSet): string | undefined {
  return ARCHIVE_FLAGS.find(({ name }) => flags.changed(name))?.name;
}

export function requireAtMostOne(flags: FlagSet, names: readonly string[]): void {
  const given = names.filter((name) => flags.changed(name));
  if (given.length > 1) throw new ToolError(`--${given.join(" and --")} cannot be combined`, ExitCode.BadArgs);
}

export function givenNumber(flags: FlagSet, name: string): number | undefined {
  if (!flags.changed(name)) return undefined;
  if (flags.bigint(name) <= Number.MAX_SAFE_INTEGER) return flags.number(name);
  throw new ToolError(`--${name} must be at most ${Number.MAX_SAFE_INTEGER}`, ExitCode.BadArgs);
}
