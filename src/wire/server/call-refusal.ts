/**
 * Rejects gRPC calls because of their request headers, before any handler runs. The messages are grpc-go's, because
 * clients and tests match them.
 */

import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import type { RequestHead } from "./request-head.ts";

export interface CallRefusal {
  readonly httpStatus: number;
  readonly code: GrpcCode;
  readonly message: string;
}

/** A shorter timeout counts as expired, because no call is served within ten microseconds. */
const DEADLINE_MIN_MS = 0.01;

/** Returns undefined if the call can be served. `services` holds the names of the registered gRPC services. */
export function callRefusal(head: RequestHead, services: ReadonlySet<string>): CallRefusal | undefined {
  if (head.method !== "POST") {
    const message = `Received a HEADERS frame with :method ${goQuote(head.method)} which should be POST`;
    return { httpStatus: 405, code: GrpcCode.Internal, message };
  }
  if (head.timeoutError !== undefined) {
    return { httpStatus: 400, code: GrpcCode.Internal, message: `malformed grpc-timeout: ${head.timeoutError}` };
  }
  if (head.binaryError !== undefined) return { httpStatus: 400, code: GrpcCode.Internal, message: head.binaryError };
  if (head.timeoutMs >= 0 && head.timeoutMs < DEADLINE_MIN_MS) {
    return { httpStatus: 200, code: GrpcCode.DeadlineExceeded, message: "context deadline exceeded" };
  }
  if (head.route === undefined) {
    return { httpStatus: 200, code: GrpcCode.Unimplemented, message: unknownMethodText(head.path, services) };
  }
  if (head.encoding !== "" && head.encoding !== "identity" && head.encoding !== "gzip") {
    const message = `grpc: Decompressor is not installed for grpc-encoding ${goQuote(head.encoding)}`;
    return { httpStatus: 200, code: GrpcCode.Unimplemented, message };
  }
  return undefined;
}

function unknownMethodText(path: string, services: ReadonlySet<string>): string {
  const slash = path.lastIndexOf("/");
  if (!path.startsWith("/") || slash === 0) return `malformed method name: ${goQuote(path)}`;
  const service = path.slice(1, slash);
  if (!services.has(service)) return `unknown service ${service}`;
  return `unknown method ${path.slice(slash + 1)} for service ${service}`;
}
