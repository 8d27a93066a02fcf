/** Reads a streamed response that has a deadline, from gRPC or from etcd's JSON gateway. */

import { concatBytes, EMPTY_BYTES } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { CallOptions } from "./grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "./grpc-client-call.ts";
import { GrpcError } from "./grpc-error.ts";

/**
 * The stream was cancelled by this side, or reached its deadline, whose status is then the `cause`. The connection may
 * still be healthy.
 */
export class StreamEnded extends Error {
  override readonly name = "StreamEnded";
}

type LinkCall = Pick<GrpcClientCall, "send" | "sendLast" | "cancel" | "pauseReceiving" | "resumeReceiving">;

export interface BodyLink<Opened = LinkCall> {
  open(path: string, listener: CallListener, options: CallOptions): Opened;
  /** Posts to the JSON gateway. Absent in the simulator, which has no gateway. */
  post?(path: string, listener: CallListener & { readonly isPlain: true }, options: CallOptions): LinkCall;
}

export interface BodyRequest extends CallOptions {
  readonly path: string;
  /** The gRPC request message. Undefined if `path` is a route of the JSON gateway. */
  readonly request: Uint8Array | undefined;
  /** The call's timeout. The server enforces it, so the stream ends even if this process is frozen. */
  readonly timeoutMs: number;
  /** If true, the call is not half-closed after the request, so the client may send further messages. */
  readonly isBidirectional: boolean;
  /** If set, the body consists of what this extracts from each gRPC message. It may throw ProtoError. */
  readonly contentOf?: (message: Uint8Array) => Uint8Array;
  /** Polled every second while the stream is open. Returning a reason cancels the stream. */
  reasonToEnd?(): string | undefined;
  /** How long the caller may spend on one chunk before the stream is cancelled. */
  readonly stallMs?: number;
  readonly signal?: AbortSignal | undefined;
}

const CHECK_MS = 1000;
const QUEUED_BYTES_MAX = 4 << 20;
const CHUNK_BYTES = 1 << 20;

/**
 * Yields the body of a streamed response, with back-pressure. The caller owns the chunks. The stream is cancelled if
 * the caller stalls. Throws StreamEnded or GrpcError, after yielding everything that has arrived.
 */
export async function* responseBody(
  link: BodyLink<LinkCall | Promise<LinkCall>>,
  clock: Clock,
  body: BodyRequest,
): AsyncGenerator<Uint8Array> {
  const queue: Uint8Array[] = [];
  let queuedBytes = 0;
  let end: CallStatus | undefined;
  let givenUp: string | undefined;
  /** When the caller received the chunk that it is still processing. */
  let takenMs: number | undefined;
  let arrival: PromiseWithResolvers<void> | undefined;
  let checks: Timer | undefined;
  const enqueue = (bytes: Uint8Array): void => {
    queue.push(bytes);
    queuedBytes += bytes.length;
    if (queuedBytes > QUEUED_BYTES_MAX) call.pauseReceiving();
    arrival?.resolve();
  };
  const { path, request, contentOf } = body;
  const listener: CallListener = {
    onMessage: (message) => enqueue(contentOf!(message)),
    // An empty chunk shows progress on a link that takes many seconds for one message.
    onPartialMessage: () => enqueue(EMPTY_BYTES),
    ...(contentOf === undefined && { onBody: (bytes) => enqueue(new Uint8Array(bytes)) }),
    onEnd(status) {
      end = status;
      checks?.cancel();
      arrival?.resolve();
    },
  };
  const call = await (request === undefined
    ? link.post!(path, { ...listener, isPlain: true }, body)
    : link.open(path, listener, body));
  const giveUp = (reason: string | undefined): void => {
    if (reason === undefined || end !== undefined) return;
    givenUp = reason;
    call.cancel();
  };
  const abort = (): void => giveUp("it is no longer needed");
  checks = clock.setRepeating(CHECK_MS, () => {
    const { stallMs = Infinity } = body;
    const isStalled = takenMs !== undefined && clock.now() - takenMs >= stallMs;
    giveUp(isStalled ? `the receiver has taken nothing for ${stallMs / 1000} s` : body.reasonToEnd?.());
  });
  body.signal?.addEventListener("abort", abort);
  if (body.signal?.aborted === true) abort();
  else if (request !== undefined) void (body.isBidirectional ? call.send(request) : call.sendLast(request));
  try {
    while (queue.length > 0 || end === undefined) {
      if (queue.length === 0) {
        arrival = Promise.withResolvers<void>();
        await arrival.promise;
        continue;
      }
      let count = 0;
      for (let bytes = 0; count < queue.length && bytes < CHUNK_BYTES;) bytes += queue[count++]!.length;
      const chunk = concatBytes(queue.splice(0, count));
      queuedBytes -= chunk.length;
      if (end === undefined && queuedBytes <= QUEUED_BYTES_MAX) call.resumeReceiving();
      takenMs = clock.now();
      yield chunk;
      takenMs = undefined;
    }
  } finally {
    checks.cancel();
    body.signal?.removeEventListener("abort", abort);
    call.cancel();
  }
  if (givenUp !== undefined) throw new StreamEnded(givenUp);
  if (end.code === GrpcCode.DeadlineExceeded)
    throw new StreamEnded(`it took more than ${Math.round(body.timeoutMs / 1000)} s`, { cause: new GrpcError(end) });
  if (end.code !== GrpcCode.OK) throw new GrpcError(end);
}
