/**
 * Looks for proof that the garbage collector has forgotten a deletion. It runs in the controller manager that holds a
 * Lease, under a name that is new with each process.
 */
import { rawBytes } from "../../../base/text/raw-text.ts";
import { textAt } from "../../kubernetes/document.ts";
import { rootsOfCluster } from "../../kubernetes/object-key.ts";
import { decodeStored } from "../../kubernetes/stored-value.ts";
import { keySpan } from "../source/key-span.ts";
import { readKey, undefinedOnError } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import { type KeysOptions, readKeys } from "./read-keys.ts";
import type { Lifetime } from "./timeline.ts";

export interface RestartOptions extends Omit<KeysOptions, "revision"> {
  readonly source: Source;
  readonly cluster: Source;
}

/** True if another process held the Lease at a revision by which all these objects were gone. */
export async function hasRestartedSince(deleted: readonly Lifetime[], options: RestartOptions): Promise<boolean> {
  const { source, cluster, signal } = options;
  const objects = deleted.filter(({ path, isBack, end }) => path !== undefined && !isBack && Number.isFinite(end));
  if (objects.length === 0) return false;
  const key = rawBytes(`${rootsOfCluster(objects[0]!.path!.root)[0]}leases/kube-system/kube-controller-manager`);
  const holder = holderOf(await undefinedOnError("PermissionDenied", readKey(cluster, key, { signal })));
  const isOther = (lease: Entry | undefined): boolean => !["", holder].includes(holderOf(lease));
  if (holder === "") return false;
  if (objects.every(({ isObserved }) => isObserved)) {
    const revision = objects.reduce((last, { end }) => Math.max(last, end), 0);
    return isOther(await undefinedOnError("Compacted", readKey(source, key, { revision, signal })));
  }
  // The source ends before the deletion, so only the cluster's own history can tell.
  let revision: number | undefined;
  await cluster.changes(keySpan(key), { signal }, (change) => {
    if (isOther(change)) revision = change.modRevision;
  });
  if (revision === undefined) return false;
  let wereGone = true;
  const keys = objects.map((each) => each.key);
  const read = readKeys(cluster, keys, { ...options, revision }, () => {
    wereGone = false;
  });
  return (
    (await undefinedOnError(
      "Compacted",
      read.then(() => wereGone),
    )) === true
  );
}

function holderOf(lease: Entry | undefined): string {
  return textAt(lease && decodeStored(lease).object, "spec", "holderIdentity");
}
