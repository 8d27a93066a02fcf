/**
 * Unary calls whose deadline only the server enforces. It is sent as grpc-timeout, and the client waits a little longer
 * before it gives up. This distinguishes a member that drops a call from one that responds in time; grpc-js alone would
 * end both at the deadline.
 */
import { Client, credentials, Metadata, type ServiceError, status } from "@grpc/grpc-js";
import type { MessageCodec } from "../../../src/base/proto/message-codec.ts";

/**
 * The prefix of grpc-js's error message for a call that found no connection (its load balancers' pickers in
 * TRANSIENT_FAILURE).
 */
const NO_CONNECTION = "No connection established";

export interface CallFailure {
  readonly code: number;
  readonly message: string;
  /** The client gave up without a response. */
  readonly gaveUp: boolean;
  /** The call was never sent, for lack of a connection, so it cannot have had an effect. */
  readonly neverSent: boolean;
}

export type CallResult<R> = { readonly ok: true; readonly response: R } | ({ readonly ok: false } & CallFailure);

export interface Method<Q extends object, R extends object> {
  readonly path: string;
  readonly request: MessageCodec<Q>;
  readonly response: MessageCodec<R>;
}

export class DeadlineCaller {
  readonly #client: Client;
  readonly #graceMs: number;

  /** `graceMs`: how much longer than the deadline the client waits. */
  constructor(endpoint: string, graceMs: number) {
    this.#graceMs = graceMs;
    this.#client = new Client(endpoint, credentials.createInsecure(), {
      "grpc.initial_reconnect_backoff_ms": 20,
      "grpc.max_reconnect_backoff_ms": 100,
      "grpc.use_local_subchannel_pool": 1,
    });
  }

  call<Q extends object, R extends object>(
    method: Method<Q, R>,
    message: Q,
    deadlineMs: number,
  ): Promise<CallResult<R>> {
    const metadata = new Metadata();
    metadata.set("grpc-timeout", `${deadlineMs}m`);
    return new Promise((resolve) => {
      let gaveUp = false;
      const timer = setTimeout(() => {
        gaveUp = true;
        call.cancel();
      }, deadlineMs + this.#graceMs);
      const call = this.#client.makeUnaryRequest(
        method.path,
        (request: Q) => Buffer.from(method.request.encode(request)),
        (bytes: Buffer) => method.response.decode(bytes),
        message,
        metadata,
        (error: ServiceError | null, response?: R) => {
          clearTimeout(timer);
          if (error === null) resolve({ ok: true, response: response! });
          else {
            const neverSent = error.code === status.UNAVAILABLE && error.details.startsWith(NO_CONNECTION);
            resolve({ ok: false, code: error.code, message: error.details, gaveUp, neverSent });
          }
        },
      );
    });
  }

  close(): void {
    this.#client.close();
  }
}
