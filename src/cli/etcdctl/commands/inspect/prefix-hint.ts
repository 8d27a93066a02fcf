/** Recognises a prefix that was given where a command takes one key. */
import { keyAfter } from "../../../../base/bytes.ts";
import { prefixSpan } from "../../../../inspect/source/key-span.ts";
import { unless } from "../../../../inspect/source/scan.ts";
import type { Source } from "../../../../inspect/source/source.ts";

export const ADD_PREFIX_HINT = "other keys start with this one: add --prefix to select them.";

/** Whether longer keys start with this one, now or in the retained history. */
export async function isFolder(source: Source, key: Uint8Array): Promise<boolean> {
  const span = { ...prefixSpan(key), from: keyAfter(key) };
  let isFound = Boolean(await unless("PermissionDenied", source.count(span)));
  if (!isFound)
    await unless(
      "PermissionDenied",
      source.changes(span, {}, () => (isFound = true)),
    );
  return isFound;
}
