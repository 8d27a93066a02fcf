/** Says in a sentence what a start would do, for `etcdutl verify`, which asks no peer and no archive. */
import type { Findings } from "./findings.ts";
import { type Decision, decide, type Flags, type Situation } from "./start-table.ts";

const VERBS: Partial<Record<Decision["action"], string>> = {
  found: "found a cluster",
  "catch-up": "restart without a vote until it has caught up",
  resume: "finish moving its data",
  discard: "discard what is there",
  repair: "repair the database",
};

/** With the default flags of the program `etcd`. */
export function describeStart(findings: Findings, repairs: Flags["repairs"]): string {
  const flags = { state: "new", force: false, repairs, replaces: false, restores: false, guarded: false } as const;
  // A repair is what an operator wants to know of; the other questions concern a first start.
  const situation: Situation = { ...findings, ...flags, siblings: "agreed", founders: "none" };
  const text = (answers: Partial<Situation>): string => {
    const decision = decide({ ...situation, ...answers });
    if (decision.action !== "wait") return `${VERBS[decision.action] ?? decision.action} (${decision.reason})`;
    return `repair the database if its WAL, a peer or the backup has an intact copy, or else ${text({ copy: false })}`;
  };
  return `with default flags, the member would ${text({})}`;
}
