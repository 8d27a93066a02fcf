/**
 * As Promise.all, but rejects only when all have ended: whoever cleans up after a failure must not close a file that
 * another step still uses.
 */
export async function allEnded<const T extends readonly unknown[]>(
  promises: T,
): Promise<{ -readonly [K in keyof T]: Awaited<T[K]> }> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
