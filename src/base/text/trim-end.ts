/**
 * The text without the characters given at its end. For texts of strangers: `text.replace(/=+$/, "")` looks at a run of
 * the character again from each place in it when something stands behind the run, and 100 KB of them hold the event
 * loop for ten seconds.
 */
export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}
