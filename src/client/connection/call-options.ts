/** How a call is made: what its user says, and what the method that it calls knows. */
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";

/** Options that every call takes. */
export interface CallOptions {
  /** Gives the call up; it rejects with kind `Aborted`. What the server has begun is not undone. */
  readonly signal?: AbortSignal | undefined;
  /** For the whole call with its retries, in milliseconds. Default: that of the client. */
  readonly timeoutMs?: number | undefined;
}

/**
 * Whether a call may be made twice: a `read` is, a `write` is not. A `probe` may be, but its failure is left to the
 * caller.
 */
export type CallPolicy = "read" | "probe" | "write";

/** Pins a call to one connection: the connection, or what makes it. */
export type Pin = GrpcChannel | (() => Promise<GrpcChannel>);
