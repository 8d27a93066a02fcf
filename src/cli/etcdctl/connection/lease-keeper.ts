/**
 * Keeps one lease alive for etcdctl. Sends a keep-alive at once and then every third of the TTL, and reopens the stream
 * when it breaks.
 *
 * This is separate from the client's lease-keeper.ts because, like Go's client, it gives the lease up when a whole TTL
 * passes without a response, whereas the client keeps renewing until the server reports that the lease is gone.
 */

import type { Timer } from "../../../base/io/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../../base/proto/generated/rpc.ts";
import { type CallOpener, ReopeningStream, type StreamPolicy } from "../../../client/connection/reopening-stream.ts";
import type { CallStatus } from "../../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../../wire/client/grpc-error.ts";
import { ClientError, clientError } from "./client-error.ts";
import type { Connection } from "./connection.ts";
import { TOKEN_REPLACED } from "./doubted-stream.ts";

const BACKOFF = { minMs: 500, maxMs: 500 };
/**
 * The TTL that is assumed until the first response. As in Go's client, a long --dial-timeout extends it, since that
 * implies a distant cluster.
 */
const FIRST_TTL_MS_MIN = 5000;

/** "gone": the server does not know the lease. "unanswered": it could not be renewed in time. */
export type LeaseEnd = "gone" | "unanswered";

/** Keeps the lease alive, and resolves when it is gone or has had no response for a whole TTL. */
export function keepLease(
  connection: Connection,
  id: bigint,
  onReply: (reply: LeaseKeepAliveResponse) => void,
): Promise<LeaseEnd> {
  return new LeaseKeeper(connection, id, onReply).expired;
}

class LeaseKeeper implements StreamPolicy {
  readonly expired: Promise<LeaseEnd>;
  readonly #connection: Connection;
  readonly #id: bigint;
  readonly #onReply: (reply: LeaseKeepAliveResponse) => void;
  readonly #expire: (end: LeaseEnd) => void;
  readonly #stream: ReopeningStream;
  /** Fires when a whole TTL has passed without a response. */
  #expiry: Timer;
  #timer: Timer | undefined;
  /** True while a keep-alive awaits its response. A new stream then resends it at once. */
  #isDue = true;

  constructor(connection: Connection, id: bigint, onReply: (reply: LeaseKeepAliveResponse) => void) {
    const { promise, resolve } = Promise.withResolvers<LeaseEnd>();
    this.expired = promise;
    this.#connection = connection;
    this.#id = id;
    this.#onReply = onReply;
    this.#expire = resolve;
    const firstTtlMs = Math.max(FIRST_TTL_MS_MIN, connection.config.dialTimeoutMs + 1000);
    this.#expiry = connection.clock.setTimer(firstTtlMs, () => this.#end());
    this.#stream = new ReopeningStream(connection.clock, this);
    this.#stream.wake();
  }

  needsStream(): boolean {
    return true;
  }

  connect(): Promise<CallOpener> {
    return this.#connection.connect(LeaseService.leaseKeepAlive.path, undefined);
  }

  onOpen(): void {
    if (this.#isDue) this.#send();
  }

  onOpenFailure(error: unknown): void {
    if (!(error instanceof ClientError)) throw error;
    this.#end();
  }

  onEnd(status: CallStatus): void {
    // The stream was canceled only to use a new auth token. Reopen it without a delay, because the login has already
    // used up part of the TTL.
    if (status === TOKEN_REPLACED) this.#stream.reopen();
    else void this.#again(clientError(new GrpcError(status), false));
  }

  #send(): void {
    this.#isDue = true;
    this.#stream.call?.send(LeaseKeepAliveRequest.encode({ id: this.#id }));
  }

  onMessage(message: Uint8Array): void {
    const reply = LeaseKeepAliveResponse.decode(message);
    if (reply.ttl <= 0) {
      this.#end("gone");
      return;
    }
    const { clock } = this.#connection;
    this.#expiry.cancel();
    this.#expiry = clock.setTimer(reply.ttl * 1000, () => this.#end());
    this.#isDue = false;
    this.#timer?.cancel();
    this.#timer = clock.setTimer((reply.ttl * 1000) / 3, () => this.#send());
    this.#onReply(reply);
  }

  /**
   * Reopens the stream after any error, because another endpoint may succeed where this one (a learner, for example)
   * failed. An error never ends the lease; only a whole TTL without a response does.
   */
  async #again(failure: ClientError): Promise<void> {
    try {
      await this.#connection.renewToken(failure, undefined);
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
    }
    this.#stream.retry(BACKOFF);
  }

  #end(end: LeaseEnd = "unanswered"): void {
    this.#expiry.cancel();
    this.#timer?.cancel();
    this.#stream.close();
    this.#expire(end);
  }
}
