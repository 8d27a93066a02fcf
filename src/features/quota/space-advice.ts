/**
 * Warns about space problems that automatic maintenance cannot fix: too many live keys, history that is never
 * compacted, and NOSPACE alarms that remain raised.
 */

import { idHex } from "../../base/bytes.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Resource } from "../../etcd/state/usage/resource-usage.ts";
import type { Limits } from "./limits.ts";
import { needsAdvice } from "./rules/space-policy.ts";
import { countedUsage, isCompactedByKubernetes } from "./space-usage.ts";

const REPEAT_MS = 3_600_000;
/** After a new NOSPACE alarm, the usage warning is repeated after this interval instead of `REPEAT_MS`. */
const ALARM_REPEAT_MS = 60_000;
/**
 * The delay before warning about a NOSPACE alarm. By then, a member with automatic maintenance and enough free space
 * has cleared its alarm.
 */
const ALARM_GRACE_MS = 60_000;
const PREFIXES_SHOWN = 5;

type AdviceHost = Pick<Member, "clock" | "logger" | "config" | "state" | "features">;

export class SpaceAdvice {
  readonly #member: AdviceHost;
  readonly #limits: Limits;
  #measured: { readonly atMs: number; readonly wasAlarmed: boolean } = {
    atMs: Number.NEGATIVE_INFINITY,
    wasAlarmed: false,
  };
  #alarmWarningMs: number | undefined;

  constructor(member: AdviceHost, limits: Limits) {
    this.#limits = limits;
    this.#member = member;
  }

  check(): void {
    const { clock, state } = this.#member;
    this.#warnOfAlarms();
    const isAlarmed = state.alarms.isRaised(AlarmType.NOSPACE);
    const repeatMs = isAlarmed && !this.#measured.wasAlarmed ? ALARM_REPEAT_MS : REPEAT_MS;
    if (clock.now() - this.#measured.atMs < repeatMs) return;
    if (!needsAdvice(countedUsage(state, this.#limits.guard)) || state.store.compaction !== undefined) return;
    this.#measured = { atMs: clock.now(), wasAlarmed: isAlarmed };
    this.#warnOfUsage();
  }

  #warnOfUsage(): void {
    const { config, logger, state } = this.#member;
    const { usage } = state.store;
    const { liveBytes, historyBytes } = usage;
    const sizeOf = (resource: Resource): number =>
      liveBytes >= historyBytes ? resource.liveBytes : resource.storedBytes;
    const largest = usage.resources().sort((a, b) => sizeOf(b) - sizeOf(a));
    const fields = {
      "live-size": humanBytes(liveBytes),
      "history-size": humanBytes(historyBytes),
      "quota-size": humanBytes(state.quota.bytesMax),
      "largest-prefixes": largest.slice(0, PREFIXES_SHOWN).map((each) => `${each.name} ${humanBytes(sizeOf(each))}`),
    };
    // A standby needs different advice: it compacts when the cluster that it replicates does, so
    // --auto-compaction-retention would make it keep more history. And only that cluster can delete keys.
    if (this.#member.features.source !== undefined)
      logger.warn("the copy is filling the quota; raise --quota-backend-bytes to at least the source's", fields);
    else if (liveBytes >= historyBytes)
      logger.warn("live keys are filling the quota; delete keys or raise --quota-backend-bytes", fields);
    else if (config.autoCompaction === undefined && !isCompactedByKubernetes(state))
      logger.warn("history is filling the quota; set --auto-compaction-retention, for example to 1h", fields);
    else logger.warn("history is filling the quota; compact more often or raise --quota-backend-bytes", fields);
  }

  #warnOfAlarms(): void {
    const { clock, logger, state } = this.#member;
    const alarms = state.alarms.get(AlarmType.NOSPACE);
    if (alarms.length === 0) {
      this.#alarmWarningMs = undefined;
      return;
    }
    this.#alarmWarningMs ??= clock.now() + ALARM_GRACE_MS;
    if (clock.now() < this.#alarmWarningMs) return;
    this.#alarmWarningMs = clock.now() + REPEAT_MS;
    logger.warn("a NOSPACE alarm remains; make room on these members; `etcdctl doctor` prints the steps", {
      members: alarms.map(
        ({ memberID }) => `${idHex(memberID)} (${state.cluster.member(memberID)?.name ?? "no member"})`,
      ),
    });
  }
}
