/** Converts long text in slices, because a global replace() holds memory for each match until it returns. */

const SLICE_LENGTH = 1 << 16;

/** `convert` must treat each code point on its own. A surrogate pair is never split. */
export function convertInSlices(text: string, convert: (slice: string) => string): string {
  if (text.length <= SLICE_LENGTH) return convert(text);
  const parts: string[] = [];
  for (let start = 0, end = 0; start < text.length; start = end) {
    end = start + SLICE_LENGTH;
    if (text.codePointAt(end - 1)! > 0xffff) end++;
    parts.push(convert(text.slice(start, end)));
  }
  return parts.join("");
}

/** Puts `prefix` before each line of a text that is empty or ends with a line feed. */
export function prefixLines(text: string, prefix: string): string {
  if (text === "") return "";
  return `${prefix}${convertInSlices(text.slice(0, -1), (slice) => slice.split("\n").join(`\n${prefix}`))}\n`;
}
