/**
 * The background job of a standby: a member started with --follow, which keeps a replica ("the copy") of the data of
 * another cluster, the source (docs/internals/following.md). The job runs one session (a connection to the source)
 * after another, until the source's data conflicts with the copy or the member is promoted to a writable cluster.
 */

import { deferred } from "../../../base/deferred.ts";
import { type EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { changing } from "../../../base/text/printed-command.ts";
import { shellCommand } from "../../../base/text/shell-quote.ts";
import { RequestField } from "../../../core/apply/raft-request.ts";
import { CURRENT_MS } from "../../../core/follow/copy-lag.ts";
import type { FollowRecord } from "../../../core/start/markers.ts";
import { Pauses } from "../../../io/pauses.ts";
import { SnapshotRoute } from "../../../net/transport/client/snapshot-route.ts";
import { type FollowStatus, READ_ONLY_PREFIX } from "../../../proto/follow-methods.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import type { Following } from "../../member/following.ts";
import type { Member } from "../../member/member.ts";
import type { Job } from "../../member/upkeep/job.ts";
import { ownEtcdctlWords } from "../join/printed-commands.ts";
import { asAdministrator } from "../join/root-login.ts";
import type { RepairEnvironment } from "../repair/repair-environment.ts";
import { BudgetKeeper } from "./budget-keeper.ts";
import { CopyLog } from "./copy-log.ts";
import { CopyState } from "./copy-state.ts";
import { SnapshotNeeded, SourceConflict, SourceRefusal } from "./follow-errors.ts";
import { Session, type SessionParts } from "./session.ts";
import { SourceRoster } from "./source-roster.ts";
import { type FoundSource, failureText } from "./source-search.ts";

const RETRY_MS_MIN = 250;
/** The maximum retry delay while the source does not respond. */
const RETRY_MS_MAX = 2000;
/** The maximum retry delay while sessions keep failing. Each new session makes the source compute a hash. */
const SESSION_RETRY_MS_MAX = 60_000;
/**
 * The maximum retry delay while the source rejects the standby. Each login costs the source's members a password hash.
 */
const REFUSED_RETRY_MS_MAX = 15_000;
const LOG_REPEAT_MS = 60_000;

/** The reason for stopping that the standby's state file, `follow.json`, holds while a promotion bumps the revision. */
export const PROMOTING = "a promotion is under way, or was interrupted and must be repeated";

const F = RequestField;
/** The Raft requests that a standby accepts from its clients. They only read, or affect only this member. */
const LOCAL_REQUESTS: ReadonlySet<number> = new Set([
  ...[F.Compaction, F.Alarm, F.ClusterMemberAttrSet, F.Authenticate, F.AuthStatus],
  ...[F.AuthUserGet, F.AuthUserList, F.AuthRoleGet, F.AuthRoleList],
]);

export class Follower implements Job, Following {
  readonly parts: SessionParts;
  readonly refusal: EtcdError;
  readonly budget: BudgetKeeper;
  readonly #copied = deferred();
  readonly #pauses: Pauses;
  #running: Promise<void> = Promise.resolve();
  #isPaused = false;
  /** Aborts the current search for a source member, or the current session. */
  #interrupt: (() => void) | undefined = undefined;
  #failedEndpoint: string | undefined = undefined;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #waitLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(environment: RepairEnvironment, member: Member, record: FollowRecord) {
    const { clock, config } = member;
    const { fileSystem, sourceDialer: dialer } = environment;
    const text = `${READ_ONLY_PREFIX}${config.follow.join(",")}; write there, or promote it`;
    const copy = new CopyState(member, environment, record);
    this.budget = new BudgetKeeper(clock, record.budget, (budget) => copy.save({ budget }));
    const onWait = (reason: string): void => this.#onWait(reason);
    const route = new SnapshotRoute((warning, details) => member.logger.warn(warning, details));
    const sourceParts = { clock, dialer, user: config.joinUser, budget: this.budget, copy, onWait, route };
    const roster = new SourceRoster(member, copy, sourceParts);
    this.parts = { member, fileSystem, log: new CopyLog(member), copy, roster };
    this.refusal = textError(GrpcCode.FailedPrecondition, text);
    this.#pauses = new Pauses(clock);
  }

  get copied(): Promise<void> {
    return this.#copied.promise;
  }

  get isCurrent(): boolean {
    const { copy } = this.parts;
    return copy.endpoint !== undefined && copy.lagMs < CURRENT_MS;
  }

  isLateAfter(revision: number): boolean {
    return !this.isCurrent || revision < this.parts.copy.lag.lateUntilRevision;
  }

  refuse(field: number): EtcdError | undefined {
    return LOCAL_REQUESTS.has(field) ? undefined : this.refusal;
  }

  status(): FollowStatus {
    return this.parts.copy.status();
  }

  start(): void {
    this.#isPaused = false;
    this.#running = this.#run();
  }

  /** Stops following. A promotion also calls this, and calls `start()` again if the promotion is rejected. */
  stop(): Promise<void> {
    this.#isPaused = true;
    this.#interrupt?.();
    this.#pauses.end();
    return this.#running;
  }

  /**
   * Connects to a member of the source. With `needsOwnCluster`, the search continues past a different cluster at the
   * --follow URLs, to find the cluster that the copy came from.
   */
  findSource({ needsOwnCluster = false }: { readonly needsOwnCluster?: boolean } = {}): Promise<FoundSource> {
    return this.parts.roster.find({ failed: this.#failedEndpoint, needsOwnCluster });
  }

  /** Calls `use` with a new session. {@link stop} closes that session. */
  async withSession<T>(use: (session: Session, found: FoundSource) => Promise<T>): Promise<T> {
    const { member, log } = this.parts;
    await log.whenIdle(() => undefined);
    const found = await this.#searchUntilStopped();
    const session = new Session(this.parts, found);
    this.#interrupt = () => session.close();
    try {
      if (member.isStopping) session.close();
      return await use(session, found);
    } catch (error) {
      this.#failedEndpoint = found.source.endpoint;
      throw error;
    } finally {
      session.close();
    }
  }

  /** Like `findSource()`, but rejects at once on `stop()`, so that an unresponsive source cannot delay a shutdown. */
  #searchUntilStopped(): Promise<FoundSource> {
    const search = this.findSource();
    return new Promise((resolve, reject) => {
      this.#interrupt = () => {
        search.then(({ source }) => source.close(), reject);
        reject(etcdError("Stopped"));
      };
      search.then(resolve, reject);
    });
  }

  async #run(): Promise<void> {
    const { member, log, copy } = this.parts;
    const { clock } = member;
    for (let [pauseMs, sessionPauseMs] = [0, 0]; !this.#isPaused; ) {
      let openedMs: number | undefined;
      let retryMsMax = RETRY_MS_MAX;
      try {
        // An empty store counts as no copy: it is not worth keeping, and looks the same as a new standby's store.
        copy.hasCopy ||= await log.whenIdle(() => member.state.store.revision > 1);
        if (copy.hasCopy) this.#copied.resolve();
        if (log.obstacle !== undefined) throw new Error(log.obstacle);
        await this.withSession((session, found) => {
          openedMs = clock.now();
          return this.#follow(session, found);
        });
      } catch (error) {
        if (this.#isPaused || !(await this.#handleFailure(error))) return;
        if (error instanceof SourceRefusal) retryMsMax = REFUSED_RETRY_MS_MAX;
      }
      if (openedMs === undefined) pauseMs = Math.min(Math.max(RETRY_MS_MIN, 2 * pauseMs), retryMsMax);
      else {
        const hasLasted = clock.now() - openedMs > Math.max(SESSION_RETRY_MS_MAX / 6, 2 * sessionPauseMs);
        pauseMs = sessionPauseMs = hasLasted
          ? RETRY_MS_MIN
          : Math.min(2 * sessionPauseMs + RETRY_MS_MIN, SESSION_RETRY_MS_MAX);
      }
      if (!this.#isPaused) await this.#pauses.wait(pauseMs);
    }
  }

  async #follow(session: Session, { source, seen }: FoundSource): Promise<void> {
    const { member, copy } = this.parts;
    if (this.#isPaused) return;
    await session.open();
    this.#copied.resolve();
    member.logger.info("following the source", {
      endpoint: source.endpoint,
      version: seen.status.version,
      revision: member.state.store.revision,
    });
    copy.endpoint = source.endpoint;
    copy.problem = "";
    try {
      await session.run();
    } finally {
      copy.endpoint = undefined;
    }
  }

  #onWait(reason: string): void {
    const { member, copy } = this.parts;
    copy.problem = reason;
    if (reason === "" || member.clock.now() - this.#waitLoggedMs < LOG_REPEAT_MS) return;
    this.#waitLoggedMs = member.clock.now();
    member.logger.warn("cannot follow the source yet; waiting", { reason });
  }

  async #handleFailure(error: unknown): Promise<boolean> {
    const { member, copy } = this.parts;
    const problem = failureText(error);
    if (error instanceof SourceConflict) {
      // An interrupted promotion may have bumped the copy's revision, which itself causes a conflict. Keep the
      // promotion as the recorded reason in that case.
      await this.halt(copy.record.reason === PROMOTING ? PROMOTING : problem);
      return false;
    }
    if (error instanceof SourceRefusal && !copy.hasCopy) {
      member.end(new BootstrapError(`cannot follow: ${problem}`));
      return false;
    }
    if (error instanceof SnapshotNeeded) copy.snapshotReason = problem;
    if (copy.hasCopy) this.#copied.resolve();
    if (problem !== copy.problem || member.clock.now() - this.#loggedMs >= LOG_REPEAT_MS) {
      this.#loggedMs = member.clock.now();
      member.logger.warn("cannot follow the source; trying again", { error: problem });
    }
    copy.problem = problem;
    return true;
  }

  /**
   * Records and logs that following has stopped. Never rejects: if the save fails, the next start detects the conflict
   * again.
   */
  async halt(reason: string): Promise<void> {
    const { member, copy } = this.parts;
    const administrator = asAdministrator(member);
    const etcdctl = ownEtcdctlWords(administrator.config, administrator);
    await copy.save({ phase: "stopped", reason }).catch((error: unknown) => {
      copy.record = { ...copy.record, phase: "stopped", reason };
      member.logger.warn("failed to record that following has stopped", { error: String(error) });
    });
    this.#copied.resolve();
    member.logger.error("stopped following: this member keeps its copy, which may be the only good one", {
      reason,
      revision: member.state.store.revision,
      "to-use-the-copy": shellCommand(changing`${etcdctl} follow promote`),
      "to-follow-the-source-as-it-is": shellCommand(changing`${etcdctl} follow reset`),
    });
  }
}
