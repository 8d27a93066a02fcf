/**
 * One unary call and its retries, following clientv3's retry policy (client/v3/retry.go, retry_interceptor.go):
 *
 * - A read is retried after any Unavailable error.
 * - A write is retried only if the server certainly did not see it: no connection, a refused stream, or an earlier
 *   GOAWAY.
 * - A call that a learner rejects goes to another endpoint, if there is one.
 * - If the token is rejected, the client logs in again and retries on the member that issued the new token.
 * - A call with a token in doubt (see token-keeper.ts) may never get a response. If there is no timeout, a write first
 *   waits for a new token, and a read is resent if a new token arrives before its response.
 * - There are at most 100 attempts, 25 ms (±10%) apart, all within the call's timeout.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { MethodInfo } from "../../base/proto/message-codec.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { checkedNumber } from "../argument-checks.ts";
import { abortedError, closedError, EtcdError, errorOfStatus, timeoutError } from "../errors.ts";
import { forgetAborted, whenAborted } from "../listeners.ts";
import type { CallOptions, CallPolicy, Pin } from "./call-options.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import { decodedReply } from "./decoded-reply.ts";
import { isRetryable } from "./retry.ts";
import { isStaleToken, RENEWALS_MAX, reopenAfterLogin, type TokenKeeper } from "./token-keeper.ts";

/** After this many attempts without a connection (about six seconds), a call with no timeout emits a warning. */
const SILENT_ATTEMPTS = 10;

/** The parts of the client's shared state (caller.ts) that a unary call uses. */
export interface CallHost {
  readonly clock: Clock;
  readonly pool: ConnectionPool;
  readonly tokens: TokenKeeper | undefined;
  readonly timeoutMs: number | undefined;
  readonly attemptsMax: number;
  readonly isClosed: boolean;
  retryDelayMs(): number;
  setPause(delayMs: number, callback: () => void): Timer;
  pause(attempt: number): Promise<void>;
  /** Reports that a call with no timeout has been unable to connect for a while. */
  warn(error: EtcdError): void;
}

/** The call is its own {@link CallListener} for every attempt, so it allocates only one object. */
export class UnaryCall<Q extends object, R extends object> implements CallListener {
  readonly #caller: CallHost;
  readonly #method: MethodInfo<Q, R>;
  readonly #request: Uint8Array;
  readonly #policy: CallPolicy;
  readonly #signal: AbortSignal | undefined;
  readonly #deadlineMs: number | undefined;
  #pinned: GrpcChannel | undefined;
  #resolve!: (reply: R) => void;
  #reject!: (error: EtcdError) => void;
  #reply: Uint8Array | undefined;
  #replies = 0;
  #attempts = 0;
  #renewals = 0;
  /** The token that the last attempt used. */
  #token: string | undefined;
  /** True if the server rejected the token since the request was last sent. */
  #isTokenRefused = false;
  #call: GrpcClientCall | undefined;
  #cancelWait: (() => void) | undefined;
  #timer: Timer | undefined;
  #onAbort: (() => void) | undefined;
  #done = false;

  constructor(
    caller: CallHost,
    method: MethodInfo<Q, R>,
    request: Uint8Array,
    policy: CallPolicy,
    options: CallOptions,
  ) {
    this.#caller = caller;
    this.#method = method;
    this.#request = request;
    this.#policy = policy;
    this.#signal = options.signal;
    const timeoutMs = options.timeoutMs ?? caller.timeoutMs;
    this.#deadlineMs = timeoutMs === undefined ? undefined : caller.clock.now() + checkedNumber("timeoutMs", timeoutMs);
  }

  /** Starts the call. Must be called only once. Without a pin, any connection is used. Rejects with EtcdError. */
  run(pin: Pin | undefined): Promise<R> {
    return new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
      this.#start(pin);
    });
  }

  #start(pin: Pin | undefined): void {
    const signal = this.#signal;
    if (signal !== undefined) {
      if (signal.aborted) {
        this.#fail(abortedError(signal));
        return;
      }
      // Use bind(): V8 allocates a function literal assigned to a property in the old generation (see `setCallbacks`).
      this.#onAbort = this.#abort.bind(this, signal);
      whenAborted(signal, this.#onAbort);
    }
    if (typeof pin !== "function") {
      this.#pinned = pin;
      this.#attempt();
      return;
    }
    this.#armTimeout();
    pin().then(
      (channel) => {
        this.#disarm();
        this.#pinned = channel;
        this.#attempt();
      },
      (error: EtcdError) => this.#fail(error),
    );
  }

  #abort(signal: AbortSignal): void {
    this.#fail(abortedError(signal));
  }

  /**
   * Makes one attempt. With `afterLogin`, the token is used even if it is in doubt again. An intermediate proxy may
   * close its connection after every call, so every new token would be in doubt at once.
   */
  #attempt(afterLogin = false): void {
    if (this.#done) return;
    const { tokens } = this.#caller;
    if (tokens?.isMissing === true) {
      this.#renewToken(tokens);
      return;
    }
    if (tokens?.isInDoubt === true && !afterLogin && this.#policy === "write" && this.#deadlineMs === undefined) {
      // A call pinned to one member, such as Defragment, must work even without the quorum that a login needs. So it
      // goes ahead even if the login fails.
      if (this.#pinned === undefined) this.#renewToken(tokens);
      else void tokens.refresh(this.#pinned).then(this.#attempt.bind(this, true));
      return;
    }
    this.#attempts++;
    const channel =
      this.#pinned ??
      (this.#isTokenRefused ? tokens?.issuer : undefined) ??
      this.#caller.pool.ready(this.#attempts > 2);
    if (channel !== undefined) {
      this.#send(channel);
      return;
    }
    this.#armTimeout();
    this.#cancelWait = this.#caller.pool.whenReady((found, error) => {
      this.#cancelWait = undefined;
      this.#disarm();
      if (this.#done) return;
      if (found !== undefined) this.#send(found);
      else this.#failed(error!);
    });
  }

  #send(channel: GrpcChannel): void {
    let options: { timeoutMs: number } | undefined;
    if (this.#deadlineMs !== undefined) {
      const timeoutMs = this.#deadlineMs - this.#caller.clock.now();
      if (timeoutMs <= 0) {
        this.#fail(timeoutError());
        return;
      }
      options = { timeoutMs };
    }
    this.#reply = undefined;
    this.#replies = 0;
    this.#token = this.#caller.tokens?.token;
    this.#isTokenRefused = false;
    const call = channel.open(this.#method.path, this, options);
    this.#call = call;
    call.sendLast(this.#request);
    if (this.#caller.tokens?.isInDoubt === true && this.#policy !== "write" && options === undefined)
      this.#repeatAfterLogin(channel, call);
  }

  #repeatAfterLogin(channel: GrpcChannel, call: GrpcClientCall): void {
    void reopenAfterLogin(this.#caller, channel, {
      isSilent: () => this.#call === call,
      reopen: () => {
        this.#call = undefined;
        call.cancel();
        this.#attempt();
      },
      fail: (error) => this.#fail(error),
    });
  }

  onMessage(message: Uint8Array): void {
    this.#reply = message;
    this.#replies++;
  }

  onEnd(status: CallStatus): void {
    // Ignore the end of an attempt that this object canceled.
    if (this.#call === undefined) return;
    this.#call = undefined;
    if (status.code !== GrpcCode.OK) {
      this.#failed(errorOfStatus(status));
      return;
    }
    if (this.#replies !== 1) {
      const message = `received ${this.#replies} messages from a unary call`;
      this.#fail(errorOfStatus({ ...status, code: GrpcCode.Internal, message }));
      return;
    }
    const reply = decodedReply(this.#method.response, ownBytes(this.#reply!));
    if (reply instanceof EtcdError) {
      this.#fail(reply);
      return;
    }
    this.#finish();
    this.#resolve(reply);
  }

  #failed(error: EtcdError): void {
    const caller = this.#caller;
    if (caller.isClosed) {
      this.#fail(closedError());
      return;
    }
    const { tokens } = caller;
    if (error.code === GrpcCode.DeadlineExceeded) void tokens?.refresh();
    if (tokens !== undefined && isStaleToken(error) && this.#renewals < RENEWALS_MAX) {
      this.#renewals++;
      this.#isTokenRefused = true;
      tokens.forget(this.#token);
      this.#attempt();
      return;
    }
    const safe =
      error.unprocessed ||
      (this.#policy === "read" && error.code === GrpcCode.Unavailable) ||
      (this.#pinned === undefined && caller.pool.hasOtherFor(error));
    if (!safe || this.#attempts >= caller.attemptsMax || (this.#pinned !== undefined && !this.#pinned.usable)) {
      this.#fail(error);
      return;
    }
    let delayMs = caller.retryDelayMs();
    if (this.#deadlineMs === undefined) {
      if (error.kind === "NotConnected" && this.#attempts === SILENT_ATTEMPTS) caller.warn(error);
    } else {
      const leftMs = this.#deadlineMs - caller.clock.now();
      if (leftMs <= 0) {
        this.#fail(timeoutError(error));
        return;
      }
      delayMs = Math.min(delayMs, leftMs);
    }
    this.#timer = caller.setPause(delayMs, () => {
      this.#timer = undefined;
      this.#attempt();
    });
  }

  #renewToken(tokens: TokenKeeper): void {
    this.#armTimeout();
    tokens.renew().then(
      () => {
        this.#disarm();
        this.#attempt(true);
      },
      (shared: EtcdError) => {
        this.#disarm();
        if (this.#done) return;
        this.#attempts++;
        // Each caller gets its own error object, because the caller's stack trace is written into it.
        const error = new EtcdError(shared.kind, shared.code, shared.message, shared);
        // Retry a login that hit an unreachable server or a learner, just as the call itself would be retried.
        if (isRetryable(error, this.#caller.pool)) this.#failed(error);
        else this.#fail(error);
      },
    );
  }

  /**
   * Enforces the timeout while the call waits for a connection or a token. Once it is sent, the gRPC deadline takes
   * over.
   */
  #armTimeout(): void {
    if (this.#deadlineMs === undefined) return;
    const leftMs = Math.max(0, this.#deadlineMs - this.#caller.clock.now());
    this.#timer = this.#caller.clock.setTimer(leftMs, () => {
      this.#timer = undefined;
      this.#fail(timeoutError(this.#caller.pool.failure));
    });
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #fail(error: EtcdError): void {
    if (this.#done) return;
    this.#finish();
    this.#reject(error);
  }

  #finish(): void {
    this.#done = true;
    if (this.#timer !== undefined) this.#disarm();
    this.#cancelWait?.();
    if (this.#onAbort !== undefined) forgetAborted(this.#signal, this.#onAbort);
    const call = this.#call;
    if (call !== undefined) {
      this.#call = undefined;
      call.cancel();
    }
  }
}
