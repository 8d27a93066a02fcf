/** Quotes commands that are printed for the user to paste into a POSIX shell. */
import { terminalText } from "./terminal-text.ts";

/** Quotes one word if needed. Control characters use the form `$'\n'`, which is safe to display. */
export function shellQuote(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (terminalText(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  // Escape a quote as \047 and not as \'. A shell without $'...' support would end the string there and execute the
  // rest.
  return `$'${terminalText(word.replaceAll("\\", "\\\\").replaceAll("'", "\\047"))}'`;
}

/** Quotes a path that the user has typed, and leaves a leading `~`, `~user` or `$HOME` for the shell to expand. */
export function shellPath(path: string): string {
  const [, home, rest = ""] = /^(~[\w.-]*|\$HOME|\$\{HOME\})(?:\/(.*))?$/s.exec(path) ?? [];
  return home === undefined ? shellQuote(path) : `${home.replace(/^\$.*/, "~")}/${rest && shellQuote(rest)}`;
}

export function shellCommand(words: readonly string[]): string {
  return words.map(shellQuote).join(" ");
}
