/** The flags shared by all commands that read a backup archive. */
import type { Archive } from "../../backup/archive/archive.ts";
import type { FlagSet, FlagSpec } from "../cobra/flag-set.ts";

export const ARCHIVE_FLAGS: readonly FlagSpec[] = [
  {
    name: "identity",
    kind: "stringSlice",
    default: "[]",
    usage: "File with the age private key of an encrypted backup",
  },
  {
    name: "history",
    kind: "string",
    default: "",
    usage: "History of the backup to use: its ID from 'etcdutl backup list', or a unique part of it",
  },
];

export async function withArchive<T>(url: string, flags: FlagSet, use: (archive: Archive) => Promise<T>): Promise<T> {
  const { openArchive } = await import("../../backup/open-archive.ts");
  const archive = await openArchive(url, { identityFiles: flags.list("identity") });
  try {
    return await use(archive);
  } finally {
    archive.close();
  }
}

export function historyOf(flags: FlagSet): string | undefined {
  return flags.text("history") || undefined;
}
