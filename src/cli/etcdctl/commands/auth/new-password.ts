/**
 * The password that `user add` and `user passwd` read from stdin. It is the one that etcd's etcdctl would store, and
 * a warning says where that differs from what the user sees.
 */
import { firstWord, trimmedLine, withoutMark } from "../../../../base/text/saved-password.ts";
import { badArgs } from "../../connection/session.ts";
import { askPassword, readPipedLine } from "../../terminal/stdin.ts";

export interface NewPassword {
  readonly password: string;
  /** To print once the password is stored. They never quote it. */
  readonly warnings: readonly string[];
}

const FIRST_WORD_WARNING =
  "only the first word of the line was stored as the password: --interactive=false stops at a space, as in etcd. " +
  "To store the whole line, type or pipe it twice to `etcdctl user passwd`, without that flag.";
const MARK_WARNING =
  "the input begins with a byte order mark, which was stored as part of the password, as in etcd. The same file " +
  "logs in, but the typed password does not. Save the file without the mark, and set it with `etcdctl user passwd`.";
const ENCODING_WARNING =
  "the input is not UTF-8, so U+FFFD was stored in place of some characters, as in etcd. The same file logs in, but " +
  "the typed password does not. Save the file as UTF-8, and set it with `etcdctl user passwd`.";
const EMPTY_WARNING = "the first line of the input is empty, so an empty password was stored.";

export async function readNewPassword(name: string, isInteractive: boolean): Promise<NewPassword> {
  const line = isInteractive ? await askTwice(name) : readPipedLine()[0];
  const password = isInteractive ? line : firstWord(line);
  const warnings = [
    ...(password === "" ? [EMPTY_WARNING] : []),
    ...(password === trimmedLine(line) ? [] : [FIRST_WORD_WARNING]),
    ...(password === withoutMark(password) ? [] : [MARK_WARNING]),
    ...(password.includes("\ufffd") ? [ENCODING_WARNING] : []),
  ];
  return { password, warnings };
}

async function askTwice(name: string): Promise<string> {
  const [first] = await askPassword(`Password of ${name}: `);
  if (first === "") throw badArgs("empty password");
  const [second] = await askPassword(`Type password of ${name} again for confirmation: `);
  // A file with both lines has its byte order mark only before the first.
  if (second !== first && second !== trimmedLine(withoutMark(first))) throw badArgs("given passwords are different");
  if (second === "") throw badArgs("empty password");
  return second;
}
