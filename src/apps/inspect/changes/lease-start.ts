/** Finds where a window begins without a backup, from the Leases of Kubernetes' control plane. */
import { renewTimeMs } from "../../kubernetes/lease-clock.ts";
import { prefixSpan } from "../source/key-span.ts";
import { undefinedOnError } from "../source/scan.ts";
import type { ReadOptions, Source } from "../source/source.ts";

/** A holder takes the time before it writes, and gives up a renewal after ten seconds. */
const WRITE_DELAY_MS_MAX = 10_000;

/** Returns the last revision that the Leases show to be older than a time, if the retained history has one. */
export async function revisionBefore(
  source: Source,
  { root, timeMs }: { readonly root: string; readonly timeMs: number },
  options: ReadOptions,
): Promise<number | undefined> {
  const older: number[] = [];
  // Stop at the first newer renewal, so that one holder's slow clock hides no change.
  let firstNewer = Number.POSITIVE_INFINITY;
  const read = source.changes(prefixSpan(`${root}leases/kube-system/`), options, (lease) => {
    const renewedMs = lease.version > 1 ? renewTimeMs(lease) : undefined;
    if (renewedMs === undefined) return;
    if (renewedMs < timeMs - WRITE_DELAY_MS_MAX) older.push(lease.modRevision);
    else firstNewer = Math.min(firstNewer, lease.modRevision);
  });
  await undefinedOnError("Compacted", undefinedOnError("PermissionDenied", read));
  return older.reduce((last, each) => (each < firstNewer ? Math.max(last, each) : last), 0) || undefined;
}
