/**
 * The client's errors: one class, distinguished by `kind`. Server errors use the names from etcd's error table
 * ("Compacted", "LeaseNotFound", "PermissionDenied", ...). Client-side errors have their own kinds.
 */
import { RETRY_WRITE_MESSAGE } from "../base/errors/damage-refusal.ts";
import { ETCD_ERRORS, type EtcdErrorName } from "../base/errors/etcd-error.ts";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { GrpcCode } from "../base/errors/grpc-code.ts";
import type { CallStatus } from "../wire/client/grpc-client-call.ts";

/**
 * Error kinds that are not in etcd's error table:
 *
 * - `NotConnected`: no endpoint was reachable, and the call was not sent.
 * - `ConnectionLost`: the connection broke during the call. A write may or may not have taken effect.
 * - `Aborted`: the caller's AbortSignal fired.
 * - `CallTimeout`: the call timed out (the server calls this `DeadlineExceeded`). If no endpoint was reachable, `cause`
 *   says why.
 * - `ClientClosed`: the client was closed.
 * - `LeaseLost`: a lease that the operation depends on has expired or was revoked.
 * - `Locked`: the lock is already held, and the caller chose not to wait.
 * - `Conflict`: a software transaction did not commit within the allowed number of attempts.
 * - `ProposalDropped`: the member had no leader to forward the write to, or was transferring its leadership. The client
 *   retries such writes automatically.
 * - `Stale`: a snapshot is complete, but may lack acknowledged writes.
 * - `Other`: a server error that is not in etcd's table. See `code` and the message.
 */
export type ClientErrorKind =
  | "NotConnected"
  | "ConnectionLost"
  | "Aborted"
  | "CallTimeout"
  | "ClientClosed"
  | "LeaseLost"
  | "Locked"
  | "Conflict"
  | "ProposalDropped"
  | "Stale"
  | "Other";

/** All possible values of `EtcdError.kind`. */
export type ErrorKind = EtcdErrorName | ClientErrorKind;

/** Optional details of an {@link EtcdError}. */
export interface EtcdErrorOptions {
  /** True if the server certainly did not process the call. */
  readonly unprocessed?: boolean | undefined;
  readonly cause?: unknown;
}

/** The error with which the client's calls reject. Branch on `kind`, never on the message. */
export class EtcdError extends Error {
  override readonly name = "EtcdError";
  readonly kind: ErrorKind;
  /** The gRPC status code. */
  readonly code: GrpcCode;
  /** True if the server certainly did not process the call, so retrying it is safe. */
  readonly unprocessed: boolean;

  constructor(kind: ErrorKind, code: GrpcCode, message: string, options: EtcdErrorOptions = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.kind = kind;
    this.code = code;
    this.unprocessed = options.unprocessed ?? false;
  }
}

/**
 * A watch cannot resume, because the revisions before `compactRevision` have been compacted, or because the cluster's
 * revision went back. In both cases, read the keys again.
 */
export class WatchCompactedError extends EtcdError {
  /** The oldest revision that can still be watched. */
  readonly compactRevision: number;

  constructor(compactRevision: number, message: string = ETCD_ERRORS.Compacted.message) {
    super("Compacted", GrpcCode.OutOfRange, message, { unprocessed: true });
    this.compactRevision = compactRevision;
  }
}

// etcd's protocol identifies errors only by their message, so they are matched by text, as in clientv3's rpctypes.
const KIND_BY_TEXT: ReadonlyMap<string, EtcdErrorName> = new Map(
  Object.entries(ETCD_ERRORS).map(([kind, { message }]) => [message, kind as EtcdErrorName]),
);

// An error of etcd's raft package, which the server passes on unchanged. The proposal never entered the Raft log.
const PROPOSAL_DROPPED = "raft proposal dropped";

/** Converts a gRPC status other than OK to an EtcdError. */
export function errorOfStatus(status: CallStatus): EtcdError {
  const { code, message, unprocessed } = status;
  const options = { unprocessed };
  // etcd-ts appends the rejected resource or prefix to the NoSpace message.
  const known = message.startsWith(`${ETCD_ERRORS.NoSpace.message}: `) ? "NoSpace" : KIND_BY_TEXT.get(message);
  // Users or roles changed after the request was authenticated. A retry is authenticated again, even with a client
  // certificate.
  if (known === "AuthOldRevision") return new EtcdError(known, code, message, { unprocessed: true });
  if (known !== undefined) return new EtcdError(known, code, message, options);
  if (message === PROPOSAL_DROPPED) return new EtcdError("ProposalDropped", code, message, { unprocessed: true });
  // A member with a damaged disk rejected the call.
  if (code === GrpcCode.Unavailable && message === RETRY_WRITE_MESSAGE)
    return new EtcdError("Other", code, message, { unprocessed: true });
  // The server also knows the deadline, and may report its expiry before the client does.
  if (code === GrpcCode.DeadlineExceeded) return new EtcdError("CallTimeout", code, message, options);
  // A status without trailers was produced locally, not by the server.
  const isLocal = status.trailers.length === 0;
  if (code === GrpcCode.Unavailable && isLocal)
    return new EtcdError(unprocessed ? "NotConnected" : "ConnectionLost", code, message, options);
  return new EtcdError("Other", code, message, options);
}

/** Converts an error that arrived as plain text, such as a watch's cancel_reason. */
export function errorOfText(reason: string): EtcdError {
  // Strip the prefix that Go adds when it formats a gRPC error.
  const text = reason.replace(/^rpc error: code = \w+ desc = /, "");
  const kind = KIND_BY_TEXT.get(text) ?? KIND_BY_TEXT.get(`etcdserver: ${text}`);
  if (kind !== undefined) return new EtcdError(kind, ETCD_ERRORS[kind].code, text);
  return new EtcdError("Other", GrpcCode.Unknown, text);
}

export function abortedError(signal: AbortSignal): EtcdError {
  return new EtcdError("Aborted", GrpcCode.Canceled, "the call was aborted", { cause: signal.reason });
}

/** `cause` is the error that the call was retrying when it timed out. */
export function timeoutError(cause?: EtcdError): EtcdError {
  return new EtcdError("CallTimeout", GrpcCode.DeadlineExceeded, "context deadline exceeded", { cause });
}

export function closedError(): EtcdError {
  return new EtcdError("ClientClosed", GrpcCode.Canceled, "the client is closed", { unprocessed: true });
}

/** Wraps any thrown value in an EtcdError, unless it already is one. */
export function asEtcdError(error: unknown): EtcdError {
  if (error instanceof EtcdError) return error;
  const message = reasonOf(error);
  return new EtcdError("Other", GrpcCode.Unknown, message, { cause: error });
}
