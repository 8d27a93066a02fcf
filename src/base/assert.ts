/**
 * Assertions. They stay enabled in production: a member with a broken invariant stops instead of continuing in an
 * unknown state.
 */

/** A broken invariant. It indicates a bug in this program, and is never used for invalid input. */
export class AssertionError extends Error {
  override readonly name = "AssertionError";
}

/**
 * Throws {@link AssertionError} unless the condition holds. On hot paths, use a constant message without interpolation.
 */
export function assert(condition: unknown, message: string): asserts condition {
  if (!condition) throw new AssertionError(message);
}

/** Marks the default case of an exhaustive switch. The type checker proves that it cannot be reached. */
export function unreachable(value: never): never {
  throw new AssertionError(`unreachable: ${String(value)}`);
}

/**
 * Throws unless the value is an integer that a double represents exactly. Used for revisions, indexes and terms, which
 * are 64-bit in etcd.
 */
export function assertSafeInteger(value: number, message: string): void {
  if (!Number.isSafeInteger(value)) throw new AssertionError(message);
}
