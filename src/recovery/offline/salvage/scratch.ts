/**
 * Paths for temporary databases. The directory is created on first use, so a run that finds no damage needs no $TMPDIR.
 */
import { withTemporaryDirectory } from "../../../base/io/node/temporary-directory.ts";

/** Resolves to a new path on each call. */
export type Scratch = () => Promise<string>;

export async function withScratch<T>(use: (scratch: Scratch) => Promise<T>): Promise<T> {
  let directory: Promise<string> | undefined;
  let removed: Promise<void> | undefined;
  let release = (): void => undefined;
  const released = new Promise<void>((resolve) => {
    release = resolve;
  });
  let count = 0;
  try {
    return await use(async () => {
      directory ??= new Promise((resolve, reject) => {
        removed = withTemporaryDirectory((path) => {
          resolve(path);
          return released;
        }).catch(reject);
      });
      return `${await directory}/db${count++}`;
    });
  } finally {
    release();
    await removed;
  }
}
