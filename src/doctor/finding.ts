/** The results of checks. Their texts contain names from the cluster: escape them for display. */
import type { Survey } from "./survey.ts";

/** `critical`: requests fail, data is at risk, or the next failure stops the cluster. */
export type Severity = "critical" | "warning";

export interface Step {
  readonly text: string;
  /** Unquoted words, for `shellCommand()`. Words in capitals, such as DATA_DIR, are placeholders. */
  readonly command?: readonly string[];
  /** Lines for the member's configuration file or environment, in the place of an `etcd` command. */
  readonly settings?: readonly string[];
}

export interface Finding {
  /** Stable, for scripts. docs/guide/doctor.md lists all. */
  readonly code: string;
  readonly severity: Severity;
  readonly memberId?: string;
  readonly summary: string;
  readonly evidence: readonly string[];
  readonly remedy: readonly Step[];
}

/** A check, or a part of it, that could not run. */
export interface Skip {
  readonly skipped: string;
}

/** Worth knowing, but no problem: it changes no status and no exit code. */
export interface Note {
  readonly note: string;
}

/**
 * The words that start an etcdctl command for an endpoint, with the user's connection flags. `user` replaces their
 * login.
 */
export type Etcdctl = (endpoint: string, user?: string) => readonly string[];

export type Results = Iterable<Finding | Skip | Note>;
export type Check = (survey: Survey, etcdctl: Etcdctl) => Results;
