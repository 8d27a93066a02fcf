/** What clients are told of bytes that are no message, in the words of grpc-go and Go's protobuf. */
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";

const INVALID_UTF8 = "string field contains invalid UTF-8";

/** Of a unary call. */
export function malformedRequest(error: unknown): EtcdError {
  return textError(GrpcCode.Internal, `grpc: error unmarshalling request: ${wireFault(error)}`);
}

/** On a stream. */
export function malformedMessage(error: unknown): EtcdError {
  return textError(GrpcCode.Internal, `grpc: failed to unmarshal the received message: ${wireFault(error)}`);
}

/** Go tells only these two apart. */
function wireFault(error: unknown): string {
  const isText = error instanceof Error && error.message === INVALID_UTF8;
  return isText ? INVALID_UTF8 : "proto: cannot parse invalid wire-format data";
}
