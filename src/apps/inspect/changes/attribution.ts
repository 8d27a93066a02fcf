/**
 * Decides which field manager made a change, from the `managedFields` before and after it. These functions are pure.
 *
 * A write that sets a field gives its manager's entry that field and the current second. Other entries can only lose
 * fields. So a write leaves no trace if it only removes fields, or sets the same ones again within a second.
 */
import type { ManagedFields } from "../../kubernetes/write-record.ts";

export interface Attribution {
  /** Set only if the object proves it. */
  readonly manager?: string;
  /** Otherwise, the managers that wrote the object in that second. The change may still be another one's. */
  readonly possibleManagers?: readonly string[];
  /** The second that the API server recorded for this change. */
  readonly objectTimeMs?: number | undefined;
}

export interface Write {
  /** Empty for a creation. */
  readonly before: readonly ManagedFields[];
  readonly after: readonly ManagedFields[];
  /** When the change was applied, if that is known. */
  readonly timeMs: number | undefined;
  /** The time of an earlier change, if one is known. */
  readonly earlierMs: number | undefined;
}

/**
 * An entry that is this much older than its change was not made by that change: `undelete`, `revert` and `import` write
 * old entries. It allows for the API server's request timeout, which is a minute.
 */
const ENTRY_AGE_MS_MAX = 60_000;
/** An entry's time is rounded down to the second, and the write takes a moment more. */
const SAME_SECOND_MS = 1500;

export function attribute({ before, after, timeMs, earlierMs }: Write): Attribution {
  const staleMs = (timeMs ?? earlierMs ?? 0) - ENTRY_AGE_MS_MAX;
  const advanced: ManagedFields[] = [];
  for (const entry of after) {
    const old = before.find(({ manager, use }) => manager === entry.manager && use === entry.use);
    const laterMs = (entry.timeMs ?? 0) - (old?.timeMs ?? 0);
    if (laterMs < 0 && entry.timeMs !== undefined) return {};
    if (old !== undefined && laterMs <= 0 && entry.fieldsLength <= old.fieldsLength) continue;
    if ((entry.timeMs ?? staleMs) < staleMs) return {};
    advanced.push(entry);
  }
  const proven = managersOf(advanced);
  if (proven.length === 1) return { manager: proven[0]!, objectTimeMs: advanced[0]!.timeMs };
  const isRecent = (entry: ManagedFields): boolean =>
    timeMs !== undefined && Math.abs(timeMs - (entry.timeMs ?? 0)) < SAME_SECOND_MS;
  const possibleManagers = proven.length > 0 ? proven : managersOf(after.filter(isRecent));
  return possibleManagers.length > 0 ? { possibleManagers } : {};
}

function managersOf(entries: readonly ManagedFields[]): string[] {
  return entries.map(({ manager }) => manager).filter((name, i, all) => name !== "" && all.indexOf(name) === i);
}
