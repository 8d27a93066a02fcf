/**
 * Closes resources on error paths. A close can fail too, for example on NFS. Such a failure must neither leave other
 * files open and locked, nor hide the earlier error.
 */
import type { File } from "./file-system.ts";

interface Closable {
  close(): Promise<void>;
}

/**
 * Runs `use`, then closes the resource. If both fail, it rejects with the error from `use`, which a `finally` would
 * lose.
 */
export async function withClosing<T>(resource: Closable, use: () => Promise<T>): Promise<T> {
  let result: T;
  try {
    result = await use();
  } catch (error) {
    await closeAfterFailure(resource);
    throw error;
  }
  await resource.close();
  return result;
}

/** Closes the resource and ignores any error. Only for callers that then throw an earlier error. */
export function closeAfterFailure(resource: Closable): Promise<void> {
  return resource.close().catch(() => undefined);
}

/** Closes every file, even if some closes fail. Rejects with the first FileError. */
export async function closeAll(holders: readonly { readonly file: Pick<File, "close"> }[]): Promise<void> {
  await runAllSteps(holders.map(({ file }) => file.close.bind(file)));
}

/** Runs all steps in order, even if some fail. Then rejects with the first error, if there was one. */
export async function runAllSteps(steps: readonly (() => Promise<void>)[]): Promise<void> {
  const errors: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      errors.push(error);
    }
  }
  if (errors.length > 0) throw errors[0];
}
