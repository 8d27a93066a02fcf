/** The parsed headers or trailers of a gRPC response. Responses with the same header block share one instance. */
import type { GrpcCode } from "../../base/errors/grpc-code.ts";
import { GrpcCode as Code } from "../../base/errors/grpc-code.ts";
import { isGrpcContentType } from "../grpc/format/content-type.ts";
import { decodeStatusMessage } from "../grpc/format/status.ts";

export class ResponseHead {
  /** Alternating names and values, as received. */
  readonly fields: readonly string[];
  /** The value of `:status`. It is 0 in trailers, and -1 if malformed. */
  readonly httpStatus: number;
  readonly isGrpc: boolean;
  /** The value of grpc-status, or undefined if it is absent. Unrecognized codes become Unknown. */
  readonly code: GrpcCode | undefined;
  readonly message: string;

  constructor(fields: readonly string[]) {
    this.fields = fields;
    let httpStatus = 0;
    let contentType: string | undefined;
    let code: GrpcCode | undefined;
    let message = "";
    for (let i = 0; i < fields.length; i += 2) {
      const value = fields[i + 1]!;
      switch (fields[i]) {
        case ":status":
          httpStatus = /^[1-9][0-9][0-9]$/.test(value) ? Number(value) : -1;
          break;
        case "content-type":
          contentType = value;
          break;
        case "grpc-status":
          code = /^(?:[0-9]|1[0-6])$/.test(value) ? (Number(value) as GrpcCode) : Code.Unknown;
          break;
        case "grpc-message":
          message = decodeStatusMessage(value);
          break;
        default:
          break;
      }
    }
    this.httpStatus = httpStatus;
    this.isGrpc = isGrpcContentType(contentType);
    this.code = code;
    this.message = message;
  }
}
