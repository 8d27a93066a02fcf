/** Operator requests at inconvenient times: leadership transfers, compactions and preparing a downgrade. */

import { CompactionRequest, DowngradeAction } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { type HarmTools, ignore } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";

export class OperatorHarm {
  readonly #tools: HarmTools;

  constructor(tools: HarmTools) {
    this.#tools = tools;
  }

  transfer(except?: SimulatedNode): void {
    const { leader, alive } = this.#tools.cluster;
    const targets = alive.filter((node) => node !== leader && node !== except);
    if (leader === undefined || targets.length === 0) return;
    const target = targets[this.#tools.random.integer(targets.length)]!;
    leader.running!.member.transferLeader(target.running!.member.memberId);
  }

  /**
   * An operator repeatedly asks the current leader to transfer leadership to a listed member, even one that is down or
   * cut off.
   */
  insist(times: number): void {
    for (const { running } of this.#tools.cluster.alive) {
      const member = running!.member;
      const others = member.state.cluster.votingMembers().filter(({ id }) => id !== member.memberId);
      if (member.isLeader && others.length > 0)
        member.transferLeader(others[this.#tools.random.integer(others.length)]!.id);
    }
    if (times > 1) this.#tools.later(600, () => this.insist(times - 1));
  }

  compact(): void {
    const member = this.#tools.any()?.running?.member;
    if (member === undefined) return;
    const { revision, compactRevision } = member.state.store;
    const from = Math.max(1, compactRevision + 1);
    if (revision <= from) return;
    const target = from + this.#tools.random.integer(revision - from);
    const bytes = CompactionRequest.encode({ revision: target, physical: false });
    member.proposer.request(RequestField.Compaction, bytes).catch(ignore);
  }

  downgrade(): void {
    const running = this.#tools.any()?.running;
    if (running === undefined) return;
    const { enabled } = running.member.state.cluster.downgradeInfo;
    const action = enabled ? DowngradeAction.CANCEL : DowngradeAction.ENABLE;
    running.maintenance.downgrade(action, "3.6.0").catch(ignore);
  }
}
