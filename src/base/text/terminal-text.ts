/** Escapes untrusted text (keys, member names, file names) for display on a terminal. */
import { rawBytes, rawText } from "./raw-text.ts";
import { convertInSlices } from "./slices.ts";

/** Matches control characters, bytes that are not UTF-8, line separators, and bidirectional control marks. */
const UNSAFE = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const UNSAFE_IN_LINES = new RegExp(`(?![\\n\\t])${UNSAFE.source}`, "gu");
const SHORT_ESCAPES: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/**
 * Returns the text as one line that cannot control the terminal. Unsafe characters become `\n`, `\r`, `\t`, or `\xNN`
 * for each byte.
 */
export function terminalText(text: string | Uint8Array): string {
  return replaceEach(typeof text === "string" ? text : rawText(text), UNSAFE, escaped);
}

/** As {@link terminalText}, but keeps newlines and tabs. */
export function terminalLines(text: string): string {
  return replaceEach(text, UNSAFE_IN_LINES, escaped);
}

/**
 * Like {@link terminalLines}, but escapes as `\uNNNN`. For JSON or YAML whose unsafe characters are all inside
 * double-quoted strings.
 */
export function escapeControls(text: string): string {
  const unicode = (character: string): string => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  return replaceEach(text, UNSAFE_IN_LINES, unicode);
}

/** Escapes each distinct character once, so that megabytes of control characters take little time and memory. */
function replaceEach(text: string, pattern: RegExp, escapeOf: (character: string) => string): string {
  if (text.search(pattern) < 0) return text;
  const escapes = new Map<string, string>();
  const cached = (character: string): string =>
    escapes.get(character) ?? escapes.set(character, escapeOf(character)).get(character)!;
  return convertInSlices(text, (slice) => slice.replace(pattern, cached));
}

function escaped(character: string): string {
  const hex = (byte: number): string => `\\x${byte.toString(16).padStart(2, "0")}`;
  return SHORT_ESCAPES[character] ?? Array.from(rawBytes(character), hex).join("");
}
