/**
 * Rereads the database and the live WAL segments from disk every `--scrub-interval`. Damage is then found while the
 * other members are still intact, instead of at the next restart. Startup verifies both, so the first pass can wait,
 * unless startup loaded a saved key index and skipped verifying the keys (ADR 0064).
 */
import { DamageError } from "../../base/errors/damage-error.ts";
import { sleep } from "../../base/io/clock.ts";
import { FileError } from "../../base/io/file-system.ts";
import { scrubDatabase } from "../../etcd/disk/bolt/scrub.ts";
import type { Wal } from "../../etcd/disk/wal/wal.ts";
import { scrubLog } from "../../etcd/disk/wal/wal-check.ts";
import { WalDamagedError, type WalProblem } from "../../etcd/disk/wal/wal-problem.ts";
import type { MemberHost } from "../../etcd/member/member-host.ts";
import { type Job, periodicJob } from "../../etcd/member/upkeep/job.ts";

/** The scrub rate. 1 GB takes one minute, or up to seven while WAL fsyncs are slow. */
const BYTES_PER_MS = 16 * 1024;
/**
 * The longest time for which one read transaction is held. Its pages cannot be reused, so a long one would make the
 * file grow.
 */
const PIN_MS_MAX = 5000;
const CHECK_MS_MAX = 10_000;

type ScrubberHost = Pick<
  MemberHost,
  "clock" | "logger" | "config" | "metrics" | "memberId" | "state" | "damage" | "isStopping"
>;
type ScrubbedLog = Pick<Wal, "durableSegments">;

/** Returns the scrubber job, or undefined if scrubbing is disabled. */
export function scrubberJob(member: ScrubberHost, wal: ScrubbedLog): Job | undefined {
  const { scrubIntervalMs } = member.config;
  if (scrubIntervalMs === 0) return undefined;
  const scrubber = new Scrubber(member, wal);
  const options = { periodMs: Math.min(scrubIntervalMs, CHECK_MS_MAX), failureMessage: "failed to scrub the disk" };
  return periodicJob(member, options, () => scrubber.runIfDue());
}

class Scrubber {
  readonly #member: ScrubberHost;
  readonly #wal: ScrubbedLog;
  readonly #startedMs: number;
  #lastPassMs: number | undefined;
  /** The read errors that interrupted the last pass. Once one of them clears, a new pass is due. */
  #failedReads: readonly DamageError[] = [];

  constructor(member: ScrubberHost, wal: ScrubbedLog) {
    this.#member = member;
    this.#wal = wal;
    this.#startedMs = member.clock.now();
  }

  async runIfDue(): Promise<void> {
    const { clock, damage, logger, metrics } = this.#member;
    if (damage.wal !== undefined && !this.#isNeeded(damage.wal.path)) damage.wal = undefined;
    const startMs = clock.now();
    const hasReadErrorCleared = this.#failedReads.some((each) => each !== damage.database && each !== damage.wal);
    if (startMs < this.#dueMs() && !hasReadErrorCleared) return;
    this.#lastPassMs = startMs;
    const bytesBefore = metrics.disk.scrubbedBytes;
    this.#failedReads = [];
    if (damage.database === undefined && !(await this.#scrubDatabase())) {
      // The database file was replaced. Scrub the new one at the next check.
      this.#lastPassMs = Number.NEGATIVE_INFINITY;
      return;
    }
    this.#noteFailedRead(damage.database);
    if (damage.wal === undefined) await this.#scrubLog();
    this.#noteFailedRead(damage.wal);
    metrics.disk.scrubs++;
    logger.info("scrubbed the disk", {
      "read-bytes": metrics.disk.scrubbedBytes - bytesBefore,
      "database-has-checksums": this.#member.state.backend.hasChecksums,
      damaged: damage.current !== undefined,
      took: `${((clock.now() - startMs) / 1000).toFixed(3)}s`,
    });
  }

  #noteFailedRead(damage: DamageError | undefined): void {
    if (damage?.failedRead !== undefined) this.#failedReads = [...this.#failedReads, damage];
  }

  /**
   * Returns when the next pass is due. First passes are staggered by member ID, so that members that start together do
   * not scrub together.
   */
  #dueMs(): number {
    const { config, memberId, state } = this.#member;
    if (this.#lastPassMs !== undefined) return this.#lastPassMs + config.scrubIntervalMs;
    // Wait for the startup prefetch. It also reads the whole file, and clients depend on it.
    if (state.backend.file.isPrefetching) return Number.POSITIVE_INFINITY;
    if (state.backend.file.wasMapped) return this.#startedMs;
    const ids = state.cluster.memberIds();
    const share = ids.filter((id) => id <= memberId).length / Math.max(1, ids.length);
    return this.#startedMs + share * config.scrubIntervalMs;
  }

  /** Scrubs the database. Resolves to false if the file was replaced meanwhile. */
  async #scrubDatabase(): Promise<boolean> {
    const member = this.#member;
    const { backend } = member.state;
    const { file } = backend;
    const isReplaced = (): boolean => member.state.backend.file !== file;
    for (let from: number | undefined = 0; from !== undefined;) {
      if (isReplaced()) return false;
      const reader = backend.pinCommitted();
      const endMs = member.clock.now() + PIN_MS_MAX;
      const isOver = (): boolean => member.clock.now() >= endMs || isReplaced();
      try {
        from = await scrubDatabase(reader, { from, isOver, pause: (bytes) => this.#pause(bytes) });
      } catch (error) {
        if (!(error instanceof DamageError)) throw error;
        break;
      } finally {
        reader.release();
      }
    }
    return !isReplaced();
  }

  async #scrubLog(): Promise<void> {
    // Report a problem only if a second read finds one too.
    const problem = (await this.#readLog()) && (await this.#readLog());
    if (problem !== undefined && this.#isNeeded(problem.path)) this.#member.damage.wal = new WalDamagedError(problem);
  }

  async #readLog(): Promise<WalProblem | undefined> {
    for (;;) {
      const segments = this.#wal.durableSegments;
      try {
        return await scrubLog(segments, (bytes) => this.#pause(bytes));
      } catch (error) {
        // Retry if a Raft snapshot has released, and therefore closed, the oldest WAL segments during the read.
        if (!(error instanceof FileError) || this.#isNeeded(segments[0]!.path)) throw error;
      }
    }
  }

  #isNeeded(segmentPath: string): boolean {
    return this.#wal.durableSegments.some(({ path }) => path === segmentPath);
  }

  async #pause(bytes: number): Promise<void> {
    const member = this.#member;
    member.metrics.disk.scrubbedBytes += bytes;
    const slowdown = Math.max(1, member.metrics.pace.restRatio(member.clock.now()));
    await sleep(member.clock, (slowdown * bytes) / BYTES_PER_MS);
    if (member.isStopping) throw new Error("the member stops");
  }
}
