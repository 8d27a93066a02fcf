/**
 * Implements `CallGate`, the checks that every client call passes, on a member: admits calls, identifies callers and
 * checks administrator rights.
 */

import { type EtcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import type { Timer } from "../../../base/io/clock.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { Member } from "../../member/member.ts";
import { NONE } from "../../raft/types.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import {
  CallAdmission,
  type CallGate,
  identifyNow,
  logInAgain,
  type UnaryTiming,
  wireError,
} from "../grpc/call-gate.ts";
import type { Authenticator } from "./auth/authenticator.ts";

/** After this many election timeouts without a leader, streams that require a leader are failed. */
const NO_LEADER_TIMEOUTS = 3;

type GateHost = Pick<
  Member,
  | "appliedIndex"
  | "clock"
  | "config"
  | "damage"
  | "features"
  | "isLeader"
  | "leader"
  | "node"
  | "outOfSpace"
  | "raft"
  | "slowRequests"
  | "state"
>;

export class GateServer implements CallGate {
  readonly admission: CallAdmission;
  readonly timing: UnaryTiming;
  readonly #member: GateHost;
  readonly #authenticator: Authenticator;
  readonly #timer: Timer;
  #withoutLeader = 0;
  /**
   * The number of consecutive election timeouts in which a full disk kept this follower from applying committed
   * entries.
   */
  #stuckTimeouts = 0;
  /** The applied index at the previous timer tick. */
  #appliedIndex = 0;

  constructor(member: GateHost, authenticator: Authenticator) {
    this.#member = member;
    this.#authenticator = authenticator;
    this.admission = new CallAdmission({
      hasLeader: () => member.leader !== NONE && this.#stuckTimeouts < NO_LEADER_TIMEOUTS,
      isLearner: () => member.state.cluster.isLocalMemberLearner,
      refusal: (method) => member.features.refuseCall(method),
    });
    this.timing = {
      now: () => member.clock.now(),
      warningMs: member.slowRequests.limits.unaryMs,
      slow: ({ method, connection }, request, response, tookMs) =>
        member.slowRequests.unary(method, request, { response, tookMs, remoteAddress: connection.remoteAddress }),
    };
    this.#timer = member.clock.setRepeating(member.config.electionTicks * member.config.heartbeatIntervalMs, () => {
      this.#withoutLeader = member.leader === NONE ? this.#withoutLeader + 1 : 0;
      this.#stuckTimeouts = this.#isStuck() ? this.#stuckTimeouts + 1 : 0;
      this.#appliedIndex = member.appliedIndex;
      // Refresh the damage state, in case a damaged database has been replaced.
      member.damage.refresh();
      if (Math.max(this.#withoutLeader, this.#stuckTimeouts) >= NO_LEADER_TIMEOUTS) this.admission.failLeaderStreams();
    });
  }

  /**
   * Returns true if a full disk keeps this follower from applying entries. The cluster continues without it, so its
   * watches receive no events, as if there were no leader.
   * DIVERGES: an etcd member would have exited, and its clients would have moved to another member (ADR 0032).
   */
  #isStuck(): boolean {
    const { outOfSpace, isLeader, appliedIndex, node } = this.#member;
    if (!outOfSpace || isLeader || appliedIndex !== this.#appliedIndex) return false;
    // A follower whose backlog is full drops the leader's appends, and so learns no commit index.
    return appliedIndex < node.basicStatus().hardState.commit || this.#member.raft.driver.isHeldByDisk;
  }

  stop(): void {
    this.#timer.cancel();
  }

  admitUnary(call: ServerCall, learnerMay?: boolean): EtcdError | undefined {
    return this.admission.admit(call, "unary", learnerMay);
  }

  admitStream(call: ServerCall, learnerMay?: boolean): EtcdError | undefined {
    return this.admission.admit(call, "stream", learnerMay);
  }

  identify(call: ServerCall, settle: (identity: AuthInfo | undefined, error: EtcdError | undefined) => void): void {
    if (!this.#member.state.auth.enabled) {
      this.#authenticator.identify(call, settle);
      return;
    }
    this.#authenticator.identify(call, (identity, error) => {
      if (identity !== undefined) {
        if (call.observation !== undefined) call.observation.user = identity.username;
        call.meter = call.meter?.forUser(identity.username);
      }
      settle(identity, error);
    });
  }

  holdToken(call: ServerCall): () => void {
    return this.#authenticator.holdToken(call);
  }

  trackLogin(call: ServerCall, identity: AuthInfo): () => boolean {
    return this.#authenticator.trackLogin(call, identity);
  }

  whilePermitted(call: ServerCall, identity: AuthInfo | undefined, check: (identity: AuthInfo) => void): void {
    const isLoggedIn = identity && this.trackLogin(call, identity);
    this.admission.keepGrant(call, () => {
      // A stream from before authentication was enabled may still have a certificate.
      const username = (identity ?? identifyNow(this, call)?.identity)?.username;
      if (username === undefined) return logInAgain();
      try {
        // The revision of the login is stale by now.
        check({ username, revision: this.#member.state.auth.revision });
      } catch (error) {
        return wireError(error);
      }
      return isLoggedIn?.() === false ? logInAgain() : undefined;
    });
  }

  /** Fails the streams of {@link whilePermitted} whose grant has ended. DIVERGES: in etcd they go on (ADR 0020). */
  recheckGrants(): void {
    if (this.#member.state.auth.enabled) this.admission.failUngrantedStreams();
  }

  requireAdmin(identity: AuthInfo | undefined): void {
    throwRefusal(this.#member.state.auth.access.refuseAdmin(identity));
  }

  requireUser(identity: AuthInfo | undefined): void {
    throwRefusal(this.#member.state.auth.access.refuseAnonymous(identity));
  }
}
