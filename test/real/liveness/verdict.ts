/** The rule by which the two runs of a sequence are judged. */
import { Harm, Outage } from "../procedures/procedure.ts";

/** The first step that failed in a run. Undefined for a run that served every acknowledged write to the end. */
export type Failure = { readonly at: number; readonly error: unknown } | undefined;

/** Why the sequence fails; undefined if it passes. etcd-ts runs only as far as the step at which etcd failed. */
export function judge({ etcd, ours }: { etcd: Failure; ours: Failure }): string | undefined {
  if (etcd !== undefined && !(etcd.error instanceof Harm || etcd.error instanceof Outage))
    return "the step does not work with etcd";
  if (ours === undefined) return undefined;
  const theirs = etcd?.at === ours.at ? etcd.error : undefined;
  if (ours.error instanceof Harm) return theirs instanceof Harm ? undefined : `etcd-ts ${ours.error.reason}`;
  if (!(ours.error instanceof Outage)) return "the step does not work with etcd-ts";
  return theirs === undefined ? "etcd serves, and etcd-ts does not" : undefined;
}
