/**
 * Like Promise.all, but rejects only after all promises have settled. Otherwise the cleanup after a failure could close
 * a file that another step still uses.
 */
export async function allAfterSettled<const T extends readonly unknown[]>(
  promises: T,
): Promise<{ -readonly [K in keyof T]: Awaited<T[K]> }> {
  await Promise.allSettled(promises);
  return Promise.all(promises);
}
