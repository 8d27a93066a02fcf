/**
 * Stray characters in a value. They typically come from an environment file: Docker keeps its quotes, systemd keeps a
 * trailing comment, and a shell keeps Windows line endings.
 */

const COMMENT = /\s+#.*/s;

/** Describes the stray characters in a value, if it has any. */
export function strayCharacters(value: unknown): string | undefined {
  if (typeof value !== "string") return undefined;
  if (value.includes("\r")) return "a carriage return (CR) from a Windows line ending";
  if (/^["'\u2018\u2019\u201c\u201d]|["'\u2018\u2019\u201c\u201d]$/.test(value)) return "stray quotes";
  // White space in a JSON value is harmless.
  if (value.startsWith("{")) return undefined;
  if (value !== value.trim()) return "leading or trailing white space";
  if (COMMENT.test(value)) return "a trailing comment";
  return /[\p{Cc}\p{Cf}]/u.test(value) ? "an invisible character" : undefined;
}

/** The value that was probably meant. Use it only to look for data: the setting itself stays as etcd reads it. */
export function withoutStrayCharacters(value: string): string {
  return value
    .replace(COMMENT, "")
    .replace(/[\p{Cc}\p{Cf}]|^[\s"'\u2018\u2019\u201c\u201d]+|[\s"'\u2018\u2019\u201c\u201d,;]+$/gu, "");
}
