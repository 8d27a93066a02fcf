/** A row of the table of procedures, and the rule by which its two runs are judged. */
import type { Site } from "./site.ts";

/** The only reasons for which etcd-ts may refuse what etcd does. */
export type Reason = "loses an acknowledged write" | "serves wrong data" | "splits the cluster";

export interface Procedure {
  readonly name: string;
  /** The harm that etcd must be observed to do in this procedure. etcd-ts must not do it, and may refuse instead. */
  readonly harm?: Reason;
  readonly skip?: string | false;
  /** Resolves if the cluster serves the right data at the end. */
  run(site: Site): Promise<void>;
}

/** A member lost an acknowledged write or served wrong data. */
export class Harm extends Error {
  readonly reason: Reason;

  constructor(reason: Reason, evidence: string) {
    super(`${reason}: ${evidence}`);
    this.reason = reason;
  }
}

/** A member exited, or did not serve in time. */
export class Outage extends Error {}

/** A member exited with code 1. */
export class Refusal extends Outage {}

/** Undefined for a run that served the right data. */
export type Outcome = Error | undefined;

/** Why the row fails; undefined if it passes. */
export function judge(harm: Reason | undefined, { etcd, ours }: { etcd: Outcome; ours: Outcome }): string | undefined {
  if (harm === undefined) {
    if (etcd !== undefined) return `the procedure does not work with etcd: ${etcd.stack}`;
    return ours === undefined ? undefined : `etcd serves, and etcd-ts does not: ${ours.stack}`;
  }
  if (!(etcd instanceof Harm) || etcd.reason !== harm)
    return `the row does not show that etcd ${harm}: ${etcd?.stack ?? "it serves"}`;
  return ours === undefined || ours instanceof Refusal
    ? undefined
    : `etcd-ts neither serves nor refuses: ${ours.stack}`;
}
