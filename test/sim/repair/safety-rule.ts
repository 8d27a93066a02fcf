/** Runs the scenario that a safety rule protects against, and again with the rule disabled, which must fail. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterOptions } from "../cluster.ts";
import { supervise } from "../scenario.ts";
import { type EnvironmentChange, RepairCluster } from "./repair-cluster.ts";

export interface Rule {
  readonly name: string;
  readonly members: number;
  readonly config?: ClusterOptions["config"];
  readonly situation: (cluster: RepairCluster) => Promise<void>;
  /** Falsifies the evidence that the rule depends on. */
  readonly defeat: { readonly change?: EnvironmentChange; readonly plant?: ClusterOptions["plant"] };
  readonly violation: RegExp;
}

/** A silent address seems to be an empty member that agrees with everything. */
export const trustSilence: EnvironmentChange = ({ peers }, node, cluster) => ({
  peers: {
    ...peers,
    async probe(url) {
      const state = await peers.probe(url);
      const status = cluster.joins.emptyMember(node)?.status();
      if (state.kind !== "silent" || status === undefined) return state;
      return { kind: "empty", status: { ...status, name: new URL(url).hostname } };
    },
  },
});

function run({ members, situation, config = {} }: Rule, { change, plant }: Rule["defeat"]): Promise<void> {
  const cluster = new RepairCluster({ seed: 1, members, config, ...(plant === undefined ? {} : { plant }) });
  return supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    cluster.change = change;
    await situation(cluster);
  });
}

export function testRules(rules: readonly Rule[]): void {
  for (const rule of rules) {
    test(rule.name, async () => {
      await run(rule, {});
      await assert.rejects(run(rule, rule.defeat), (error: Error) => rule.violation.test(String(error.cause)));
    });
  }
}
