/** `etcdutl verify` as data for the command-line parser. */
import type { CommandSurroundings } from "../../offline/tool-environment.ts";
import type { Extension } from "../cobra/extension.ts";

export function verifyCommand(surroundings: CommandSurroundings): Extension {
  return {
    commands: [
      {
        use: "verify <data dir or snapshot file>",
        short: "Checks a stopped member's files, or a snapshot, for damage",
        long: `Reads the database and the WAL that a start needs from the disk, and verifies their checksums and
structure. For a data directory it says what a start would do. Changes nothing.
Exits with status 1 if anything is damaged.
`,
        example: `  etcdutl verify /var/lib/etcd
  etcdutl verify snapshot.db`,
        flags: [
          { name: "wal-dir", kind: "string", default: "", usage: "The member's --wal-dir, if any", isDirectory: true },
        ],
        formats: () => ["simple"],
        run: async (invocation) => (await import("./verify.ts")).runVerify(surroundings, invocation),
      },
    ],
  };
}
