/**
 * Names the sick members and their causes in the log and in a metric. Every member names its peers too, because a sick
 * member may respond to nobody who asks.
 */

import { idHex } from "../../base/bytes.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import type { MetricFamilies } from "../../base/metric-families.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import type { HealthMonitor } from "./health-monitor.ts";
import { type Named, nameSickMembers } from "./rules/diagnosis.ts";

type Host = Pick<MemberHost, "clock" | "logger" | "state">;

export class SickMembers implements Job {
  readonly #member: Host;
  readonly #health: HealthMonitor;
  readonly #loggedStalls: Set<string> = new Set();
  #named: ReadonlyMap<bigint, Named> = new Map();

  constructor(member: Host, health: HealthMonitor) {
    this.#health = health;
    this.#member = member;
  }

  start(): void {
    this.#health.onSample.add(this.#update);
  }

  stop(): void {
    this.#health.onSample.delete(this.#update);
  }

  families(f: MetricFamilies): void {
    f.gauge(
      "etcd_ts_member_sick",
      "1 for each member that this one finds sick, itself included, with the cause. Absent for a member that is well.",
      () =>
        Array.from(this.#named, ([id, { diagnosis }]) => ({
          labels: { member: idHex(id), cause: diagnosis },
          value: 1,
        })),
    );
  }

  readonly #update = (): void => {
    const { clock, logger, state } = this.#member;
    const before = this.#named;
    this.#named = nameSickMembers(this.#health.cluster, before, clock.now());
    const fields = (id: bigint) => ({ "member-id": idHex(id), "member-name": state.cluster.member(id)?.name });
    for (const [id, { announced }] of this.#named)
      for (const cause of announced.slice(before.get(id)?.announced.length ?? 0))
        logger.warn("a member is sick", { ...fields(id), cause });
    for (const [id, { announced }] of before)
      if (!this.#named.has(id) && announced.length > 0) logger.info("a member is no longer sick", fields(id));
    this.#checkStall("log", this.#health.own.vitals.logStallMs);
    this.#checkStall("database", this.#health.own.vitals.databaseStallMs);
  };

  /**
   * Logs one warning when a stall reaches the request timeout, even if all disks are stalled. The duration of the write
   * is logged elsewhere, when the write finishes.
   */
  #checkStall(what: "log" | "database", stallMs: number): void {
    const { logger } = this.#member;
    if (stallMs === 0) this.#loggedStalls.delete(what);
    else if (stallMs >= this.#health.cluster.requestTimeoutMs && !this.#loggedStalls.has(what)) {
      this.#loggedStalls.add(what);
      logger.warn(`a write of the ${what} has not ended: the disk stands still, and requests to this member may fail`, {
        "write-stall": goDurationTextMs(Math.round(stallMs)),
      });
    }
  }
}
