/** Escapes untrusted text (keys, member names, file names) for display on a terminal. */
import { rawBytes, rawText } from "./raw-text.ts";

/** Matches control characters, bytes that are not UTF-8, line separators, and bidirectional control marks. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Returns the text as one line that cannot control the terminal. Unsafe characters become `\n`, `\r`, `\t`, or `\xNN`
 * for each byte.
 */
export function terminalText(text: string | Uint8Array): string {
  return (typeof text === "string" ? text : rawText(text)).replace(UNSAFE, escaped);
}

/** As {@link terminalText}, but keeps newlines and tabs. */
export function terminalLines(text: string): string {
  return text.replace(UNSAFE, (character) => ("\n\t".includes(character) ? character : escaped(character)));
}

/**
 * Like {@link terminalLines}, but escapes as `\uNNNN`. For JSON or YAML whose unsafe characters are all inside
 * double-quoted strings.
 */
export function escapeControls(text: string): string {
  const unicode = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return text.replace(UNSAFE, (character) => ("\n\t".includes(character) ? character : unicode(character)));
}

function escaped(character: string): string {
  const hex = (byte: number): string => `\\x${byte.toString(16).padStart(2, "0")}`;
  return SHORT_ESCAPES[character] ?? Array.from(rawBytes(character), hex).join("");
}
