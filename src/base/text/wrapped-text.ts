/** Wraps sentences and shell commands for a terminal of 100 columns. Control characters are escaped. */
import { shellQuote } from "./shell-quote.ts";
import { terminalText } from "./terminal-text.ts";

const COLUMNS = 100;

/** Wraps text. The first line starts with `prefix`, and the following lines are indented by its length. */
export function wrappedText(text: string, prefix: string = ""): string {
  const width = COLUMNS - prefix.length;
  const words = terminalText(text).match(new RegExp(`[^ ]{1,${width}}`, "gu")) ?? [];
  return prefix + fill(words, width, " ").join(`\n${" ".repeat(prefix.length)}`);
}

/** Wraps a command with backslash continuations, so that it can be pasted into a shell unchanged. */
export function wrappedCommand(words: readonly string[], indent: string): string {
  const width = COLUMNS - indent.length - "   \\".length;
  const quoted = words.map((word) => quotedChunks(word, width).join("\\\n"));
  return indent + fill(quoted, width, " ").join(` \\\n${indent}  `);
}

/** Splits a long word into quoted chunks. The shell rejoins them as long as the continuation lines are not indented. */
function quotedChunks(word: string, width: number): string[] {
  return fill(Array.from(word), width, "", (chunk) => shellQuote(chunk).length).map(shellQuote);
}

function fill(
  parts: readonly string[],
  width: number,
  separator: string,
  widthOf = (line: string): number => line.length,
): string[] {
  const lines = [parts[0] ?? ""];
  for (const part of parts.slice(1)) {
    const longer = lines.at(-1) + separator + part;
    if (widthOf(longer) <= width) lines[lines.length - 1] = longer;
    else lines.push(part);
  }
  return lines;
}
