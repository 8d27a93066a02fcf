/** How to give a member its directory, without handing it other programs' files if the flag names a shared one. */
import { readdirSync } from "node:fs";
import { changing, inlineCommand } from "../../base/text/printed-command.ts";
import { codeOf } from "../../io/node/file-error.ts";
import { systemPath } from "../../io/node/system-path.ts";

/** In a data directory or a WAL directory. */
const OWN_ENTRY = /^(member|fixtures|bootstrap\.json|restore\.unfinished|\d\.tmp|[0-9a-f]{16}-[0-9a-f]{16}\.wal)(\.|$)/;

interface Directory {
  readonly flag: string;
  readonly path: string;
  readonly owner: string;
  /** Undefined if it cannot be listed. */
  readonly entries: readonly string[] | undefined;
}

/** A missing directory has no entries. */
export function entriesOf(path: string): string[] | undefined {
  try {
    return readdirSync(systemPath(path));
  } catch (error) {
    return codeOf(error) === "ENOENT" ? [] : undefined;
  }
}

export function permissionStep({ flag, path, owner, entries }: Directory): string {
  const chown = inlineCommand(changing`chown ${owner} ${path}`);
  if (entries === undefined)
    return `run it as their owner. Or, if ${path} is this member's alone, run ${chown} as root, and start again for the next step`;
  const own = entries.filter((name) => OWN_ENTRY.test(name));
  if (entries.every((name) => own.includes(name) || name === "lost+found")) {
    const create = inlineCommand(changing`mkdir -p ${path}`);
    return `run it as their owner, or as root run ${create} and ${inlineCommand(changing`chown -R ${owner} ${path}`)}`;
  }
  if (own.length === 0) return `${path} holds other files and none of a member: set ${flag} to a directory of its own`;
  const chownOwn = inlineCommand(changing`chown -R ${owner} ${own.map((name) => `${path}/${name}`)}`);
  return `run it as their owner, or as root run ${chown} and ${chownOwn}, which leave the other files in it alone`;
}
