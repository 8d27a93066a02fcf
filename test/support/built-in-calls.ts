/**
 * Counts the work done inside the built-in methods of arrays, maps and sets. Node's mocks cannot do that: they
 * reject arrays, and do not restore methods with symbol keys.
 */

/** The results of all calls to this prototype's method while `work` ran. */
export function resultsDuring(prototype: object, name: PropertyKey, work: () => void): unknown[] {
  const original = Reflect.get(prototype, name) as (...args: unknown[]) => unknown;
  const results: unknown[] = [];
  Reflect.set(prototype, name, function (this: unknown, ...args: unknown[]) {
    results.push(original.apply(this, args));
    return results.at(-1);
  });
  try {
    work();
  } finally {
    Reflect.set(prototype, name, original);
  }
  return results;
}
