/** The status of a stream, a watch or a wait for which there is no memory now. Clients try again after Unavailable. */
import { GrpcCode } from "./grpc-code.ts";

export const NO_MEMORY: { readonly code: GrpcCode; readonly message: string } = {
  code: GrpcCode.Unavailable,
  message: "etcdserver: clients have used up the free memory; try again later",
};
