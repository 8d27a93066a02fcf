/**
 * Closing may fail too, as on NFS. That must neither keep other files open, with their locks, nor hide what went wrong
 * before.
 */
import type { File } from "./file-system.ts";

interface Closable {
  close(): Promise<void>;
}

/** Closes when `use` has ended. Rejects with the first failure of the two; a `finally` would tell the last. */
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

/** Never rejects: only for a caller that goes on to throw the earlier error. */
export function closeAfterFailure(resource: Closable): Promise<void> {
  return resource.close().catch(() => undefined);
}

/** Closes each file, as {@link allTried}. Rejects with FileError. */
export async function closeAll(holders: readonly { readonly file: Pick<File, "close"> }[]): Promise<void> {
  await allTried(holders.map(({ file }) => file.close.bind(file)));
}

/** Takes each step, one after the other. Rejects with the first error once all were tried. */
export async function allTried(steps: readonly (() => Promise<void>)[]): Promise<void> {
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
