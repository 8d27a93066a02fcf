/** Untrusted text (keys, member names, file names) on a terminal. */
import { rawBytes, rawText } from "./raw-text.ts";

/** Controls, bytes that are not UTF-8, line separators, and the marks that reorder text. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** One line that cannot control the terminal: unsafe characters become `\n`, `\r`, `\t`, or `\xNN` for each byte. */
export function terminalText(text: string | Uint8Array): string {
  return (typeof text === "string" ? text : rawText(text)).replace(UNSAFE, escaped);
}

/** As {@link terminalText}, but keeps newlines and tabs. */
export function terminalLines(text: string): string {
  return text.replace(UNSAFE, (character) => ("\n\t".includes(character) ? character : escaped(character)));
}

/** As {@link terminalLines} for JSON or YAML, where the unsafe characters are in double-quoted strings: `\uNNNN`. */
export function escapeControls(text: string): string {
  const unicode = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(UNSAFE, (character) => ("\n\t".includes(character) ? character : unicode(character)));
}

function escaped(character: string): string {
  const hex = (byte: number): string => `\\x${byte.toString(16).padStart(2, "0")}`;
  return SHORT_ESCAPES[character] ?? Array.from(rawBytes(character), hex).join("");
}
