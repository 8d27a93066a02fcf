/**
 * The gRPC status for a stream, watch or waiting call that is rejected for lack of memory. Clients retry after
 * Unavailable.
 */
import { GrpcCode } from "./grpc-code.ts";

export const NO_MEMORY: { readonly code: GrpcCode; readonly message: string } = {
  code: GrpcCode.Unavailable,
  message: "etcdserver: clients have used up the free memory; try again later",
};
