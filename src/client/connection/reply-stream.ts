/**
 * The replies of a server stream as an async iterator with backpressure: while the reader is behind, the connection's
 * window for the call stays closed. Leaving the loop cancels the call.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../io/clock.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../net/transport/client/grpc-client-call.ts";
import type { Init, MethodInfo } from "../../proto/message-codec.ts";
import { abortedError, asEtcdError, closedError, EtcdError, errorOfStatus } from "../errors.ts";
import { forgetAborted, whenAborted } from "../listeners.ts";
import type { CallOptions, Pin } from "./call-options.ts";
import type { Caller } from "./caller.ts";
import { decodedReply } from "./decoded-reply.ts";
import { repeated, settledOrAborted, withTimeout } from "./patience.ts";
import { isStaleToken, RENEWALS_MAX, reopenAfterLogin } from "./token-keeper.ts";

/** Replies that may wait before the server is held back. */
const QUEUE_MAX = 4;
/**
 * For a login that is only a precaution. A member without a leader would keep it for longer than many a lease lives.
 */
const REFRESH_WAIT_MS = 1000;

/** Waits for a connection, another than `failed` if there is one. Rejects with EtcdError. */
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
      takeBack();
      reject(abortedError(signal!));
    };
    whenAborted(signal, onAbort);
    const takeBack = caller.pool.whenReady((channel, error) => {
      forgetAborted(signal, onAbort);
      if (channel === undefined) reject(error!);
      else resolve(channel);
    }, failed);
  });
}

/** The same for a stream that is opened again and again: logs in first, if the token is missing or in doubt. */
export async function channelAfterLogin(caller: Caller, failed: GrpcChannel | undefined): Promise<GrpcChannel> {
  const { tokens } = caller;
  if (tokens?.isMissing === true) {
    await tokens.renew();
    // The turn is now with the member that knows the token, whichever that is.
    return await channelFor(caller, undefined);
  }
  const channel = await channelFor(caller, undefined, failed);
  if (tokens?.isInDoubt === true) await settledOrAborted(tokens.refresh(channel), AbortSignal.timeout(REFRESH_WAIT_MS));
  return channel;
}

export interface ReplyOptions extends CallOptions {
  /** While no endpoint can be reached it tries again, as calls with one reply do. Not with a pin. */
  readonly waits?: boolean;
  /** For a stream that costs the server while it is open: its deadline, and how long the reader may keep one reply. */
  readonly limits?: { readonly timeoutMs: number; readonly stallMs: number } | undefined;
}

/** Opens a server stream on the next connection. The iterator rejects with EtcdError. */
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
    const connection = await withinTime(caller, options, (signal) =>
      waits ? repeated(caller, () => connect(signal), signal) : connect(signal),
    );
    const token = tokens?.token;
    const stream = new ReplyStream(caller, options.signal);
    stream.open(connection, method.path, method.request.encode(request), options.timeoutMs ?? limits?.timeoutMs);
    let begun = false;
    let stall: Timer | undefined;
    if (renewals < RENEWALS_MAX)
      void reopenAfterLogin(caller, connection, {
        isSilent: () => stream.isSilent,
        reopen: () => stream.closeWith(new EtcdError("InvalidAuthToken", GrpcCode.Unauthenticated, "a token in doubt")),
        fail: (error) => stream.closeWith(error),
      });
    try {
      for (let reply = await stream.next(); reply !== undefined; reply = await stream.next()) {
        begun = true;
        const response = decodedReply(method.response, ownBytes(reply));
        if (response instanceof EtcdError) throw response;
        stall = limits && caller.clock.setTimer(limits.stallMs, () => stream.giveUp(limits.stallMs));
        yield response;
        stall?.cancel();
      }
      return;
    } catch (error) {
      if (begun || tokens === undefined || renewals === RENEWALS_MAX || !isStaleToken(asEtcdError(error))) throw error;
      tokens.forget(token);
    } finally {
      stall?.cancel();
      stream.cancel();
    }
  }
}

/**
 * What is waited for before the call: it knows nothing of the caller's signal and timeout. That of the client holds
 * here, though not for the stream itself.
 */
export function withinTime<T extends object>(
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
  readonly #queue: Uint8Array[];
  readonly #onAbort: () => void;
  #call: GrpcClientCall | undefined;
  #error: EtcdError | undefined;
  #hasReply: boolean;
  #ended: boolean;
  #paused: boolean;
  #wake: (() => void) | undefined;

  constructor(caller: Caller, signal: AbortSignal | undefined) {
    this.#caller = caller;
    this.#signal = signal;
    this.#queue = [];
    this.#onAbort = () => this.closeWith(abortedError(signal!));
    this.#call = undefined;
    this.#error = undefined;
    this.#hasReply = false;
    this.#ended = false;
    this.#paused = false;
    this.#wake = undefined;
  }

  /** It still waits for its first reply. */
  get isSilent(): boolean {
    return !this.#hasReply && !this.#ended;
  }

  open(channel: GrpcChannel, path: string, request: Uint8Array, timeoutMs: number | undefined): void {
    // It may have fired since the connection was there, and will not fire again.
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

  /** Gives it up: its reader hears this. */
  closeWith(error: EtcdError): void {
    this.#error ??= error;
    this.cancel();
  }

  /** If the server has sent everything, the reader may take its time. */
  giveUp(stallMs: number): void {
    const message = `the stream was given up, since nothing was read from it for ${stallMs / 1000} s`;
    if (!this.#ended) this.closeWith(new EtcdError("CallTimeout", GrpcCode.DeadlineExceeded, message));
  }

  /** The next message, undefined at the end. */
  async next(): Promise<Uint8Array | undefined> {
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
    this.#caller.unregister(this);
    forgetAborted(this.#signal, this.#onAbort);
    this.#wake?.();
  }
}
