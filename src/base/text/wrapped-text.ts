/** Sentences and shell commands that fit a terminal of 100 columns. Both are safe to display. */
import { shellQuote } from "./shell-quote.ts";
import { terminalText } from "./terminal-text.ts";

const COLUMNS = 100;

/** The first line starts with `prefix`, and the others are indented as far. */
export function wrappedText(text: string, prefix: string = ""): string {
  const width = COLUMNS - prefix.length;
  const words = terminalText(text).match(new RegExp(`[^ ]{1,${width}}`, "gu")) ?? [];
  return prefix + fill(words, width, " ").join(`\n${" ".repeat(prefix.length)}`);
}

/** Lines are continued with backslashes, so the command can be pasted as it is. */
export function wrappedCommand(words: readonly string[], indent: string): string {
  const width = COLUMNS - indent.length - "   \\".length;
  const quoted = words.map((word) => quotedChunks(word, width).join("\\\n"));
  return indent + fill(quoted, width, " ").join(` \\\n${indent}  `);
}

/** The shell joins the chunks again, if no indentation comes between them. */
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
