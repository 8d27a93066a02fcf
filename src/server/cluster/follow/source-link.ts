/** A connection to one member of the source. The real one is a GrpcChannel; the simulator has its own. */

import type { Passwords } from "../../../base/text/saved-password.ts";
import type { CallOptions } from "../../../net/transport/client/grpc-channel.ts";
import type { BodyLink } from "../../../net/transport/client/response-body.ts";

export interface SourceLink extends BodyLink {
  /** Of all calls, also of those that were given up. The simulator's calls do not share a queue, so it has none. */
  readonly receivedBytes?: number;
  unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  close(): void;
}

export interface SourceDialer {
  /** Rejects with GrpcError, or with BootstrapError for unusable TLS files. */
  dial(endpoint: string): Promise<SourceLink>;
  /** Of --join-user. Throws BootstrapError. */
  passwords(): Passwords;
}
