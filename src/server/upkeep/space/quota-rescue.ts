/** Ends the NOSPACE alarm that this member's quota raised: compacts where that is allowed, and disarms once there is room. */
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import { RequestField } from "../../../core/apply/raft-request.ts";
import { RevisionAges } from "../../../core/space/revision-ages.ts";
import { hasRoom, needsCompaction } from "../../../core/space/space-policy.ts";
import { AlarmAction, AlarmRequest, AlarmType, CompactionRequest } from "../../../proto/generated/rpc.ts";
import type { Member } from "../../member.ts";
import type { QuotaAlarm } from "./quota-alarm.ts";
import { isCompactedByKubernetes, spaceUsage } from "./space-usage.ts";

/** Limits the flapping that a request larger than the remaining room causes, and lets monitoring see the alarm. */
const ALARM_MS_MIN = 15_000;
const COMPACTION_PAUSE_MS = 15_000;

type Parts = Pick<
  Member,
  "clock" | "logger" | "config" | "metrics" | "memberId" | "state" | "proposer" | "linearizableRead"
>;

export class QuotaRescue {
  readonly #member: Parts;
  readonly #alarm: QuotaAlarm;
  readonly #ages: RevisionAges;
  #compactedMs: number;

  constructor(member: Parts, alarm: QuotaAlarm) {
    this.#member = member;
    this.#alarm = alarm;
    this.#ages = new RevisionAges(member.config.rescueCompactionRetentionMs);
    this.#compactedMs = Number.NEGATIVE_INFINITY;
  }

  sample(): void {
    this.#ages.sample(this.#member.clock.now(), this.#member.state.store.revision);
  }

  async compactIfDue(): Promise<void> {
    const { clock, config, logger, metrics, state } = this.#member;
    const revision = this.#ages.expiredRevision;
    if (this.#alarm.raisedMs === undefined || !needsCompaction(spaceUsage(state))) return;
    if (revision <= Math.max(1, state.store.compactRevision) || state.store.compaction !== undefined) return;
    const permission = this.#compactionPermission();
    if (permission === undefined || clock.now() - this.#compactedMs < COMPACTION_PAUSE_MS) return;
    this.#compactedMs = clock.now();
    try {
      await this.#propose(RequestField.Compaction, CompactionRequest.encode({ revision }));
    } catch (error) {
      // Another member was first.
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
    return isKubernetes ? "the alarm blocks kube-apiserver's compactor" : undefined;
  }

  async disarmIfDue(): Promise<void> {
    if (!this.#mayDisarm()) return;
    // A lagging member may not know yet that an operator has replaced its alarm.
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
    return raisedMs !== undefined && clock.now() - raisedMs >= ALARM_MS_MIN && hasRoom(spaceUsage(state));
  }

  #propose(field: RequestField, request: Uint8Array): Promise<unknown> {
    return this.#member.proposer.request(field, request, { identity: this.#member.state.auth.rootInfo() });
  }
}
