/**
 * Run-time argument checks, for untyped callers and for values read from a configuration. Each check throws a TypeError
 * that names the argument.
 */

/** Rejects values below `min`, NaN, and strings, which `+` would concatenate. */
export function checkedNumber(name: string, value: number, min: number = Number.NEGATIVE_INFINITY): number {
  if (typeof value === "number" && value >= min) return value;
  const bound = min === Number.NEGATIVE_INFINITY ? "" : ` of at least ${min}`;
  throw new TypeError(`${name} must be a number${bound}, not ${describeValue(value)}`);
}

/** Requires a bigint: IDs have 64 bits, and a missing ID would be sent as 0. */
export function checkedId(name: string, id: bigint): bigint {
  if (typeof id === "bigint") return id;
  throw new TypeError(`${name} must be a bigint, not ${describeValue(id)}`);
}

/** Requires a string. The error message omits the value, which may be a password. */
export function checkedText(name: string, value: string): string {
  if (typeof value === "string") return value;
  throw new TypeError(`${name} must be text, not ${value === null ? "null" : `of type ${typeof value}`}`);
}

/**
 * Maps an option's string to its protocol value. An unknown string throws, because the server would read the missing
 * field as the enum's first value.
 */
export function lookUpOption<Word extends string, T>(name: string, word: Word, meanings: Readonly<Record<Word, T>>): T {
  if (Object.hasOwn(meanings, word)) return meanings[word];
  throw new TypeError(`${name} must be one of ${Object.keys(meanings).join(", ")}, not ${describeValue(word)}`);
}

function describeValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value);
  return typeof value === "number" || value === undefined || value === null ? String(value) : `of type ${typeof value}`;
}
