/** The dependencies that the classes of a member's continuous backup share, and their failure log. */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { ArchiveWriter } from "../../recovery/backup/writer/archive-writer.ts";
import type { BackupTuning } from "./backup-tuning.ts";
import type { LocalLog, LocalLogHost } from "./local-log.ts";

export type BackupHost = LocalLogHost &
  Pick<
    Member,
    | "appliedIndex"
    | "clusterId"
    | "damage"
    | "isStopping"
    | "linearizableRead"
    | "memberId"
    | "peers"
    | "proposer"
    | "random"
    | "ready"
  >;

export interface BackupParts {
  readonly member: BackupHost;
  readonly log: LocalLog;
  readonly writer: ArchiveWriter;
  readonly writerId: string;
  readonly tuning: BackupTuning;
  readonly failures: FailureLog;
}

const REPEAT_MS = 60_000;

type Task =
  | "ship the log"
  | "upload a base"
  | "merge segments"
  | "check the log"
  | "compare the recipients"
  | "remove expired objects"
  | "compare the histories"
  | "record the origin";

type FailureLogHost = Pick<Member, "clock" | "logger">;

/** Counts every backup failure, and logs each task's failures at most once a minute. */
export class FailureLog {
  total = 0;
  readonly #member: FailureLogHost;
  readonly #loggedMs: Map<Task, number> = new Map();
  /** The times of each task's first and last failure since its last success. */
  readonly #streaks: Map<Task, { readonly firstMs: number; readonly lastMs: number }> = new Map();

  constructor(member: FailureLogHost) {
    this.#member = member;
  }

  /** Returns how long every attempt at this task has failed. A single failure counts as 0. */
  failingMs(task: Task): number {
    const streak = this.#streaks.get(task);
    return streak === undefined ? 0 : streak.lastMs - streak.firstMs;
  }

  /** Resets the task's failure period, because the task has succeeded or is no longer needed. */
  endStreak(task: Task): void {
    this.#streaks.delete(task);
  }

  /**
   * Runs `work` and resolves to whether it succeeded. Never rejects, because a backup failure must not stop the member.
   */
  async attempt(task: Task, work: () => Promise<void>): Promise<boolean> {
    const { logger } = this.#member;
    try {
      await work();
      this.endStreak(task);
      if (this.#loggedMs.delete(task)) logger.info("backup resumed", { task });
      return true;
    } catch (error) {
      this.report(task, reasonOf(error));
      return false;
    }
  }

  report(task: Task, error: string): void {
    const nowMs = this.#member.clock.now();
    this.total++;
    this.#streaks.set(task, { firstMs: this.#streaks.get(task)?.firstMs ?? nowMs, lastMs: nowMs });
    if (nowMs - (this.#loggedMs.get(task) ?? Number.NEGATIVE_INFINITY) < REPEAT_MS) return;
    this.#loggedMs.set(task, nowMs);
    this.#member.logger.warn("backup failed", { task, error });
  }
}
