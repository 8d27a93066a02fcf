/**
 * The record of a finished call that an observer, such as the audit log, receives. It never includes values, passwords
 * or tokens.
 */
import type { GrpcCode } from "../../../base/errors/grpc-code.ts";

export type CallKind = "read" | "write" | "admin";

/** A key or range that a request names. Keys have one character per byte, as in the store. */
export interface KeyAccess {
  readonly op: "put" | "delete" | "get" | "compare" | "watch" | "permission";
  readonly key: string;
  /** The end of the range, as in etcd's API: empty for a single key, `\0` for no upper bound. */
  readonly rangeEnd: string;
}

export type CallDetails = Readonly<Record<string, string | number | boolean>>;

export interface FinishedCall {
  /** The service and method name, such as `KV.Put`. */
  readonly method: string;
  readonly kind: CallKind;
  /** The authenticated user, or empty. */
  readonly user: string;
  /** The common name of a verified client certificate, or empty. */
  readonly certificate: string;
  readonly address: string;
  readonly isGateway: boolean;
  readonly keys: readonly KeyAccess[];
  /** Names, IDs and counts from the request and the response. */
  readonly details: CallDetails | undefined;
  /** The revision in the response header, or 0 if there is no header. */
  readonly revision: number;
  readonly code: GrpcCode;
  /** The error message, or empty on success. */
  readonly error: string;
  readonly durationMs: number;
}

/** Called on the event loop, once for each call and once for each watch that a stream requests. It must not throw. */
export type CallObserver = (call: FinishedCall) => void;
