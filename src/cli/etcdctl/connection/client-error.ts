/**
 * The errors of etcdctl's calls, worded as in clientv3. etcd's known errors are shown by their message alone, a timeout
 * as Go's "context deadline exceeded", and the rest as grpc-go formats a status. Follows etcd's client/v3
 * (ContextError) and api/v3rpc/rpctypes.
 */
import { ETCD_ERRORS, type EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { GrpcError } from "../../../wire/client/grpc-error.ts";

export class ClientError extends Error {
  override readonly name = "ClientError";
  readonly code: GrpcCode;
  /** The error's name in etcd's error table, if clientv3 recognizes it. */
  readonly kind: EtcdErrorName | undefined;

  constructor(message: string, code: GrpcCode, kind: EtcdErrorName | undefined, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.kind = kind;
  }
}

/** Errors that clientv3 recognizes although servers send them with code Unknown. */
const KNOWN_UNKNOWN: ReadonlySet<string> = new Set([
  "RequestTooManyRequests",
  "TooManyRequests",
  "MemberNotEnoughStarted",
]);
/** Errors that are missing from clientv3's table, and so are shown as a full gRPC status. */
const UNKNOWN_TO_CLIENTS: ReadonlySet<string> = new Set([
  "Canceled",
  "DeadlineExceeded",
  "TimeoutWaitAppliedIndex",
  "PermissionNotGiven",
]);

function kindOf(message: string): EtcdErrorName | undefined {
  return (Object.keys(ETCD_ERRORS) as EtcdErrorName[]).findLast((name) => {
    const row = ETCD_ERRORS[name];
    if (row.message !== message || UNKNOWN_TO_CLIENTS.has(name)) return false;
    return row.code !== GrpcCode.Unknown || KNOWN_UNKNOWN.has(name);
  });
}

/**
 * Converts a failed call's error. If `deadlinePassed` is true, DeadlineExceeded is reported as the caller's own
 * timeout.
 */
export function clientError(error: GrpcError, deadlinePassed: boolean): ClientError {
  const kind = kindOf(error.details);
  if (kind !== undefined) return new ClientError(error.details, error.code, kind, error);
  if (error.code === GrpcCode.DeadlineExceeded && deadlinePassed) return deadlineExceeded();
  return new ClientError(error.message, error.code, undefined, error);
}

export function deadlineExceeded(): ClientError {
  return new ClientError("context deadline exceeded", GrpcCode.DeadlineExceeded, undefined);
}

export function isKind(error: unknown, kind: EtcdErrorName): boolean {
  return error instanceof ClientError && error.kind === kind;
}

/** True if a retry may succeed soon, for example because the connection broke or there is no leader. */
export function isTransient(error: unknown): boolean {
  return error instanceof ClientError && (error.code === GrpcCode.Unavailable || error.code === GrpcCode.Internal);
}
