/** Suggestions for a misspelled name. */

/** The names within a few edits of `typed`, closest first, and then those that contain it. Case does not matter. */
export function closestNames(typed: string, names: readonly string[]): string[] {
  const word = typed.toLowerCase();
  const editsMax = Math.min(3, Math.ceil(word.length / 3));
  const rank = (name: string): number => {
    const edits = Math.abs(name.length - word.length) > editsMax ? Infinity : editDistance(word, name);
    if (edits <= editsMax) return edits;
    return word.length > 3 && name.includes(word) ? editsMax + name.length : Infinity;
  };
  return names
    .map((name) => ({ name, rank: rank(name.toLowerCase()) }))
    .filter((each) => each.rank < Infinity)
    .sort((a, b) => a.rank - b.rank)
    .map(({ name }) => name);
}

/** The Levenshtein distance. */
export function editDistance(a: string, b: string): number {
  let row = Array.from({ length: b.length + 1 }, (_, j) => j);
  for (let i = 1; i <= a.length; i++) {
    const next = [i];
    for (let j = 1; j <= b.length; j++) {
      const same = a[i - 1] === b[j - 1];
      next.push(same ? row[j - 1]! : 1 + Math.min(row[j]!, next[j - 1]!, row[j - 1]!));
    }
    row = next;
  }
  return row[b.length]!;
}
