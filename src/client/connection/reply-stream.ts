/**
 * Exposes a server stream as an async iterator with back-pressure: while the reader lags, the call's flow-control
 * window stays closed. Leaving the loop cancels the call.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../base/io/clock.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { abortedError, asEtcdError, closedError, EtcdError, errorOfStatus } from "../errors.ts";
import { forgetAborted, whenAborted } from "../listeners.ts";
import type { CallOptions, Pin } from "./call-options.ts";
import type { Caller } from "./caller.ts";
import { decodedReply } from "./decoded-reply.ts";
import { settledOrAborted, withRetries, withTimeout } from "./retry.ts";
import { isStaleToken, RENEWALS_MAX, reopenAfterLogin } from "./token-keeper.ts";

/** How many responses are buffered before receiving pauses. */
const QUEUE_MAX = 4;
/**
 * How long to wait for a login that replaces a token that may still be valid. A member without a leader would block the
 * login for longer than many leases last.
 */
const REFRESH_WAIT_MS = 1000;

/** Waits for a connection, preferring one other than `failed`. Rejects with EtcdError. */
export function channelFor(
  caller: Caller,
  signal: AbortSignal | undefined,
  failed?: GrpcChannel,
): Promise<GrpcChannel> {
  return new Promise((resolve, reject) => {
    if (caller.isClosed) {
      reject(closedError());
      return;
    }
    if (signal?.aborted === true) {
      reject(abortedError(signal));
      return;
    }
    const onAbort = (): void => {
      cancelWait();
      reject(abortedError(signal!));
    };
    whenAborted(signal, onAbort);
    const cancelWait = caller.pool.whenReady((channel, error) => {
      forgetAborted(signal, onAbort);
      if (channel === undefined) reject(error!);
      else resolve(channel);
    }, failed);
  });
}

/**
 * Like {@link channelFor}, for long-lived streams that reconnect. Logs in first if there is no auth token, or if the
 * connection that issued the token has broken (see token-keeper.ts).
 */
export async function channelAfterLogin(caller: Caller, failed: GrpcChannel | undefined): Promise<GrpcChannel> {
  const { tokens } = caller;
  if (tokens?.isMissing === true) {
    await tokens.renew();
    // The login moved the round-robin position to the member that issued the token. Use that member even if it is
    // `failed`.
    return await channelFor(caller, undefined);
  }
  const channel = await channelFor(caller, undefined, failed);
  if (tokens?.isInDoubt === true) await settledOrAborted(tokens.refresh(channel), AbortSignal.timeout(REFRESH_WAIT_MS));
  return channel;
}

export interface ReplyOptions extends CallOptions {
  /** If true, retries while no endpoint is reachable, as unary calls do. Ignored for a pinned call. */
  readonly waits?: boolean;
  /**
   * Limits for a stream that ties up server resources: its total timeout, and how long the reader may take for one
   * response.
   */
  readonly limits?: { readonly timeoutMs: number; readonly stallMs: number } | undefined;
  /** Runs before the stream is opened, with the connection that it will use. */
  readonly before?: ((connection: GrpcChannel) => Promise<void>) | undefined;
}

/** Opens a server stream, on the pinned connection or else the next one. The iterator rejects with EtcdError. */
export async function* replies<Q extends object, R extends object>(
  caller: Caller,
  method: MethodInfo<Q, R>,
  request: Q | Init<Q>,
  options: ReplyOptions,
  pin?: Pin,
): AsyncGenerator<R, void, void> {
  const { tokens } = caller;
  const { limits } = options;
  const connect = async (signal: AbortSignal | undefined): Promise<GrpcChannel> => {
    if (tokens?.isMissing === true) await tokens.renew();
    return await (typeof pin === "function" ? pin() : (pin ?? channelFor(caller, signal)));
  };
  const waits = options.waits === true && pin === undefined;
  for (let renewals = 0; ; renewals++) {
    const connection = await prepareWithTimeout(caller, options, (signal) =>
      waits ? withRetries(caller, () => connect(signal), signal) : connect(signal),
    );
    await options.before?.(connection);
    const token = tokens?.token;
    const stream = new ReplyStream(caller, options.signal);
    stream.open(connection, method.path, method.request.encode(request), options.timeoutMs ?? limits?.timeoutMs);
    let hasResponse = false;
    if (renewals < RENEWALS_MAX)
      void reopenAfterLogin(caller, connection, {
        isSilent: () => stream.isSilent,
        reopen: () => stream.closeWith(new EtcdError("InvalidAuthToken", GrpcCode.Unauthenticated, "a token in doubt")),
        fail: (error) => stream.closeWith(error),
      });
    try {
      for (let reply = await stream.next(); reply !== undefined; reply = await stream.next()) {
        hasResponse = true;
        const response = decodedReply(method.response, ownBytes(reply));
        if (response instanceof EtcdError) throw response;
        if (limits !== undefined) stream.expectRead(limits.stallMs);
        yield response;
      }
      return;
    } catch (error) {
      if (hasResponse || tokens === undefined || renewals === RENEWALS_MAX || !isStaleToken(asEtcdError(error)))
        throw error;
      tokens.forget(token);
    } finally {
      stream.cancel();
    }
  }
}

/**
 * Applies the caller's signal and timeout to the preparation of a stream, such as dialing and logging in. The client's
 * default timeout applies here, but not to the stream itself.
 */
export function prepareWithTimeout<T extends object>(
  caller: Caller,
  { signal: given, timeoutMs = caller.timeoutMs }: CallOptions,
  prepare: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  return withTimeout({ signal: given, timeoutMs }, async (signal) => {
    const result = await settledOrAborted(prepare(signal), signal);
    if (result === undefined) throw abortedError(signal!);
    return result;
  });
}

class ReplyStream implements CallListener {
  readonly #caller: Caller;
  readonly #signal: AbortSignal | undefined;
  readonly #queue: Uint8Array[] = [];
  readonly #onAbort: () => void;
  #call: GrpcClientCall | undefined;
  #error: EtcdError | undefined;
  #hasReply = false;
  #ended = false;
  #paused = false;
  #wake: (() => void) | undefined;
  #stall: Timer | undefined;

  constructor(caller: Caller, signal: AbortSignal | undefined) {
    this.#caller = caller;
    this.#signal = signal;
    this.#onAbort = () => this.closeWith(abortedError(signal!));
  }

  /** True while the stream waits for its first response. */
  get isSilent(): boolean {
    return !this.#hasReply && !this.#ended;
  }

  open(channel: GrpcChannel, path: string, request: Uint8Array, timeoutMs: number | undefined): void {
    // The signal may have fired since the connection was obtained, and it will not fire again.
    if (this.#signal?.aborted === true) {
      this.#onAbort();
      return;
    }
    this.#caller.register(this);
    whenAborted(this.#signal, this.#onAbort);
    this.#call = channel.open(path, this, timeoutMs === undefined ? undefined : { timeoutMs });
    this.#call.sendLast(request);
  }

  onMessage(message: Uint8Array): void {
    this.#hasReply = true;
    this.#queue.push(message);
    if (this.#queue.length >= QUEUE_MAX && !this.#paused) {
      this.#paused = true;
      this.#call?.pauseReceiving();
    }
    this.#wake?.();
  }

  onEnd(status: CallStatus): void {
    this.#call = undefined;
    if (status.code !== GrpcCode.OK) this.#error ??= errorOfStatus(status);
    this.#end();
  }

  /** Cancels the stream. The reader gets this error. */
  closeWith(error: EtcdError): void {
    this.#error ??= error;
    this.cancel();
  }

  /** Fails the stream unless its reader calls `next()` in time, or the server has sent everything by then. */
  expectRead(stallMs: number): void {
    if (this.#ended) return;
    this.#stall = this.#caller.clock.setTimer(stallMs, () => {
      const message = `the stream was given up, since nothing was read from it for ${stallMs / 1000} s`;
      this.closeWith(new EtcdError("CallTimeout", GrpcCode.DeadlineExceeded, message));
    });
  }

  /** Returns the next message, or undefined at the end of the stream. */
  async next(): Promise<Uint8Array | undefined> {
    this.#stall?.cancel();
    while (this.#queue.length === 0 && !this.#ended) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    const message = this.#queue.shift();
    if (message === undefined) {
      if (this.#error !== undefined) throw this.#error;
      return undefined;
    }
    if (this.#paused && this.#queue.length === 0) {
      this.#paused = false;
      this.#call?.resumeReceiving();
    }
    return message;
  }

  cancel(): void {
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
    this.#end();
  }

  #end(): void {
    this.#ended = true;
    this.#stall?.cancel();
    this.#caller.unregister(this);
    forgetAborted(this.#signal, this.#onAbort);
    this.#wake?.();
  }
}
