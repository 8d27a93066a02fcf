/** A point of the sweep: one setting of the axes, and the workloads that are measured there. */
import type { Kind } from "../../test/real/process-cluster.ts";
import type { Outcome } from "./judge.ts";

export interface Subject {
  readonly kind: Kind;
  /** The command of etcd-ts. */
  readonly ours: readonly string[];
}

export interface Point {
  /** The axis, and the settings after slashes: "values/1000B/20ms". */
  readonly name: string;
  readonly works: readonly string[];
  /** Why this machine cannot run it. */
  obstacle?(): string | undefined;
  /** Starts new members and runs these workloads. Rejects if the members cannot be started or filled. */
  measure(subject: Subject, works: readonly string[]): Promise<Map<string, Outcome>>;
}
