/** Writes a record of a YAML export, and reads one that has not been edited. */
import { escapeControls } from "../../../base/text/terminal-text.ts";

export type Fields = Record<string, string | number | boolean>;

export function yamlRecord(fields: Fields): string {
  const lines = Object.entries(fields).map(
    ([name, value]) => `${name}: ${typeof value === "string" ? yamlScalar(value) : value}\n`,
  );
  return `- ${lines.join("  ")}`;
}

/**
 * Formats a string as a YAML scalar. It uses only styles that keep their value when an editor trims trailing spaces or
 * adds blank lines between records.
 */
function yamlScalar(text: string): string {
  if (/^\/[\w./-]*$/.test(text)) return text;
  const isSafe = escapeControls(text) === text;
  if (isSafe && !text.includes("\n")) return `'${text.replaceAll("'", "''")}'`;
  if (!isSafe || /^\s|[^\S\n](\n|$)|\n\n$/.test(text)) return escapeControls(JSON.stringify(text));
  return `${text.endsWith("\n") ? "|" : "|-"}\n${text.trimEnd().replace(/^(?=.)/gm, "    ")}`;
}

/**
 * Reads a record without the YAML library, whose memory use would limit the size of a value. Returns undefined unless
 * {@link yamlRecord} writes the result as this very text, apart from the comments at its end.
 */
export function uneditedRecord(text: string): Record<string, string> | undefined {
  const commentsAt = text.indexOf("\n  # ") + 1 || text.length;
  if (/\n(?! {2}# |$)/.test(text.slice(commentsAt))) return undefined;
  const record = text.slice(0, commentsAt);
  const fields: Record<string, string> = {};
  for (const field of record.slice("- ".length, -1).split(/\n {2}(?! )/, 3)) {
    const name = /^(key|value|lease)(Base64)?(?=: )/.exec(field)?.[0];
    const value = name && scalarValue(field.slice(name.length + ": ".length));
    if (name === undefined || value === undefined) return undefined;
    fields[name] = value;
  }
  return yamlRecord(fields) === record ? fields : undefined;
}

/** The inverse of {@link yamlScalar}. Other input gives undefined or a wrong value. */
function scalarValue(scalar: string): string | undefined {
  if (scalar.startsWith("'")) return scalar.slice(1, -1).replaceAll("''", "'");
  if (scalar.startsWith("|")) {
    const lines = scalar.replaceAll("\n    ", "\n");
    return scalar.startsWith("|-") ? lines.slice("|-\n".length) : `${lines.slice("|\n".length)}\n`;
  }
  try {
    return scalar.startsWith('"') ? (JSON.parse(scalar) as string) : scalar;
  } catch {
    return undefined;
  }
}
