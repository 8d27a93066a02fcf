/** Commands that are printed for the user to paste into a POSIX shell. */
import { terminalText } from "./terminal-text.ts";

/** One word, quoted only where needed. Control characters take the form `$'\n'`, which is safe to display. */
export function shellQuote(word: string): string {
  if (/^[\w@%+:,./-][\w@%+=:,./-]*$/.test(word)) return word;
  if (terminalText(word) === word) return `'${word.replaceAll("'", "'\\''")}'`;
  // No \' inside: a shell without $'...' would end the quotation there and run the rest.
  return `$'${terminalText(word.replaceAll("\\", "\\\\").replaceAll("'", "\\047"))}'`;
}

export function shellCommand(words: readonly string[]): string {
  return words.map(shellQuote).join(" ");
}
