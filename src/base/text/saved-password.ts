/**
 * Reads passwords from files and pipes. etcd's etcdctl keeps a byte order mark as part of the password, and its `user
 * add --interactive=false` stores only the first word. Scripts rely on both, so etcd-ts does the same. A login
 * therefore tries every password that could have been stored from the same input line.
 */

/** The candidate passwords for a login, in the order in which to try them. */
export type Passwords = readonly [string, ...string[]];

/** Matches leading and trailing whitespace as Go defines it. `trim()` and `\s` would also remove a byte order mark. */
const OUTER_SPACE = /^\p{White_Space}+|\p{White_Space}+$/gu;

/** Trims a line as etcdctl's password prompt does. */
export function trimmedLine(line: string): string {
  return line.replace(OUTER_SPACE, "");
}

/** Returns the first word of a line, which is what `--interactive=false` reads with Go's fmt.Scanf("%s"). */
export function firstWord(line: string): string {
  return /\P{White_Space}+/u.exec(line)?.[0] ?? "";
}

export function withoutByteOrderMark(line: string): string {
  return line.replace(/^\ufeff/, "");
}

/** Returns the first line as an editor shows it: without a byte order mark or line ending. */
export function visibleLine(line: string): string {
  return withoutByteOrderMark(line).split(/[\r\n]/, 1)[0]!;
}

/**
 * Returns the passwords to try at a login, starting with `first`. `lines` are the possible decodings of one input line.
 * For each of them, the result has the passwords that a password file, a prompt or `--interactive=false` would have
 * stored.
 */
export function possiblePasswords(first: string, lines: readonly string[]): Passwords {
  const stored = lines.flatMap((line) => [
    visibleLine(line),
    trimmedLine(visibleLine(line)),
    trimmedLine(line),
    firstWord(line),
  ]);
  return [first, ...new Set(stored.filter((each) => each !== first && each !== ""))];
}
