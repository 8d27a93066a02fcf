/** The errors for a message that cannot be decoded, with the texts of grpc-go and Go's protobuf. */
import { type EtcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";

const INVALID_UTF8 = "string field contains invalid UTF-8";

/** Returns the error for an undecodable unary request. */
export function malformedRequest(error: unknown): EtcdError {
  return textError(GrpcCode.Internal, `grpc: error unmarshalling request: ${wireFault(error)}`);
}

/** Returns the error for an undecodable message on a stream. */
export function malformedMessage(error: unknown): EtcdError {
  return textError(GrpcCode.Internal, `grpc: failed to unmarshal the received message: ${wireFault(error)}`);
}

/** Go distinguishes only two decoding errors: invalid UTF-8, and invalid wire format. */
function wireFault(error: unknown): string {
  const isText = error instanceof Error && error.message === INVALID_UTF8;
  return isText ? INVALID_UTF8 : "proto: cannot parse invalid wire-format data";
}
