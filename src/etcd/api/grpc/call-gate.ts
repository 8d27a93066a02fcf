/**
 * The checks that every call passes before it reaches its service (etcd server/etcdserver/api/v3rpc/interceptor.go). A
 * learner serves only a few methods. A client that requires a leader (`hasleader: true`) is rejected while there is
 * none. The client's API version must be valid. Finally, the caller is identified.
 */
import { latin1Bytes, utf8TextStrict } from "../../../base/bytes.ts";
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import { damageOf } from "../../../base/errors/damage-error.ts";
import { damageRefusal } from "../../../base/errors/damage-refusal.ts";
import { EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";

/**
 * Counts calls by the API version that the client reports, for etcd_server_client_requests_total. Clients choose the
 * version string, so the number of distinct labels is limited. Further versions are counted as "other".
 */

/** The maximum number of distinct version labels. A real cluster sees a handful. */
const VERSIONS_MAX = 100;
/** A longer version string is counted as "other". A metadata value can be up to a megabyte. */
const LENGTH_MAX = 100;
const OTHER = "other";

export interface CallGate {
  /** Returns the error that rejects the call, or undefined to admit it. `learnerMay` is true if learners serve it. */
  admitUnary(call: ServerCall, learnerMay?: boolean): EtcdError | undefined;
  /**
   * Like admitUnary, for streams. If the client requires a leader, the gate also fails the stream with NoLeader when
   * the member stays without one.
   */
  admitStream(call: ServerCall, learnerMay?: boolean): EtcdError | undefined;
  /**
   * Identifies the caller. `settle` runs synchronously without authentication or with a simple token, and later for a
   * token that needs verification. The identity is undefined if authentication is off or no credentials were sent.
   */
  identify(call: ServerCall, settle: (identity: AuthInfo | undefined, error: EtcdError | undefined) => void): void;
  /** Keeps the token of a long-lived call from expiring through inactivity, until the returned function is called. */
  holdToken(call: ServerCall): () => void;
  /**
   * Returns a function that tells whether the call's login still stands, which it does until the user's password
   * changes. A certificate is no login, and always stands.
   */
  trackLogin(call: ServerCall, identity: AuthInfo): () => boolean;
  /**
   * Ends an admitted stream when its grant ends. Whenever a permission may have been revoked, the stream fails with the
   * error that `check` throws for its user, or with Unavailable if its client must log in again.
   */
  whilePermitted(call: ServerCall, identity: AuthInfo | undefined, check: (identity: AuthInfo) => void): void;
  /** Throws an EtcdError unless the caller is an administrator or authentication is off. */
  requireAdmin(identity: AuthInfo | undefined): void;
  /** Throws an EtcdError if the caller is anonymous and authentication is on. */
  requireUser(identity: AuthInfo | undefined): void;
  readonly timing?: UnaryTiming | undefined;
}

/**
 * The error for a stream that was open when authentication was enabled, or when its user's password changed. A client
 * can present a token only on a new stream, and Unavailable is the code after which it opens one.
 */
export function logInAgain(): EtcdError {
  return textError(GrpcCode.Unavailable, "etcdserver: authentication has changed; log in and resume the stream");
}

/** Identifies the caller synchronously. Returns undefined if the token is invalid, or takes time to verify. */
export function identifyNow(gate: CallGate, call: ServerCall): { identity: AuthInfo | undefined } | undefined {
  let caller: { identity: AuthInfo | undefined } | undefined;
  gate.identify(call, (identity, error) => {
    if (error === undefined) caller = { identity };
  });
  return caller;
}

/** Detects and reports slow unary calls. */
export interface UnaryTiming {
  /** Returns monotonic time in milliseconds. */
  now(): number;
  readonly warningMs: number;
  /**
   * Reports a call that took longer than {@link warningMs}. `request` and `response` are encoded messages. `response`
   * is undefined if the call failed.
   */
  slow(call: ServerCall, request: Uint8Array, response: Uint8Array | undefined, tookMs: number): void;
}

export interface GateSource {
  hasLeader(): boolean;
  /** True while this member is a learner of the cluster. */
  isLearner(): boolean;
  /** Returns an error if this member currently refuses the method, so that clients use another member. */
  refusal?(method: string): EtcdError | undefined;
}

/** The admission checks that do not depend on the caller's identity. */
export class CallAdmission {
  readonly #source: GateSource;
  readonly clientVersions: ClientVersions = new ClientVersions();
  /** Streams whose clients require a leader (`hasleader: true`). */
  readonly #leaderStreams = new TransientSet<ServerCall>();
  /** Not a WeakMap, whose entries would reach V8's old generation. */
  readonly #grants: TransientMap<ServerCall, () => EtcdError | undefined> = new TransientMap();
  readonly #streams = new TransientSet<ServerCall>();

  constructor(source: GateSource) {
    this.#source = source;
  }

  admit(call: ServerCall, type: CallType, learnerMay: boolean = false): EtcdError | undefined {
    if (!learnerMay && this.#source.isLearner()) return etcdError("NotSupportedForLearner");
    const refusal = this.#source.refusal?.(call.method);
    if (refusal !== undefined) return refusal;
    const version = call.metadata("client-api-version") ?? "unknown";
    // Skip the UTF-8 validation for a version that already has a counter, because it was validated earlier. Header
    // strings hold one character per byte.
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

  /**
   * Tracks a stream until it finishes. A finished stream is dropped immediately, because it retains buffers that no
   * longer count against any memory budget (ADR 0053).
   */
  #track(call: ServerCall, requiresLeader: boolean): void {
    if (call.finished) return;
    this.#streams.add(call);
    if (requiresLeader) this.#leaderStreams.add(call);
    setCallbacks(call, {
      onFinish: () => {
        this.#streams.delete(call);
        this.#leaderStreams.delete(call);
        this.#grants.take(call);
      },
    });
  }

  /** Fails the open streams whose methods this member currently refuses. */
  failRefusedStreams(): void {
    this.#failStreams((call) => this.#source.refusal?.(call.method));
  }

  /** Remembers, until the stream finishes, how to check that its caller may still use it. */
  keepGrant(call: ServerCall, refusal: () => EtcdError | undefined): void {
    if (!call.finished) this.#grants.set(call, refusal);
  }

  /** Fails the open streams whose grant has ended. */
  failUngrantedStreams(): void {
    this.#failStreams((call) => this.#grants.get(call)?.());
  }

  /** Fails each open stream for which `refusalOf` returns an error. */
  #failStreams(refusalOf: (call: ServerCall) => EtcdError | undefined): void {
    for (const call of this.#streams) {
      const refusal = refusalOf(call);
      if (refusal === undefined) continue;
      call.onCancel?.();
      call.fail(refusal);
    }
  }

  /** Fails the streams that require a leader. Called after three election timeouts without a leader. */
  failLeaderStreams(): void {
    for (const call of this.#leaderStreams.takeAll()) {
      if (call.finished) continue;
      call.onCancel?.();
      call.fail(etcdError("NoLeader"));
    }
  }
}

/**
 * Converts any thrown value into the error that the client receives. An EtcdError is unchanged, disk damage becomes
 * Unavailable, and anything else becomes Unknown with the original message.
 */
export function wireError(error: unknown, method: string = ""): EtcdError {
  if (error instanceof EtcdError) return error;
  const damage = damageOf(error);
  // Maintenance calls target this particular member, so Unavailable would only make the client retry them here.
  if (damage !== undefined && !method.startsWith("/etcdserverpb.Maintenance/")) return damageRefusal(damage);
  return textError(GrpcCode.Unknown, reasonOf(error));
}

type CallType = "unary" | "stream";

interface Count {
  readonly version: string;
  unary: number;
  stream: number;
}

/**
 * Counts calls by the API version that the client reports, for etcd_server_client_requests_total. Clients choose the
 * version string, so the number of distinct labels is limited. Further versions are counted as "other".
 */
export class ClientVersions {
  readonly #counts = new Map<string, Count>();

  /** Returns true if the version already has a counter of its own. */
  has(version: string): boolean {
    return this.#counts.has(version);
  }

  count(type: CallType, version: string): void {
    const count = this.#counts.get(version) ?? this.#add(version);
    count[type]++;
  }

  #add(version: string): Count {
    const name = this.#counts.size < VERSIONS_MAX && version.length <= LENGTH_MAX ? version : OTHER;
    const count = this.#counts.get(name) ?? { version: name, unary: 0, stream: 0 };
    this.#counts.set(name, count);
    return count;
  }

  /** Yields the non-zero counts. */
  *[Symbol.iterator](): Generator<{ version: string; type: CallType; calls: number }> {
    for (const { version, unary, stream } of this.#counts.values()) {
      if (unary > 0) yield { version, type: "unary", calls: unary };
      if (stream > 0) yield { version, type: "stream", calls: stream };
    }
  }
}
