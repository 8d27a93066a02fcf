/** Detects that the user gave a prefix to a command that takes a single key. */

import { prefixSpan } from "../../../../apps/inspect/source/key-span.ts";
import { undefinedOnError } from "../../../../apps/inspect/source/scan.ts";
import type { Source } from "../../../../apps/inspect/source/source.ts";
import { keyAfter } from "../../../../base/bytes.ts";

export const ADD_PREFIX_HINT = "other keys start with this one: add --prefix to select them.";

/** True if `key` is a prefix of longer keys, either now or in the retained history. */
export async function isKeyPrefix(source: Source, key: Uint8Array): Promise<boolean> {
  const span = { ...prefixSpan(key), from: keyAfter(key) };
  let isFound = Boolean(await undefinedOnError("PermissionDenied", source.count(span)));
  if (!isFound)
    await undefinedOnError(
      "PermissionDenied",
      source.changes(span, {}, () => (isFound = true)),
    );
  return isFound;
}
