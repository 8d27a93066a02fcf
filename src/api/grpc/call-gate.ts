/**
 * What every call passes before its service sees it (etcd server/etcdserver/api/v3rpc/interceptor.go): learners serve
 * few calls, clients that insist on a leader (`hasleader: true`) are refused without one, the client's API version must
 * be valid, and the caller is identified.
 */
import { latin1Bytes, utf8TextStrict } from "../../base/bytes.ts";
import { TransientSet } from "../../base/collections/transient-set.ts";
import { damageOf } from "../../base/errors/damage-error.ts";
import { damageRefusal } from "../../base/errors/damage-refusal.ts";
import { EtcdError, etcdError, textError } from "../../base/errors/etcd-error.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import { type CallType, ClientVersions } from "./client-versions.ts";

export interface CallGate {
  /** Undefined when the call may go on. `learnerMay`: a learner serves this call too. */
  admitUnary(call: ServerCall, learnerMay?: boolean): EtcdError | undefined;
  /**
   * As admitUnary for streams; the gate also fails the stream with NoLeader when the leader stays away (if the client
   * asked for that).
   */
  admitStream(call: ServerCall, learnerMay?: boolean): EtcdError | undefined;
  /**
   * Finds out who calls: at once without authentication or with a simple token, later for tokens that must be verified.
   * Undefined identity: authentication is on and no credentials were given, or it is off.
   */
  identify(call: ServerCall, settle: (identity: AuthInfo | undefined, error: EtcdError | undefined) => void): void;
  /** For a call that lasts: until the returned function is called its token does not end for want of use. */
  holdToken(call: ServerCall): () => void;
  /** Throws EtcdError for callers without administrator rights; for nobody while authentication is off. */
  requireAdmin(identity: AuthInfo | undefined): void;
  /** Throws EtcdError for anonymous callers while authentication is on. */
  requireUser(identity: AuthInfo | undefined): void;
  readonly timing?: UnaryTiming | undefined;
}

/** Notices unary calls that took long. */
export interface UnaryTiming {
  /** Milliseconds of a monotonic clock. */
  now(): number;
  readonly warningMs: number;
  /**
   * Called for calls above {@link warningMs}. `request` and `response` are encoded messages; no response after an
   * error.
   */
  slow(call: ServerCall, request: Uint8Array, response: Uint8Array | undefined, tookMs: number): void;
}

export interface GateSource {
  hasLeader(): boolean;
  /** True while this member is a learner of the cluster. */
  isLearner(): boolean;
  /** Why this member leaves calls of this method to the others. */
  refusal?(method: string): EtcdError | undefined;
}

/** The checks that need no identity. */
export class CallAdmission {
  readonly #source: GateSource;
  readonly clientVersions: ClientVersions;
  /** Streams whose clients want to be told when the leader stays away. */
  readonly #leaderStreams: TransientSet<ServerCall>;
  readonly #streams: TransientSet<ServerCall>;

  constructor(source: GateSource) {
    this.#source = source;
    this.clientVersions = new ClientVersions();
    this.#leaderStreams = new TransientSet();
    this.#streams = new TransientSet();
  }

  admit(call: ServerCall, type: CallType, learnerMay: boolean = false): EtcdError | undefined {
    if (!learnerMay && this.#source.isLearner()) return etcdError("NotSupportedForLearner");
    const refusal = this.#source.refusal?.(call.method);
    if (refusal !== undefined) return refusal;
    const version = call.metadata("client-api-version") ?? "unknown";
    // What was counted before is valid. Headers come as one character per byte.
    if (
      !this.clientVersions.has(version) &&
      !/^[ -~]*$/.test(version) &&
      utf8TextStrict(latin1Bytes(version)) === undefined
    )
      return etcdError("InvalidClientAPIVersion");
    this.clientVersions.count(type, version);
    const requiresLeader = call.metadata("hasleader") === "true";
    if (requiresLeader && !this.#source.hasLeader()) return etcdError("NoLeader");
    if (type === "stream") this.#track(call, requiresLeader);
    return undefined;
  }

  /** A finished stream must go at once: it holds its buffers, which no longer count against any budget (ADR 0053). */
  #track(call: ServerCall, requiresLeader: boolean): void {
    if (call.finished) return;
    this.#streams.add(call);
    if (requiresLeader) this.#leaderStreams.add(call);
    setCallbacks(call, {
      onFinish: () => {
        this.#streams.delete(call);
        this.#leaderStreams.delete(call);
      },
    });
  }

  /** Ends the streams that would not be admitted any more. */
  failRefusedStreams(): void {
    for (const call of this.#streams) {
      const refusal = this.#source.refusal?.(call.method);
      if (refusal === undefined) continue;
      call.onCancel?.();
      call.fail(refusal);
    }
  }

  /** No leader for three election timeouts: ends the streams that asked for it. */
  failLeaderStreams(): void {
    for (const call of this.#leaderStreams.takeAll()) {
      if (call.finished) continue;
      call.onCancel?.();
      call.fail(etcdError("NoLeader"));
    }
  }
}

/**
 * The refusal that goes onto the wire for anything thrown: expected ones as they are, damage as Unavailable, the rest
 * with code Unknown and its text.
 */
export function wireError(error: unknown, method: string = ""): EtcdError {
  if (error instanceof EtcdError) return error;
  const damage = damageOf(error);
  // Maintenance calls are meant for this member: after Unavailable a client would repeat them here.
  if (damage !== undefined && !method.startsWith("/etcdserverpb.Maintenance/")) return damageRefusal(damage);
  return textError(GrpcCode.Unknown, reasonOf(error));
}
