/** Per-call settings: the user's options, and the retry policy and connection that the client's method chooses. */
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";

/** Options that every call takes. */
export interface CallOptions {
  /** Aborts the call, which rejects with kind `Aborted`. Work that the server has started is not undone. */
  readonly signal?: AbortSignal | undefined;
  /** Timeout in milliseconds for the whole call, including retries. Defaults to the client's `timeoutMs`. */
  readonly timeoutMs?: number | undefined;
}

/**
 * The retry policy of a call. A `read` is retried. A `write` is retried only if the server certainly did not process
 * it. A `probe` is safe to repeat, but its caller handles failures.
 */
export type CallPolicy = "read" | "probe" | "write";

/** Pins a call to one connection. Either the connection itself, or a function that returns it. */
export type Pin = GrpcChannel | (() => Promise<GrpcChannel>);
