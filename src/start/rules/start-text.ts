/**
 * Describes in one sentence what a start would do. Used by `etcdutl verify`, which contacts neither peers nor the
 * backup archive.
 */
import { assert } from "../../base/assert.ts";
import type { Findings } from "../../recovery/rules/findings.ts";
import { DEFAULT_MODE, type Permissions } from "../../recovery/rules/mode.ts";
import { type Answers, type Decision, decide } from "./start-table.ts";

const VERBS: Partial<Record<Decision["action"], string>> = {
  found: "found a cluster",
  accept: "start",
  raise: "start",
  "set-aside": "finish moving its data",
  discard: "discard what is there",
  repair: "repair the database",
};

/**
 * The answers to assume: no peer and no backup stands in the way of the start. Whether a repair would find a
 * replacement database is left open.
 */
const NO_OBJECTION: Omit<Answers, "copy"> = {
  dialed: false,
  search: "empty",
  archived: false,
  founders: "none",
  quorum: false,
  split: false,
  cloned: false,
  reached: true,
  outgrown: "no",
  place: "silent",
  outrun: false,
  covered: false,
  siblings: "agreed",
};

/** Describes a start with the default flags of `etcd`. */
export function describeStart(findings: Findings, repairs: Permissions["repairs"]): string {
  const text = (copy: boolean): string => {
    const decision = decide({ ...DEFAULT_MODE, ...findings, repairs, ...NO_OBJECTION, copy });
    assert(decision.action !== "wait", "every question has an answer");
    return `${VERBS[decision.action] ?? decision.action} (${decision.reason})`;
  };
  const repair = "repair the database if its WAL, a peer or the backup has an intact copy, or else ";
  return `with default flags, the member would ${text(true) === text(false) ? "" : repair}${text(false)}`;
}
