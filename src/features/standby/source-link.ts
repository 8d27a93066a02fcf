/** A standby's connection to one member of the source cluster. Implemented by GrpcChannel, and by the simulator. */

import type { CallOptions } from "../../wire/client/grpc-channel.ts";
import type { BodyLink } from "../../wire/client/response-body.ts";

export interface SourceLink extends BodyLink {
  /**
   * The bytes received for all calls, including cancelled ones. Undefined in the simulator, whose calls share no queue.
   */
  readonly receivedBytes?: number;
  unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array>;
  close(): void;
}

export interface SourceDialer {
  /** Connects to a client URL. Rejects with GrpcError, or with BootstrapError for unusable TLS files. */
  dial(endpoint: string): Promise<SourceLink>;
  /** Reads the password of --join-user. Throws BootstrapError. */
  password(): string;
}
