/** Closing several files, of which one may fail to: the others would keep their locks. */
import type { File } from "./file-system.ts";

/** Closes each file, one after the other. Rejects with the first FileError once all were tried. */
export async function closeAll(holders: readonly { readonly file: File }[]): Promise<void> {
  const errors: unknown[] = [];
  for (const { file } of holders) await file.close().catch((error: unknown) => errors.push(error));
  if (errors.length > 0) throw errors[0];
}
