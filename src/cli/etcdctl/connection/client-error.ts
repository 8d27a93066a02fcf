/**
 * Errors of calls, worded as clientv3 words them: etcd's own refusals by their text alone, a deadline as Go's context,
 * the rest as grpc-go prints a status. Source of behaviour: client/v3 (ContextError), api/v3rpc/rpctypes.
 */
import { ETCD_ERRORS, type EtcdErrorName } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { GrpcError } from "../../../net/transport/client/grpc-error.ts";

export class ClientError extends Error {
  override readonly name = "ClientError";
  readonly code: GrpcCode;
  /** Which of etcd's refusals, when it is one that clients know. */
  readonly kind: EtcdErrorName | undefined;

  constructor(message: string, code: GrpcCode, kind: EtcdErrorName | undefined, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.code = code;
    this.kind = kind;
  }
}

/** Refusals that servers send with code Unknown and clients know all the same. */
const KNOWN_UNKNOWN: ReadonlySet<string> = new Set([
  "RequestTooManyRequests",
  "TooManyRequests",
  "MemberNotEnoughStarted",
]);
/** Not in the client's table: shown as a status. */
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

/** The error of a failed call. `deadlinePassed`: the caller's own deadline, which then is the reason. */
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

/** Whether the server may answer again soon: the connection broke, or there is no leader. */
export function isTransient(error: unknown): boolean {
  return error instanceof ClientError && (error.code === GrpcCode.Unavailable || error.code === GrpcCode.Internal);
}
