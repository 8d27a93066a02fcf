/**
 * Removes any of `characters` from the end of the text, in linear time. Use it for untrusted input. A regular
 * expression such as `/=+$/` takes quadratic time on a long run that is not at the end, and 100 KB then block the event
 * loop for ten seconds.
 */
export function trimEnd(text: string, characters: string): string {
  let end = text.length;
  while (end > 0 && characters.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}
