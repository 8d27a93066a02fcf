/** Dates a cluster's revisions without a backup, from the Leases of Kubernetes' control plane. */
import { rawText } from "../../../base/text/raw-text.ts";
import { renewTimeMs } from "../../kubernetes/lease-clock.ts";
import { prefixSpan } from "../source/key-span.ts";
import { undefinedOnError } from "../source/scan.ts";
import type { ReadOptions, Source } from "../source/source.ts";

/** A holder takes the time before it writes, and gives up a renewal after ten seconds. */
const WRITE_DELAY_MS_MAX = 10_000;

export interface Renewal {
  readonly revision: number;
  /** The revision was written no earlier than this. */
  readonly renewedMs: number;
}

/** Returns the last renewal that is known to be written before a time, if the retained history has one. */
export async function renewalBefore(
  source: Source,
  { root, timeMs }: { readonly root: string; readonly timeMs: number },
  options: ReadOptions,
): Promise<Renewal | undefined> {
  const renewals: (Renewal & { readonly key: string })[] = [];
  const read = source.changes(prefixSpan(`${root}leases/kube-system/`), options, (lease) => {
    const renewedMs = lease.version > 1 ? renewTimeMs(lease) : undefined;
    if (renewedMs !== undefined) renewals.push({ key: rawText(lease.key), revision: lease.modRevision, renewedMs });
  });
  await undefinedOnError("Compacted", undefinedOnError("PermissionDenied", read));
  const previous = new Map<string, Renewal>();
  let last: Renewal | undefined;
  for (const renewal of renewals.sort((a, b) => a.revision - b.revision)) {
    // Stop at the first newer renewal, so that one holder's slow clock hides no change.
    if (renewal.renewedMs > timeMs) break;
    // A renewal was also written before the next one of its Lease began.
    const older = renewal.renewedMs < timeMs - WRITE_DELAY_MS_MAX ? renewal : previous.get(renewal.key);
    if (older !== undefined && older.revision > (last?.revision ?? 0)) last = older;
    previous.set(renewal.key, renewal);
  }
  return last;
}
