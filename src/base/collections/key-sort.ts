/**
 * Sorts millions of keys, in slices. Keys of one store begin alike and lie all over the heap, so a comparison is slow. This merge sort seldom makes one: beside
 * each key it keeps where that first differs from the one before, and what it has there (offset-value coding; Do and Graefe, https://arxiv.org/abs/2209.08420).
 *
 *   merged last     /pods/ web-a1 0
 *   next at left    /pods/ web-a1 7     word 2, "7"        differs later, so it comes first
 *   next at right   /pods/ web-b2 4     word 1, "web-b2"   and this code also holds behind that one
 *
 * Only keys with equal codes are read, from that word on. While it sorts it takes 24 bytes for each key.
 */

const WORD_BYTES = 6;
/** The values of a byte, and before them the end of the key. */
const SYMBOLS = 257;
/** Above all words. */
const WORD_LIMIT = 2 ** 48 + 2 ** 43;
/** Codes are safe integers, and have room for no more. */
const WORDS_MAX = 31;
/** Of a key that shares all those words with the one before. */
const FAR_CODE = -WORDS_MAX * WORD_LIMIT;
/** So many keys are sorted at a time, while the processor has them in its cache. A power of four: each pass changes the arrays. */
const CACHED_KEYS = 1024;
/** Work is counted in moves. To fetch a key is as much as so many, and to compare eight bytes as much as one. */
const FETCH_WORK = 16;

/** One character per byte. */
type KeyAt = (position: number) => string;

/** The positions 0 to `count` - 1 in the order of their keys, which must all differ. A slice takes about as long as fetching `keysPerSlice` of them. */
export function* sortKeys(count: number, keyAt: KeyAt, keysPerSlice: number): Generator<void, Uint32Array, void> {
  const runs = new Runs(new Uint32Array(count), new Float64Array(count));
  const spare = new Runs(new Uint32Array(count), new Float64Array(count));
  const merger = new Merger(keyAt, keysPerSlice * FETCH_WORK);
  for (let start = 0; start < count; start += CACHED_KEYS) {
    const end = Math.min(start + CACHED_KEYS, count);
    runs.begin(start, end, keyAt);
    yield* merger.merge(runs.part(start, end), spare.part(start, end), 1, CACHED_KEYS);
  }
  return (yield* merger.merge(runs, spare, CACHED_KEYS, count)).positions;
}

/** Sorted runs, one behind the other. The first key of each has the code of its first word. */
class Runs {
  readonly positions: Uint32Array;
  readonly codes: Float64Array;

  constructor(positions: Uint32Array, codes: Float64Array) {
    this.positions = positions;
    this.codes = codes;
  }

  /** Makes a run of each key. */
  begin(start: number, end: number, keyAt: KeyAt): void {
    for (let i = start; i < end; i++) {
      this.positions[i] = i;
      this.codes[i] = codeOf(keyAt(i), 0);
    }
  }

  /** A view. */
  part(start: number, end: number): Runs {
    return new Runs(this.positions.subarray(start, end), this.codes.subarray(start, end));
  }
}

class Merger {
  readonly #keyAt: KeyAt;
  readonly #workPerSlice: number;
  #workLeft: number;
  /** Where the present pair of runs begins, and how far the two have come. */
  #start = 0;
  #left = 0;
  #right = 0;

  constructor(keyAt: KeyAt, workPerSlice: number) {
    this.#keyAt = keyAt;
    this.#workPerSlice = workPerSlice;
    this.#workLeft = workPerSlice;
  }

  /** Merges runs of a width in pairs, to and fro, until they have at least the last width. Returns where they are then. */
  *merge(from: Runs, to: Runs, width: number, lastWidth: number): Generator<void, Runs, void> {
    for (; width < lastWidth; width *= 2) {
      this.#beginPair(0, width, from.positions.length);
      while (!this.#mergePairs(from, to, width)) {
        yield;
        this.#workLeft = this.#workPerSlice;
      }
      [from, to] = [to, from];
    }
    return from;
  }

  #beginPair(start: number, width: number, count: number): void {
    this.#start = start;
    this.#left = start;
    this.#right = Math.min(start + width, count);
  }

  /** False when the slice ends first. */
  #mergePairs(from: Runs, to: Runs, width: number): boolean {
    const count = from.positions.length;
    while (this.#start < count) {
      const middle = Math.min(this.#start + width, count);
      const end = Math.min(middle + width, count);
      if (!this.#mergePair(from, to, middle, end)) return false;
      this.#beginPair(end, width, count);
    }
    return true;
  }

  #mergePair(from: Runs, to: Runs, middle: number, end: number): boolean {
    const { positions, codes } = from;
    const { positions: mergedPositions, codes: mergedCodes } = to;
    let left = this.#left;
    let right = this.#right;
    let at = left + right - middle;
    while (at < end && this.#workLeft > 0) {
      let isLeft = left < middle;
      const hasBoth = isLeft && right < end;
      if (hasBoth)
        isLeft = codes[left] === codes[right] ? this.#breakTie(from, left, right) : codes[left]! < codes[right]!;
      // With the winner go all behind it that win without a tie.
      const rival = hasBoth ? codes[isLeft ? right : left]! : Number.POSITIVE_INFINITY;
      const first = isLeft ? left : right;
      const stop = Math.min(isLeft ? middle : end, first + this.#workLeft);
      let next = first;
      do {
        mergedPositions[at] = positions[next]!;
        mergedCodes[at++] = codes[next++]!;
      } while (next < stop && codes[next]! < rival);
      this.#workLeft -= next - first;
      if (isLeft) left = next;
      else right = next;
    }
    this.#left = left;
    this.#right = right;
    return at === end;
  }

  /** True when the left key comes first. The other one gets its code behind that. */
  #breakTie({ positions, codes }: Runs, left: number, right: number): boolean {
    const a = this.#keyAt(positions[left]!);
    const b = this.#keyAt(positions[right]!);
    const length = Math.min(a.length, b.length);
    this.#workLeft -= 2 * FETCH_WORK + (length >>> 3);
    if (codes[left] === FAR_CODE) return a < b;
    const coded = Math.min(length, WORDS_MAX * WORD_BYTES);
    let shared = ((1 - Math.floor(codes[left]! / WORD_LIMIT)) * WORD_BYTES) | 0;
    while (shared < coded && a.charCodeAt(shared) === b.charCodeAt(shared)) shared++;
    const isLeft = shared < coded ? a.charCodeAt(shared) < b.charCodeAt(shared) : a < b;
    codes[isLeft ? right : left] = codeOf(isLeft ? b : a, (shared / WORD_BYTES) | 0);
    return isLeft;
  }
}

/** Of a key that first differs in this word from a smaller one. Of two keys behind the same one, the lower code comes first. */
function codeOf(key: string, word: number): number {
  if (word >= WORDS_MAX) return FAR_CODE;
  let value = 0;
  for (let at = word * WORD_BYTES; at < (word + 1) * WORD_BYTES; at++)
    value = value * SYMBOLS + (at < key.length ? key.charCodeAt(at) + 1 : 0);
  return value - word * WORD_LIMIT;
}
