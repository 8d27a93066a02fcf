/**
 * A member repairs its damaged files, as part of --auto-maintenance (ADR 0060). One object serves all of the member's
 * starts in a process. Its owner calls `beforeStart()`, starts the member and calls `attach()`. When the start fails
 * or the member ends, the owner stops it, calls `repair()`, and starts again if that says so.
 */
import type { DamageError } from "../../base/errors/damage-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { LostEntriesError } from "../../core/raft/lost-entries-error.ts";
import { type RepairMethod, recentRepairs, repeatRefusal } from "../../core/repair/repair-plan.ts";
import { passFileError } from "../../io/discard.ts";
import { checkStoppedLog } from "../../storage/wal/wal-check.ts";
import { walExists } from "../../storage/wal/wal-reader.ts";
import { fatalDamage } from "../damage/next-step.ts";
import { identityOf } from "../join/rejoin.ts";
import type { Member } from "../member.ts";
import { isUnfinishedNewFile, setDatabaseAside, stagedPath } from "./database-files.ts";
import { repairDatabase } from "./database-repair.ts";
import { keepsLogMark, LOST, saveLogMark } from "./log-mark.ts";
import { type RepairEnvironment, RepairRefusal } from "./repair-environment.ts";
import { logMarkJob, RepairJob, RepairStop } from "./repair-job.ts";
import { loadRepairRecord, type RepairRecord, repairRecordPath, saveRepairRecord } from "./repair-record.ts";
import { giveUpData, requireLogReachesBackup } from "./wal-repair.ts";

interface Outcome {
  readonly method: RepairMethod;
  readonly asidePath?: string | undefined;
  readonly replayTo?: number;
}

export class SelfRepair {
  readonly #environment: RepairEnvironment;
  #record: RepairRecord;
  #running: { readonly member: Member; readonly job: RepairJob } | undefined;

  constructor(environment: RepairEnvironment) {
    this.#environment = environment;
    this.#record = { repairs: [], replayTo: 0 };
    this.#running = undefined;
  }

  /** Rejects with damage that the start itself would not notice. */
  async beforeStart(): Promise<void> {
    this.#running = undefined;
    // The start names what is wrong with the directory.
    this.#record = (await loadRepairRecord(this.#environment).catch(passFileError)) ?? this.#record;
    await requireLogReachesBackup(this.#environment).catch(passFileError);
  }

  /** Before the member starts. Without `mayRestart` it only keeps the records. */
  attach(member: Member, { mayRestart }: { readonly mayRestart: boolean }): void {
    const environment = this.#environment;
    member.damage.repairs = this.#record.repairs;
    const job = new RepairJob(environment, member, async (damage, method, asidePath) => {
      await this.#note(damage, { method, asidePath });
      member.damage.repairs = this.#record.repairs;
    });
    this.#running = { member, job };
    member.upkeep.add(mayRestart ? job : undefined, logMarkJob(environment, member));
    void environment.fileSystem.remove(stagedPath(environment.dirs)).catch(passFileError);
    // A replay records snapshots that are older than the newest, and etcd starts from the record that stands last.
    if (member.appliedIndex < this.#record.replayTo) void member.ready.then(() => member.forceSnapshot());
  }

  /** Whether {@link repair} has anything to try. */
  concerns(error: unknown): boolean {
    const { config } = this.#environment;
    return !config.forceNewCluster && fatalDamage(error, config) !== undefined;
  }

  /** The member must be stopped and its ports free. Resolves to whether to start again; if not, the log says why. */
  async repair(error: unknown): Promise<boolean> {
    const { config, logger } = this.#environment;
    const damage = fatalDamage(error, config);
    if (damage === undefined || !this.concerns(error)) return false;
    logger.warn("repairing this member", { damage: damage.message });
    try {
      await this.#note(damage, await this.#repair(damage, error));
      return true;
    } catch (failure) {
      logger.error("this member cannot repair itself", { reason: reasonOf(failure) });
      return false;
    }
  }

  async #repair(damage: DamageError, error: unknown): Promise<Outcome> {
    const environment = this.#environment;
    const { config, clock, fileSystem, dirs } = environment;
    const known = this.#running && identityOf(this.#running.member);
    await this.#running?.job.idle;
    this.#running = undefined;
    if (error instanceof LostEntriesError && known !== undefined && keepsLogMark(config))
      await saveLogMark(environment, known.memberId, LOST);
    const refusal = repeatRefusal(this.#record.repairs, clock.wallNow());
    if (refusal !== undefined)
      throw new RepairRefusal(`${refusal}, or allow more with ${shellCommand(["rm", repairRecordPath(dirs)])}`);
    if (damage.part === "database") {
      const haveWal = await walExists(fileSystem, dirs.wal);
      if (!haveWal && (await isUnfinishedNewFile(environment)))
        return { method: "first-start", asidePath: await setDatabaseAside(environment) };
      if (haveWal && (await checkStoppedLog(fileSystem, dirs.wal)).ok) {
        const prepared = error instanceof RepairStop ? error.replacement : undefined;
        const { source, ...rest } = await repairDatabase(environment, prepared);
        return { method: source, ...rest };
      }
    }
    return { method: await giveUpData(environment, known, damage.message) };
  }

  async #note(damage: DamageError, { method, asidePath, replayTo = 0 }: Outcome): Promise<void> {
    const { clock, logger } = this.#environment;
    const timeMs = Math.round(clock.wallNow());
    // A power loss in the first start says nothing about the disk.
    if (method !== "first-start") {
      this.#record = { repairs: [...recentRepairs(this.#record.repairs, timeMs), { timeMs, method }], replayTo };
      await saveRepairRecord(this.#environment, this.#record);
    }
    logger.warn("repaired this member", { method, damage: damage.message, "set-aside": asidePath });
  }
}
