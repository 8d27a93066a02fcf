/** What a server sends may be no message. The caller gets an EtcdError for that too. */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { malformedReply } from "../../net/transport/client/grpc-client-call.ts";
import { EtcdError } from "../errors.ts";

/** The message, or what its call ends with: Internal, as in other gRPC clients. */
export function decodedReply<R>(codec: { decode(bytes: Uint8Array): R }, bytes: Uint8Array): R | EtcdError {
  try {
    return codec.decode(bytes);
  } catch (error) {
    return new EtcdError("Other", GrpcCode.Internal, malformedReply(error));
  }
}
