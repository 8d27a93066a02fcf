/**
 * The audit log. It writes lines in batches to a rotating file, and counts the lines that are dropped. Calls never wait
 * for it.
 */
import { resolve } from "node:path";
import { latin1, utf8 } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { Timer } from "../../base/io/clock.ts";
import { RotatingSink } from "../../base/io/node/rotating-sink.ts";
import { LIST_CERTIFICATES, TRY_CERTIFICATES } from "../../base/proto/certificate-methods.ts";
import { CLIENT_LOAD } from "../../base/proto/client-load-method.ts";
import { ProblemError, problem } from "../../base/remedy/problem.ts";
import type { FinishedCall } from "../../etcd/api/observer/finished-call.ts";
import { observeCalls } from "../../etcd/api/observer/observe-calls.ts";
import { type MemberConfig, requestTimeoutMs } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import type { GrpcRouter } from "../../wire/grpc/server-call.ts";
import { type AuditFilter, auditLine } from "./audit-line.ts";

/** Lines are batched for this long. One write per call would compete with the WAL for Node's thread pool. */
const BATCH_MS = 10;
/** How long startup or shutdown waits for an unresponsive disk. */
const DISK_WAIT_MS = 3000;
const WARNING_INTERVAL_MS = 60_000;
const GAP_PREFIX = '{"dropped_total":';

export class AuditLog {
  /** The number of lines produced, including dropped ones. */
  lines: number = 0;
  dropped: number = 0;
  readonly #config: MemberConfig;
  readonly #platform: Platform;
  readonly #filter: AuditFilter;
  readonly #sink: RotatingSink;
  #batch: string[] = [];
  #timer: Timer | undefined = undefined;
  #stopObserving: (() => void) | undefined = undefined;
  #isClosed: boolean = false;
  /** True if lines were dropped and the file does not record that gap yet. */
  #hasGap: boolean = false;
  #warnedMs: number = -Infinity;
  #timeMs: number = -1;
  #timeText: string = "";

  constructor(config: MemberConfig, platform: Platform) {
    this.#config = config;
    this.#platform = platform;
    const prefixes = config.auditLogPrefixes.filter((prefix) => prefix !== "").map((prefix) => latin1(utf8(prefix)));
    this.#filter = { reads: config.auditLogReads, prefixes };
    const rotation = {
      maxSizeMegabytes: (config.auditLogMaxBytes || Infinity) / 2 ** 20,
      maxBackups: config.auditLogMaxBackups,
      maxAgeDays: 0,
      localTime: false,
      compress: false,
    };
    this.#sink = new RotatingSink(resolve(config.auditLogPath), rotation, () => platform.clock.wallNow());
    this.#sink.onDropped = (lines, reason) => this.#countDropped(lines, reason);
  }

  /** Opens the file. Rejects if that fails, so that a mistyped path does not leave a member without its audit log. */
  async open(): Promise<void> {
    try {
      await this.#waitForDisk(this.#sink.open());
    } catch (cause) {
      throw new ProblemError(`cannot open the audit log (--audit-log-path): ${reasonOf(cause)}`, {
        cause,
        problem: problem(
          "the audit log cannot be opened",
          "Set --audit-log-path to a file in a directory that the member's user can write to.",
        ),
      });
    }
  }

  /** Returns a router whose methods wrap those of `router` and record their calls. */
  observe(router: GrpcRouter): GrpcRouter {
    const observed = observeCalls(router, {
      observer: (call) => this.#record(call),
      clock: this.#platform.clock,
      moreReads: [CLIENT_LOAD, LIST_CERTIFICATES, TRY_CERTIFICATES],
      txnOpsMax: this.#config.maxTxnOps,
      outcomeWaitMs: requestTimeoutMs(this.#config),
    });
    this.#stopObserving = () => observed.stop();
    return observed.methods;
  }

  async close(): Promise<void> {
    this.#stopObserving?.();
    this.#isClosed = true;
    this.#flush();
    await this.#waitForDisk(this.#sink.close()).catch((error: unknown) =>
      this.#platform.logger.warn("failed to close the audit log", { error: reasonOf(error) }),
    );
  }

  #record(call: FinishedCall): void {
    const line = auditLine(call, this.#filter, this.#time());
    if (line === undefined || this.#isClosed) return;
    this.lines++;
    this.#batch.push(line);
    this.#timer ??= this.#platform.clock.setTimer(BATCH_MS, () => this.#flush());
  }

  #flush(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#hasGap) this.#batch.unshift(`${GAP_PREFIX}${this.dropped},"time":"${this.#time()}"}\n`);
    this.#hasGap = false;
    for (const line of this.#batch) this.#sink.write(line);
    this.#batch = [];
  }

  #countDropped(lines: readonly string[], reason: string): void {
    const { clock, logger } = this.#platform;
    this.dropped += lines.filter((line) => !line.startsWith(GAP_PREFIX)).length;
    this.#hasGap = true;
    if (clock.now() - this.#warnedMs < WARNING_INTERVAL_MS) return;
    this.#warnedMs = clock.now();
    logger.warn("dropped audit log lines", { path: this.#config.auditLogPath, total: this.dropped, error: reason });
  }

  #time(): string {
    const nowMs = Math.floor(this.#platform.clock.wallNow());
    if (nowMs !== this.#timeMs) this.#timeText = new Date(nowMs).toISOString();
    this.#timeMs = nowMs;
    return this.#timeText;
  }

  #waitForDisk(work: Promise<void>): Promise<void> {
    const { clock, logger } = this.#platform;
    return new Promise((done, reject) => {
      const timer = clock.setTimer(DISK_WAIT_MS, () => {
        logger.warn("the audit log does not respond; continuing", { path: this.#config.auditLogPath });
        done();
      });
      work.finally(() => timer.cancel()).then(done, reject);
    });
  }
}
