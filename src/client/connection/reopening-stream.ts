/**
 * A long-lived gRPC stream that is opened again after it breaks. The watches and lease renewals of the client, etcdctl
 * and the gRPC proxy all use it. It keeps at most one call open, connects once at a time, waits between attempts, and
 * drops the callbacks of a call that it has cancelled. Its {@link StreamPolicy} makes every decision.
 *
 * ```
 *   idle -- wake() --> connecting --> open -- the call ends --> idle -- retry() --> waiting --> connecting
 * ```
 *
 * This file imports only types, so that etcdctl's small bundle (etcdctl-core.ts) does not include the client.
 */
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";

/** Opens a call on a connection that is ready. It must not invoke the listener before it returns. */
export type CallOpener = (listener: CallListener) => GrpcClientCall;

/** The delay before reopening starts at `minMs`, and doubles with each retry up to `maxMs`. */
export interface Backoff {
  readonly minMs: number;
  readonly maxMs: number;
}

/** How a stream is opened, and what follows a failure. It stays idle then, unless the policy retries or wakes it. */
export interface StreamPolicy {
  /** Checked after each wait. If it is false, the stream stays idle until the next `wake()`. */
  needsStream(): boolean;
  /** Waits for a connection, and for a login if one is needed. */
  connect(): Promise<CallOpener>;
  /** A new call has opened. The policy must resend every request that still awaits a response. */
  onOpen(call: GrpcClientCall): void;
  onMessage(message: Uint8Array): void;
  /** The call has ended, other than by `stop()`, `reopen()`, `replace()` or `close()`. */
  onEnd(status: CallStatus): void;
  /** `connect()` has rejected, or its opener or `onOpen()` has thrown. */
  onOpenFailure(error: unknown): void;
}

export class ReopeningStream {
  readonly #clock: Clock;
  readonly #policy: StreamPolicy;
  #call: GrpcClientCall | undefined;
  #isConnecting = false;
  #isClosed = false;
  #timer: Timer | undefined;
  #delayMs = 0;
  /** The earliest time to connect, on the monotonic clock. It outlasts `stop()`, so that a restart cannot evade it. */
  #nextOpenMs = Number.NEGATIVE_INFINITY;

  constructor(clock: Clock, policy: StreamPolicy) {
    this.#clock = clock;
    this.#policy = policy;
  }

  /** The open call, if there is one. */
  get call(): GrpcClientCall | undefined {
    return this.#call;
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  /** The delay of the last retry, or 0 after `resetBackoff()`. */
  get delayMs(): number {
    return this.#delayMs;
  }

  /** Opens an idle stream, once the delay of the last retry has passed. */
  wake(): void {
    if (this.#call !== undefined || this.#isConnecting || this.#timer !== undefined || this.#isClosed) return;
    const waitMs = this.#nextOpenMs - this.#clock.now();
    if (waitMs <= 0) void this.#connect();
    else this.#timer = this.#clock.setTimer(waitMs, () => this.#onDelayPassed());
  }

  /** Opens the stream after the next delay of `backoff`. */
  retry({ minMs, maxMs }: Backoff): void {
    this.#delayMs = Math.min(maxMs, Math.max(minMs, 2 * this.#delayMs));
    this.#nextOpenMs = this.#clock.now() + this.#delayMs;
    this.wake();
  }

  /** Makes the next retry use the shortest delay. Call it when the server has shown that the stream works. */
  resetBackoff(): void {
    this.#delayMs = 0;
  }

  /** Cancels the call or the delay, and connects at once. */
  reopen(): void {
    this.stop();
    this.#nextOpenMs = Number.NEGATIVE_INFINITY;
    this.wake();
  }

  /** Cancels the call or the delay, and opens a call on a connection that the caller has chosen. */
  replace(open: CallOpener): void {
    if (this.#isClosed || !this.#policy.needsStream()) return;
    this.stop();
    const call = open({
      onMessage: (message) => {
        if (call === this.#call) this.#policy.onMessage(message);
      },
      onEnd: (status) => {
        if (call !== this.#call) return;
        this.#call = undefined;
        this.#policy.onEnd(status);
      },
    });
    this.#call = call;
    this.#policy.onOpen(call);
  }

  /** Cancels the call or the delay. An attempt to connect continues, and opens a call if one is needed by then. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
  }

  /** Stops the stream permanently. The policy gets no more callbacks. */
  close(): void {
    this.#isClosed = true;
    this.stop();
  }

  #onDelayPassed(): void {
    this.#timer = undefined;
    // A timer can fire a millisecond early.
    this.#nextOpenMs = Number.NEGATIVE_INFINITY;
    if (this.#policy.needsStream()) this.wake();
  }

  async #connect(): Promise<void> {
    this.#isConnecting = true;
    let open: CallOpener | undefined;
    try {
      open = await this.#policy.connect();
      this.#isConnecting = false;
      this.replace(open);
    } catch (error) {
      this.#isConnecting = false;
      // If only the wait failed, keep a call that `replace()` has opened meanwhile.
      if (open !== undefined) this.stop();
      if (!this.#isClosed) this.#policy.onOpenFailure(error);
    }
  }
}
