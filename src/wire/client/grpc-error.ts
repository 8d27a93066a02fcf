/** The error of a call that ended with a status other than OK, or of a failed dial (Unavailable). */
import { GRPC_CODE_NAMES, type GrpcCode } from "../../base/errors/grpc-code.ts";
import type { CallStatus } from "./grpc-client-call.ts";

export class GrpcError extends Error {
  override readonly name = "GrpcError";
  readonly code: GrpcCode;
  /** The status message, without the "rpc error" prefix. */
  readonly details: string;
  readonly trailers: readonly string[];
  readonly unprocessed: boolean;

  constructor(status: CallStatus, cause?: unknown) {
    super(
      `rpc error: code = ${GRPC_CODE_NAMES[status.code]} desc = ${status.message}`,
      cause === undefined ? undefined : { cause },
    );
    this.code = status.code;
    this.details = status.message;
    this.trailers = status.trailers;
    this.unprocessed = status.unprocessed;
  }
}
