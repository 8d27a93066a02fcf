/**
 * Recovers from a full quota, which has either raised this member's NOSPACE alarm or made the quota guard reject
 * writes. It compacts if --rescue-compaction allows that, and clears the alarm once there is enough free space.
 */

import { EtcdError } from "../../base/errors/etcd-error.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { AlarmAction, AlarmRequest, AlarmType, CompactionRequest } from "../../base/proto/generated/rpc.ts";
import type { Member } from "../../etcd/member/member.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import type { ResourceUsage } from "../../etcd/state/usage/resource-usage.ts";
import { RevisionAges } from "../../etcd/state/usage/revision-ages.ts";
import type { Limits } from "./limits.ts";
import type { QuotaAlarm } from "./quota-alarm.ts";
import { ALARM_MS_MIN, mayClearAlarm, needsCompaction, needsRescueCompaction } from "./rules/space-policy.ts";
import { countedUsage, isCompactedByKubernetes } from "./space-usage.ts";

const COMPACTION_PAUSE_MS = 15_000;

type RescueHost = Pick<
  Member,
  "clock" | "logger" | "config" | "metrics" | "memberId" | "state" | "proposer" | "linearizableRead"
>;

export class QuotaRescue {
  readonly #member: RescueHost;
  readonly #limits: Limits;
  readonly #alarm: QuotaAlarm;
  readonly #ages: RevisionAges;
  /**
   * Samples over time of the total size of superseded key versions, which a compaction would free. `RevisionAges`,
   * normally a series of revisions over time, holds these byte counts here. They are valid only for the store that
   * `usage` belongs to.
   */
  #history: { readonly usage: ResourceUsage; readonly ages: RevisionAges } | undefined;
  #compactedMs = Number.NEGATIVE_INFINITY;

  constructor(member: RescueHost, limits: Limits, alarm: QuotaAlarm) {
    this.#limits = limits;
    this.#member = member;
    this.#alarm = alarm;
    this.#ages = new RevisionAges(member.config.rescueCompactionRetentionMs);
  }

  sample(): void {
    const { clock, config, state } = this.#member;
    const { revision, usage } = state.store;
    this.#ages.sample(clock.now(), revision);
    if (this.#history?.usage !== usage)
      this.#history = { usage, ages: new RevisionAges(config.rescueCompactionRetentionMs) };
    this.#history.ages.sample(clock.now(), usage.historyBytes + usage.droppedBytes);
  }

  #relievesRestriction(): boolean {
    const { state } = this.#member;
    if (this.#limits.guard?.isRestricting !== true || this.#history?.usage !== state.store.usage) return false;
    const usage = countedUsage(state, this.#limits.guard);
    return (
      needsCompaction(usage) &&
      needsRescueCompaction(usage, this.#history.ages.expiredRevision - state.store.usage.droppedBytes)
    );
  }

  async compactIfDue(): Promise<void> {
    const { clock, config, logger, metrics, state } = this.#member;
    const revision = this.#ages.expiredRevision;
    const isDue =
      this.#alarm.raisedMs === undefined
        ? this.#relievesRestriction()
        : needsCompaction(countedUsage(state, this.#limits.guard));
    if (!isDue) return;
    if (revision <= Math.max(1, state.store.compactRevision) || state.store.compaction !== undefined) return;
    const permission = this.#compactionPermission();
    if (permission === undefined || clock.now() - this.#compactedMs < COMPACTION_PAUSE_MS) return;
    this.#compactedMs = clock.now();
    try {
      await this.#propose(RequestField.Compaction, CompactionRequest.encode({ revision }));
    } catch (error) {
      // Another member has already compacted.
      if (error instanceof EtcdError && error.kind === "Compacted") return;
      throw error;
    }
    metrics.maintenance.count("compact");
    logger.warn("compacted history as a rescue", {
      reason: `the quota is exceeded, and ${permission}`,
      revision,
      retention: goDurationTextMs(config.rescueCompactionRetentionMs),
    });
  }

  #compactionPermission(): string | undefined {
    const { config, state } = this.#member;
    if (config.rescueCompaction === "always") return "--rescue-compaction is always";
    const isKubernetes = config.rescueCompaction === "kubernetes" && isCompactedByKubernetes(state);
    if (!isKubernetes) return undefined;
    const isAlarmed = this.#alarm.raisedMs !== undefined;
    return isAlarmed ? "the alarm blocks kube-apiserver's compactor" : "kube-apiserver treats history as disposable";
  }

  async disarmIfDue(): Promise<void> {
    if (!this.#mayDisarm()) return;
    // Catch up first. A lagging member may not know yet that an operator has replaced its alarm.
    await this.#member.linearizableRead();
    if (!this.#mayDisarm()) return;
    const { logger, metrics, memberId, state } = this.#member;
    const request = { action: AlarmAction.DEACTIVATE, memberID: memberId, alarm: AlarmType.NOSPACE };
    await this.#propose(RequestField.Alarm, AlarmRequest.encode(request));
    metrics.maintenance.count("disarm");
    logger.info("cleared this member's NOSPACE alarm", {
      reason: "the database has room again",
      "current-db-size-bytes": state.backend.sizeBytes,
      "quota-size-bytes": state.quota.bytesMax,
    });
  }

  #mayDisarm(): boolean {
    const { clock, state } = this.#member;
    const { raisedMs } = this.#alarm;
    if (raisedMs === undefined || clock.now() - raisedMs < ALARM_MS_MIN) return false;
    return mayClearAlarm(countedUsage(state, this.#limits.guard), this.#limits.guard?.reserveBytes ?? 0);
  }

  #propose(field: RequestField, request: Uint8Array): Promise<unknown> {
    return this.#member.proposer.request(field, request, { identity: this.#member.state.auth.rootInfo() });
  }
}
