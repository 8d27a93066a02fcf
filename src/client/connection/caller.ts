/**
 * State shared by all calls of a client: the connection pool, the auth token, retry limits, and the streams and timers
 * to notify when the client closes.
 */
import { type Clock, type Timer, yieldTurn } from "../../base/io/clock.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import { closedError, EtcdError } from "../errors.ts";
import type { CallOptions, CallPolicy, Pin } from "./call-options.ts";
import type { ConnectionPool } from "./connection-pool.ts";
import type { TokenKeeper } from "./token-keeper.ts";
import { type CallHost, UnaryCall } from "./unary-call.ts";

export interface CallerOptions {
  readonly clock: Clock;
  readonly pool: ConnectionPool;
  readonly tokens: TokenKeeper | undefined;
  readonly timeoutMs: number | undefined;
  readonly attemptsMax: number;
  readonly retryDelayMs: number;
}

const NO_OPTIONS: CallOptions = {};

export class Caller implements CallHost {
  readonly clock: Clock;
  readonly pool: ConnectionPool;
  readonly tokens: TokenKeeper | undefined;
  readonly timeoutMs: number | undefined;
  readonly attemptsMax: number;
  readonly #retryDelayMs: number;
  #hasWarned = false;
  #closed = false;
  readonly #open = new Set<{ closeWith(error: EtcdError): void }>();

  constructor(options: CallerOptions) {
    this.clock = options.clock;
    this.pool = options.pool;
    this.tokens = options.tokens;
    this.timeoutMs = options.timeoutMs;
    this.attemptsMax = options.attemptsMax;
    this.#retryDelayMs = options.retryDelayMs;
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  /** Returns the delay before a retry in milliseconds, with jitter. */
  retryDelayMs(): number {
    // Jitter of ±10%, taken from the clock's sub-microsecond digits so that no random source is needed.
    const phase = (this.clock.now() * 1000) % 1;
    return this.#retryDelayMs * (0.9 + 0.2 * phase);
  }

  /**
   * Emits a process warning, once per client. Without it, a user with a wrong address would see nothing for minutes, or
   * forever with a watch.
   */
  warn(error: EtcdError): void {
    if (this.#hasWarned) return;
    this.#hasWarned = true;
    process.emitWarning(`${error.message}; what has no timeout goes on trying`, "EtcdWarning");
  }

  /**
   * Sets a timer between two attempts. If the client closes, the callback runs in the next turn, so the next attempt
   * fails promptly.
   */
  setPause(delayMs: number, callback: () => void): Timer {
    const cancel = (): void => {
      timer.cancel();
      this.unregister(user);
    };
    const user = {
      closeWith: (): void => {
        cancel();
        this.clock.nextTurn(callback);
      },
    };
    const timer = this.clock.setTimer(this.#closed ? 0 : delayMs, () => {
      this.unregister(user);
      callback();
    });
    this.register(user);
    return { cancel };
  }

  /** Waits before a retry. The delay grows with the attempt number. */
  async pause(attempt: number): Promise<void> {
    await new Promise<void>((resolve) => {
      this.setPause(this.retryDelayMs() * Math.min(attempt, 20), resolve);
    });
    await yieldTurn(this.clock);
  }

  /**
   * Makes a unary call, retried according to `policy`. Without `pin`, any connection is used. Rejects with EtcdError.
   */
  async unary<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Q | Init<Q>,
    policy: CallPolicy,
    options: CallOptions = NO_OPTIONS,
    pin?: Pin,
  ): Promise<R> {
    try {
      if (this.#closed) throw closedError();
      return await new UnaryCall(this, method, method.request.encode(request), policy, options).run(pin);
    } catch (error) {
      // The error was created in a socket callback. Capture the stack again so that it shows the caller's code.
      if (error instanceof EtcdError) Error.captureStackTrace(error);
      throw error;
    }
  }

  /** Registers an object to notify when the client closes. */
  register(user: { closeWith(error: EtcdError): void }): void {
    this.#open.add(user);
  }

  unregister(user: { closeWith(error: EtcdError): void }): void {
    this.#open.delete(user);
  }

  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    const error = closedError();
    for (const user of this.#open) user.closeWith(error);
    this.#open.clear();
  }
}
