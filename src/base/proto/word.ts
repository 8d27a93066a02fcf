/**
 * Converts between a 64-bit bigint and its two 32-bit halves without bigint arithmetic. The shared word is scratch
 * memory: every use writes it before reading it, and no state is kept between uses.
 */

const word = new ArrayBuffer(8);
const halves = new Uint32Array(word);
const unsigned = new BigUint64Array(word);
const signed = new BigInt64Array(word);

// Detect the platform's byte order, which decides where each half is.
unsigned[0] = 1n;
const LOW = halves[0] === 1 ? 0 : 1;
const HIGH = 1 - LOW;

/**
 * Sets the word to the value modulo 2^64 (two's complement for negative values); read it with {@link wordLow} and
 * {@link wordHigh}.
 */
export function setWord(value: bigint): void {
  unsigned[0] = value;
}

export function wordLow(): number {
  return halves[LOW]!;
}

export function wordHigh(): number {
  return halves[HIGH]!;
}

/** Combines two unsigned halves into a bigint with 0 <= x < 2^64. */
export function unsignedWord(low: number, high: number): bigint {
  halves[LOW] = low;
  halves[HIGH] = high;
  return unsigned[0]!;
}

/** Combines two unsigned halves into a bigint with -2^63 <= x < 2^63. */
export function signedWord(low: number, high: number): bigint {
  halves[LOW] = low;
  halves[HIGH] = high;
  return signed[0]!;
}
