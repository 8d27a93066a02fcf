/** Decodes a server's response, and turns a malformed one into an EtcdError. */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { malformedReply } from "../../wire/client/grpc-client-call.ts";
import { EtcdError } from "../errors.ts";

/** Returns the decoded message, or an error with code Internal, as other gRPC clients do. */
export function decodedReply<R>(codec: { decode(bytes: Uint8Array): R }, bytes: Uint8Array): R | EtcdError {
  try {
    return codec.decode(bytes);
  } catch (error) {
    return new EtcdError("Other", GrpcCode.Internal, malformedReply(error));
  }
}
