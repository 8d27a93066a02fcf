/** The result types of doctor's checks. Their texts contain names from the cluster, so escape them for display. */
import type { Problem } from "../../base/remedy/problem.ts";
import type { Survey } from "./survey.ts";

/** `critical` means that requests fail, data is at risk, or the next failure stops the cluster. */
export type Severity = "critical" | "warning";

export interface Finding extends Problem {
  /** A stable identifier for scripts. docs/reference/doctor-json.md lists all codes. */
  readonly code: string;
  readonly severity: Severity;
  readonly memberId?: string;
  readonly evidence: readonly string[];
}

/** A check, or a part of it, that could not run. */
export interface Skip {
  readonly skipped: string;
}

/** Information that is not a problem. A note affects neither the status nor the exit code. */
export interface Note {
  readonly note: string;
}

/**
 * Returns the first words of an etcdctl command for an endpoint, including the user's connection flags. `user`
 * overrides the login in those flags.
 */
export type Etcdctl = (endpoint: string, user?: string) => readonly string[];

export type Results = Iterable<Finding | Skip | Note>;
export type Check = (survey: Survey, etcdctl: Etcdctl) => Results;
