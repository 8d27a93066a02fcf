/**
 * Passwords in files and pipes. etcd's etcdctl keeps a byte order mark as part of the password, and
 * `user add --interactive=false` stores only the first word. Scripts rely on both, so we store the same. A login
 * therefore tries each password that may have been stored from the same line.
 */

/** The password to try first, then the others. */
export type Passwords = readonly [string, ...string[]];

/** Go's spaces. `trim()` and `\s` would take a byte order mark too. */
const OUTER_SPACE = /^\p{White_Space}+|\p{White_Space}+$/gu;

/** A line as etcdctl's prompt reads it. */
export function trimmedLine(line: string): string {
  return line.replace(OUTER_SPACE, "");
}

/** A line as `--interactive=false` reads it, with Go's fmt.Scanf("%s"). */
export function firstWord(line: string): string {
  return /\P{White_Space}+/u.exec(line)?.[0] ?? "";
}

export function withoutMark(line: string): string {
  return line.replace(/^\ufeff/, "");
}

/** A line as the user sees it in an editor. */
export function visibleLine(line: string): string {
  return withoutMark(line).split(/[\r\n]/, 1)[0]!;
}

/** `first`, then what a password file, a prompt or `--interactive=false` stores for these decodings of a line. */
export function possiblePasswords(first: string, lines: readonly string[]): Passwords {
  const stored = lines.flatMap((line) => [
    visibleLine(line),
    trimmedLine(visibleLine(line)),
    trimmedLine(line),
    firstWord(line),
  ]);
  return [first, ...new Set(stored.filter((each) => each !== first && each !== ""))];
}
