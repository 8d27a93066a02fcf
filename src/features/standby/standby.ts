/**
 * The background job of a standby: a member started with --follow, which keeps a replica ("the copy") of the data of
 * another cluster, the source (docs/internals/following.md). The job runs one session (a connection to the source)
 * after another, until the source's data conflicts with the copy or the member is promoted to a writable cluster.
 */

import { type EtcdError, etcdError, textError } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { Pauses } from "../../base/io/pauses.ts";
import { type FollowStatus, READ_ONLY_PREFIX } from "../../base/proto/follow-methods.ts";
import type { AuthStatusResponse } from "../../base/proto/generated/rpc.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { SourceCluster } from "../../etcd/member/roles.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { ownEtcdctlWords } from "../../recovery/login/printed-commands.ts";
import { asAdministrator } from "../../recovery/login/root-login.ts";
import type { MarkerLocation } from "../../recovery/markers/member-record.ts";
import type { FollowRecord } from "../../recovery/rules/markers.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { SnapshotRoute } from "../../wire/client/snapshot-route.ts";
import { AccessLevel, ownAccessLevel, presumedAccessLevel } from "../../wire/tls/standby-access.ts";
import { BudgetKeeper } from "./budget-keeper.ts";
import { CopyLog } from "./copy-log.ts";
import { CopyState } from "./copy-state.ts";
import { SnapshotNeeded, SourceConflict, SourceRefusal } from "./follow-errors.ts";
import { PasswordCheck } from "./password-check.ts";
import { CURRENT_MS } from "./rules/copy-lag.ts";
import { Session, type SessionParts } from "./session.ts";
import type { SourceDialer } from "./source-link.ts";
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

/** The reason for stopping that the standby's record holds while a promotion bumps the revision. */
export const PROMOTING = "a promotion is under way, or was interrupted and must be repeated";

const WAY_OUT = "If the source is gone, start the standby once with --follow-forget-protection";
const NO_USERS =
  "etcdserver: the source has enabled authentication, or may have, and this standby serves nothing until it has " +
  `copied the users. For that it needs --join-user or --join-cert. ${WAY_OUT}`;
const LESS_PROTECTED =
  "etcdserver: this standby serves nothing, because it was better protected when it copied the source, or may " +
  "have needed a certificate there. Give it its former --listen-client-urls and certificates, and " +
  `--trusted-ca-file. ${WAY_OUT}`;

const F = RequestField;
/** The Raft requests that a standby accepts from its clients. They only read, or affect only this member. */
const LOCAL_REQUESTS: ReadonlySet<number> = new Set([
  ...[F.Compaction, F.Alarm, F.ClusterMemberAttrSet, F.Authenticate, F.AuthStatus],
  ...[F.AuthUserGet, F.AuthUserList, F.AuthRoleGet, F.AuthRoleList],
]);

export interface StandbyEnvironment extends MarkerLocation {
  readonly sourceDialer: SourceDialer;
}

export class Standby implements Job, SourceCluster {
  readonly parts: SessionParts;
  readonly refusal: EtcdError;
  readonly budget: BudgetKeeper;
  readonly passwords: PasswordCheck;
  readonly #copied = Promise.withResolvers<void>();
  readonly #pauses: Pauses;
  readonly #accessLevel: AccessLevel;
  #running: Promise<void> = Promise.resolve();
  #isPaused = false;
  #isPromoted = false;
  /** Aborts the current search for a source member, or the current session. */
  #interrupt: (() => void) | undefined = undefined;
  /** Like the record's `hasUsers`, but in effect before it is durable. */
  #sourceHasUsers: boolean;
  /** True until the record has the presumed protection, which a restart with fewer flags could not derive again. */
  #isPresumptionUnsaved: boolean;
  #failedEndpoint: string | undefined = undefined;
  #loggedMs = Number.NEGATIVE_INFINITY;
  #waitLoggedMs = Number.NEGATIVE_INFINITY;

  constructor(environment: StandbyEnvironment, member: Member, record: FollowRecord) {
    const { clock, config } = member;
    const { fileSystem, sourceDialer: dialer } = environment;
    const text = `${READ_ONLY_PREFIX}${config.follow.join(",")}; write there, or promote it`;
    const protection = protectionOf(record, member);
    const copy = new CopyState(member, environment, { ...record, ...protection });
    this.#isPresumptionUnsaved = record.accessLevel === undefined && !config.followForgetProtection;
    this.budget = new BudgetKeeper(clock, record.budget, (budget) => copy.save({ budget }));
    const onWait = (reason: string): void => this.#onWait(reason);
    const route = new SnapshotRoute((warning, details) => member.logger.warn(warning, details));
    const onAuthStatus = ({ enabled, authRevision }: AuthStatusResponse, endpoint: string): Promise<void> => {
      if (enabled) this.passwords.saw([endpoint], authRevision);
      else this.passwords.forgetSource();
      return this.#rememberUsers(enabled);
    };
    const sourceParts = {
      clock,
      dialer,
      user: config.joinUser,
      budget: this.budget,
      copy,
      onWait,
      onAuthStatus,
      route,
    };
    this.passwords = new PasswordCheck(member, copy, sourceParts);
    const roster = new SourceRoster(member, copy, sourceParts);
    this.parts = { member, fileSystem, log: new CopyLog(member), copy, roster };
    this.refusal = textError(GrpcCode.FailedPrecondition, text);
    this.#pauses = new Pauses(clock);
    this.#accessLevel = ownAccessLevel(config);
    this.#sourceHasUsers = protection.hasUsers;
  }

  get isPromoted(): boolean {
    return this.#isPromoted;
  }

  /** Ends the standby: the member accepts writes from now on, and its leases restart with their full TTL. */
  takeOver(): void {
    this.#isPromoted = true;
    this.parts.member.restartLeases();
  }

  /** Resolves once the member has a copy of the source cluster to serve. */
  get copied(): Promise<void> {
    return this.#copied.promise;
  }

  get isCurrent(): boolean {
    const { copy } = this.parts;
    return copy.endpoint !== undefined && copy.lagMs < CURRENT_MS;
  }

  get exposure(): string | undefined {
    const { member, copy } = this.parts;
    if (this.#accessLevel < copy.record.accessLevel!) return LESS_PROTECTED;
    return this.#sourceHasUsers && !member.state.auth.enabled ? NO_USERS : undefined;
  }

  isLateAfter(revision: number): boolean {
    return !this.isCurrent || revision < this.parts.copy.lag.lateUntilRevision;
  }

  /** `field` is a `RequestField`, or 0 for a membership change. */
  refuse(field: number): EtcdError | undefined {
    return LOCAL_REQUESTS.has(field) ? undefined : this.refusal;
  }

  status(): FollowStatus {
    const status = this.parts.copy.status();
    // Anybody can read the status of an exposed copy, and the reason for a stop may name a key.
    return status.state === "stopped" ? { ...status, problem: this.exposure ?? status.problem } : status;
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
    for (let [pauseMs, sessionPauseMs] = [0, 0]; !this.#isPaused;) {
      let openedMs: number | undefined;
      let retryMsMax = RETRY_MS_MAX;
      try {
        // An empty store counts as no copy: it is not worth keeping, and looks the same as a new standby's store.
        copy.hasCopy ||= await log.whenIdle(() => member.state.store.revision > 1);
        if (copy.hasCopy) this.#copied.resolve();
        if (log.obstacle !== undefined) throw new Error(log.obstacle);
        if (this.#isPresumptionUnsaved) await copy.save({});
        this.#isPresumptionUnsaved = false;
        await this.withSession((session, found) => {
          openedMs = clock.now();
          return this.#follow(session, found);
        });
      } catch (error) {
        if (isLoginRefusal(error)) this.passwords.saw(member.config.follow, undefined);
        else if (openedMs === undefined) this.passwords.loseSource();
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

  /** Never rejects. If the save fails, the source's next response repeats it. */
  async #rememberUsers(hasUsers: boolean): Promise<void> {
    const { member, copy } = this.parts;
    this.#sourceHasUsers = hasUsers;
    if (copy.record.hasUsers === hasUsers) return;
    await copy.save({ hasUsers }).catch((error: unknown) => {
      member.logger.warn("failed to record whether the source has users", { error: reasonOf(error) });
    });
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
    if (copy.hasCopy && isLoginRefusal(error)) await this.#rememberUsers(true);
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
      member.logger.warn("failed to record that following has stopped", { error: reasonOf(error) });
    });
    this.passwords.forgetSource();
    this.#copied.resolve();
    member.logger.error("stopped following: this member keeps its copy, which may be the only good one", {
      reason,
      revision: member.state.store.revision,
      "to-use-the-copy": shellCommand(changing`${etcdctl} follow promote`),
      "to-follow-the-source-as-it-is": shellCommand(changing`${etcdctl} follow reset`),
    });
  }
}

/** Returns the source's protection. What the record does not know is presumed from the evidence that is left. */
function protectionOf(
  record: FollowRecord,
  { config, state }: Pick<Member, "config" | "state">,
): { readonly hasUsers: boolean; readonly accessLevel: number } {
  if (config.followForgetProtection) return { hasUsers: false, accessLevel: AccessLevel.Open };
  return {
    hasUsers: record.hasUsers ?? (config.joinUser !== "" || state.auth.userNames().length > 0),
    accessLevel: record.accessLevel ?? presumedAccessLevel(config),
  };
}

/** True if the source has refused the standby's user, or a request without one. Only a source with users does that. */
function isLoginRefusal(error: unknown): boolean {
  if (!(error instanceof SourceRefusal)) return false;
  const { cause } = error;
  return cause instanceof GrpcError ? cause.code !== GrpcCode.Unimplemented : isLoginRefusal(cause);
}
