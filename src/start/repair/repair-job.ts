/**
 * The part of a repair that happens while the member runs. The member keeps voting until a replacement database is
 * ready and the other members have a quorum without it. It then stops with a {@link RepairStop}, and `member-loop.ts`
 * completes the repair.
 */

import { DamageError } from "../../base/errors/damage-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Clock } from "../../base/io/clock.ts";
import { ignoreFileError } from "../../base/io/discard.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import { handOverLeadership } from "../../etcd/member/raft/leadership-transfer.ts";
import { type Job, jobGroup, periodicJob } from "../../etcd/member/upkeep/job.ts";
import { waitLog } from "../../etcd/member/wait-log.ts";
import type { Repair } from "../../recovery/rules/repair-plan.ts";
import { type RepairMethod, recentRepairs, repeatRefusal, stopRefusal } from "../../recovery/rules/repair-plan.ts";
import { mayReplace, otherPeerUrls } from "../join/join-environment.ts";
import { stagedPath } from "./database-files.ts";
import { prepareReplacement, type Replacement } from "./database-repair.ts";
import { renewLog, scrubBeforeRenewal } from "./log-renewal.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";

const CHECK_MS = 500;
/** How long to wait before repairing moved or deleted files, so that an operator can undo a mistake. */
const MISPLACED_MS = 15_000;
/** How long to wait before repairing after a read error, which may be transient. */
const FAILED_READ_MS = 15_000;
const RETRY_MS_MIN = 5000;
/** The maximum retry delay is long, because an attempt may download a whole database. */
const RETRY_MS_MAX = 600_000;

export class RepairStop extends Error {
  override readonly name = "RepairStop";
  readonly replacement: Replacement | undefined;

  constructor(damage: DamageError, replacement: Replacement | undefined) {
    super(damage.message, { cause: damage });
    this.replacement = replacement;
  }
}

/** The repairs of this data directory, including those by earlier processes. */
export interface RepairHistory {
  list(): readonly Repair[];
  record(damage: DamageError, method: RepairMethod, asidePath: string | undefined): Promise<void>;
}

export class RepairJob implements Job {
  readonly #environment: RepairEnvironment;
  readonly #member: Member;
  readonly #history: RepairHistory;
  readonly #job: Job;
  /** The current repair attempt. Never rejects. */
  #attempt = Promise.resolve();
  #logWait: ((reason: string) => void) | undefined;
  #sinceMs: number | undefined;
  #dueMs = 0;
  #retryMs: number = RETRY_MS_MIN;
  #prepared: Replacement | undefined;

  constructor(environment: RepairEnvironment, member: Member, history: RepairHistory) {
    this.#environment = environment;
    this.#member = member;
    this.#history = history;
    this.#job = periodicJob(member, { periodMs: CHECK_MS, failureMessage: "failed to repair this member" }, () => {
      const attempt = this.#check();
      this.#attempt = attempt.catch(ignoreFileError);
      return attempt;
    });
  }

  /** Resolves when the current attempt has finished, so that the job is not writing any file. */
  get idle(): Promise<void> {
    return this.#attempt;
  }

  /**
   * Where the repair records its progress for `GET /etcd-ts/activity`. Undefined until the member serves clients:
   * before that, the page describes the start, which must not be overwritten.
   */
  get #activity(): RepairEnvironment["activity"] {
    const { activity } = this.#environment;
    return activity?.isServing === true ? activity : undefined;
  }

  start(): void {
    this.#job.start();
  }

  stop(): void | Promise<void> {
    return this.#job.stop();
  }

  async #check(): Promise<void> {
    const member = this.#member;
    const { clock, logger, damage } = member;
    if ((damage.current === undefined || damage.isOnlyDisputed) && member.misplacement === undefined) {
      if (this.#prepared !== undefined) await this.#environment.fileSystem.remove(stagedPath(this.#environment.dirs));
      if (this.#sinceMs !== undefined) this.#activity?.finish();
      this.#sinceMs = this.#logWait = this.#prepared = undefined;
      return;
    }
    this.#sinceMs ??= clock.now();
    // As in etcd, leave the files alone during a CORRUPT alarm: they are evidence for the operator.
    if (clock.now() < this.#dueMs || member.state.alarms.isRaised(AlarmType.CORRUPT)) return this.#activity?.finish();
    try {
      const found = await this.#damage(clock.now() - this.#sinceMs);
      if (found === undefined) return;
      this.#activity?.begin("repairing", `it is replacing its damaged ${found.part === "wal" ? "WAL" : "database"}`);
      if (found.failedRead !== undefined && clock.now() - this.#sinceMs < FAILED_READ_MS) return;
      const refusal = repeatRefusal(this.#history.list(), clock.wallNow());
      if (refusal !== undefined) throw new Error(refusal);
      await this.#repair(found);
    } catch (error) {
      if (member.isStopping) return;
      this.#activity?.finish();
      logger.error("this member cannot repair itself; `etcdctl doctor` prints the next step", {
        reason: reasonOf(error),
      });
      this.#dueMs = clock.now() + this.#retryMs;
      this.#retryMs = Math.min(2 * this.#retryMs, RETRY_MS_MAX);
    }
  }

  async #damage(waitedMs: number): Promise<DamageError | undefined> {
    const { damage, misplacement, stored, config } = this.#member;
    // Repair the WAL first: that needs no stop, and a database repair needs an intact WAL.
    if (misplacement === undefined) return damage.wal ?? damage.database;
    if (waitedMs < MISPLACED_MS) return undefined;
    const { dirs } = this.#environment;
    const part = (await stored.wal.tailFile.isAtPath()) ? "database" : "wal";
    if (part === "wal" && !mayReplace(config)) return undefined;
    const path = part === "wal" ? dirs.wal : dirs.db;
    const reason = "it was removed, moved or replaced";
    return new DamageError(`${path}: ${reason}`, { part, path, offset: -1, reason });
  }

  async #repair(damage: DamageError): Promise<void> {
    const [environment, member] = [this.#environment, this.#member];
    if (damage === member.damage.wal) return this.#repairLog(damage);
    if (await this.#rewriteFromCache(damage)) return this.#history.record(damage, "memory", undefined);
    if (!this.#mayStop(damage)) return;
    if (damage.part === "database") {
      const peerUrls = otherPeerUrls(member.state.cluster.members(), member.config);
      this.#prepared ??= await prepareReplacement(environment, member, peerUrls, member.damage.isOutvoted);
    }
    await handOverLeadership(member);
    if (member.isStopping || !this.#mayStop(damage)) return;
    // Check again: the files may have been moved back, or a snapshot from the leader may have replaced the database.
    const isIntact = member.damage.current === undefined || member.damage.isOnlyDisputed;
    if (isIntact && member.misplacement === undefined) return;
    member.logger.warn("stopping this member to repair it", { damage: damage.message });
    member.end(new RepairStop(damage, this.#prepared));
    this.#dueMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Repairs the WAL, which discards its old entries. If the member is the only voter, its database is then the only
   * record of those writes, so the database is verified first.
   */
  async #repairLog(damage: DamageError): Promise<void> {
    const member = this.#member;
    if (this.#isAlone()) {
      if (member.damage.database === undefined) await scrubBeforeRenewal(member);
      const { database } = member.damage;
      if (database !== undefined) {
        // The next periodic check verifies the rewritten database, and then repairs the WAL.
        if (await this.#rewriteFromCache(database)) return this.#history.record(database, "memory", undefined);
        throw new RepairRefusal("its database is damaged too, so `etcdutl recover` needs the WAL as it is");
      }
    }
    return this.#history.record(damage, "memory", await renewLog(this.#environment, member, damage.path));
  }

  #isAlone(): boolean {
    const { state, memberId } = this.#member;
    return state.cluster.votingMembers().every(({ id }) => id === memberId);
  }

  /**
   * Tries to repair a sole voter's database without a stop, by defragmenting it. Its clients have no other member to
   * use, and a page that the disk lost is often still in the page cache.
   */
  async #rewriteFromCache(damage: DamageError): Promise<boolean> {
    const member = this.#member;
    if (!this.#isAlone() || member.misplacement !== undefined || damage !== member.state.backend.damage) return false;
    // The defragmentation fails if a damaged page is not in the cache.
    await member.defragmentation.run().catch(() => undefined);
    return member.damage.database === undefined;
  }

  #mayStop({ part }: DamageError): boolean {
    const { clock, features, memberId, peers, state } = this.#member;
    const others = state.cluster.members().filter(({ id }) => id !== memberId);
    const refusal = stopRefusal({
      memberId,
      isLearner: state.cluster.isLocalMemberLearner,
      others: others.map(({ id, isLearner }) => {
        const sinceMs = peers.activeSinceMs(id);
        const connectedMs = sinceMs === undefined ? undefined : clock.now() - sinceMs;
        // A voter with damaged files counts, since it still votes. One that has had no time to report does not.
        const keepsFiles = (features.health.diskOf(id) ?? "misplaced") !== "misplaced";
        return { id, isLearner, connectedMs, keepsFiles, isServing: features.health.isServing(id) };
      }),
      waitedMs: clock.now() - (this.#sinceMs ?? 0),
      keepsId: part === "database",
    });
    this.#activity?.block(refusal);
    if (refusal === undefined) return true;
    this.#logWait ??= waitLog(this.#member, "waiting to stop this member for its repair");
    this.#logWait(refusal);
    return false;
  }
}

export function repairsMetric(clock: Clock, history: RepairHistory): Feature {
  return {
    ...jobGroup(),
    metrics: (families) =>
      families.gauge("etcd_ts_disk_recent_repairs", "Repairs of this member's files within the last 24 hours.", () => {
        const methods = recentRepairs(history.list(), clock.wallNow()).map(({ method }) => method);
        const count = (method: string): number => methods.filter((each) => each === method).length;
        return [...new Set(["peer", ...methods])].map((method) => ({ labels: { method }, value: count(method) }));
      }),
  };
}
