/**
 * The client side of a gRPC call. It uses callbacks; grpc-channel.ts adds promises on top. Statuses that originate in
 * the client use grpc-go's messages.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { ByteSlab } from "../../base/memory/byte-slab.ts";
import { ProtoError } from "../../base/proto/proto-error.ts";
import type { DeadlineEntry, Deadlines } from "../grpc/deadlines.ts";
import { ENVELOPE_BYTES, isReassembled, MessageReader, type MessageSink } from "../grpc/format/envelope.ts";
import { codeOfHttpStatus, codeOfReset } from "../grpc/format/status.ts";
import { queueMessage, writeMessage } from "../grpc/message-writer.ts";
import { Http2ErrorCode } from "../http2/format/frame.ts";
import type { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import { Http2Stream, type StreamCarrier } from "../http2/http2-stream.ts";
import { WINDOW_BYTES_MAX } from "../socket/limits.ts";
import type { ResponseHead } from "./response-head.ts";

/** The final status of a call. */
export interface CallStatus {
  readonly code: GrpcCode;
  readonly message: string;
  /** The trailers, as alternating names and values. Empty if the status did not come from the server. */
  readonly trailers: readonly string[];
  /** True if the server has certainly not processed the call, so that it is safe to retry. */
  readonly unprocessed: boolean;
}

/** The message for status Internal when decoding a response has failed with `error`. */
export function malformedReply(error: unknown): string {
  return `malformed reply: ${String(error)}`;
}

export interface CallListener {
  /** Receives the response headers, as alternating names and values, before the first message. */
  onHeaders?(fields: readonly string[]): void;
  /**
   * Receives one message. Its bytes are never overwritten, but a small message is a view that keeps a shared buffer of
   * up to 64 KiB alive. Throwing a ProtoError fails the call with Internal.
   */
  onMessage(message: Uint8Array): void;
  /** Called when bytes have arrived that leave a message incomplete. */
  onPartialMessage?(): void;
  /**
   * If set, replaces `onMessage` and receives the raw body as it arrives, including gRPC length prefixes. The bytes are
   * valid only during the callback.
   */
  onBody?(bytes: Uint8Array): void;
  /**
   * True if the response is plain HTTP, to be read with `onBody`. It may have any content type, and has no trailers.
   */
  readonly isPlain?: boolean;
  /** Called when more can be sent after `send` has returned false. */
  onDrain?(): void;
  /** Called exactly once, as the last callback. */
  onEnd(status: CallStatus): void;
}

/** What a call needs of its connection. */
export interface ClientCallCarrier extends StreamCarrier {
  readonly deadlines: Deadlines;
  readonly messageMemory: ByteSlab;
  /** The reason why the connection closed. Undefined while it is open. */
  readonly failure: string | undefined;
  /** Removes a call that is still waiting for a stream. */
  withdraw(call: GrpcClientCall): void;
}

export class GrpcClientCall extends Http2Stream implements MessageSink, DeadlineEntry {
  deadlineMs: number | undefined;
  deadlineSlot = -1;
  deadlinePrevious: DeadlineEntry | undefined;
  deadlineNext: DeadlineEntry | undefined;
  /**
   * The size limit of a response message. It defaults to the connection's limit, and may be changed before the first
   * request is sent.
   */
  messageBytesMax: number;
  readonly #client: ClientCallCarrier;
  readonly #listener: CallListener;
  readonly #head: PreparedBlock;
  readonly #timeout: string | undefined;
  #reader: MessageReader | undefined;
  #replyHead: ResponseHead | undefined;
  #opened = false;
  #halfClosed = false;
  #finished = false;
  #wantsDrain = false;
  #windowBytes: number;

  constructor(client: ClientCallCarrier, head: PreparedBlock, timeout: string | undefined, listener: CallListener) {
    super(client, 0);
    this.messageBytesMax = client.limits.messageBytesMax;
    this.#client = client;
    this.#listener = listener;
    this.#head = head;
    this.#timeout = timeout;
    this.#windowBytes = client.limits.streamWindowBytes;
  }

  get finished(): boolean {
    return this.#finished;
  }

  /** Called once the connection has assigned the stream ID. Sends the request headers and any queued messages. */
  open(): void {
    const client = this.#client;
    this.#opened = true;
    this.sendWindow = client.peer.initialWindowBytes;
    const block =
      this.#timeout === undefined
        ? client.encoder.encodePrepared(this.#head)
        : client.encoder.encodePreparedWith(this.#head, "grpc-timeout", this.#timeout);
    client.writeHeaderBlock(this.id, block, false);
    if (this.hasQueue) client.schedule(this);
  }

  /** Sends one message. Returns false when the caller should wait for onDrain before sending more. */
  send(...parts: Uint8Array[]): boolean {
    this.#write(parts, false);
    if (this.queuedBytes < this.http2.limits.sendHighWaterBytes) return true;
    this.#wantsDrain = true;
    return false;
  }

  /** Sends the last message and half-closes the call. */
  sendLast(...parts: Uint8Array[]): void {
    this.#write(parts, true);
  }

  #write(parts: readonly Uint8Array[], last: boolean): void {
    if (this.#finished || this.#halfClosed) return;
    let bytes = 0;
    for (let i = 0; i < parts.length; i++) bytes += parts[i]!.length;
    if (last) this.#halfClosed = true;
    if (this.#opened) {
      if (writeMessage(this, parts, bytes, last)) this.#client.streamLocallyEnded(this);
    } else {
      queueMessage(this, parts, bytes);
      if (last) this.queueEnd();
    }
  }

  /** Tells the server that no more messages follow. */
  halfClose(): void {
    if (this.#finished || this.#halfClosed) return;
    this.#halfClosed = true;
    if (!this.#opened) {
      this.queueEnd();
    } else if (this.hasQueue) {
      this.queueEnd();
      this.http2.schedule(this);
    } else {
      this.writeEnd();
    }
  }

  /** Cancels the call: resets the stream, and reports Canceled to the listener. */
  cancel(message = "context canceled"): void {
    this.#giveUp(GrpcCode.Canceled, message);
  }

  #giveUp(code: GrpcCode, message: string): void {
    if (this.#finished) return;
    if (this.#opened) this.http2.abandonStream(this, Http2ErrorCode.Cancel);
    else this.#client.withdraw(this);
    this.#finish(code, message, NO_FIELDS, !this.#opened);
  }

  onDeadline(): void {
    this.#giveUp(GrpcCode.DeadlineExceeded, DEADLINE_EXCEEDED);
  }

  pauseReceiving(): void {
    this.pauseCredit();
  }

  resumeReceiving(): void {
    this.resumeCredit();
  }

  /**
   * Doubles the receive window with each round trip, up to grpc-go's maximum. A call that is paused early keeps its
   * small window.
   */
  protected override growWindow(takenBytes: number): number {
    const bytes = Math.max(0, Math.min(takenBytes, WINDOW_BYTES_MAX - this.#windowBytes));
    this.#windowBytes += bytes;
    return bytes;
  }

  protected writeEnd(): void {
    this.#client.writeDataEnd(this.id);
    this.#client.streamLocallyEnded(this);
  }

  protected onQueueShrunk(): void {
    if (!this.#wantsDrain || this.queuedBytes * 4 > this.http2.limits.sendHighWaterBytes) return;
    this.#wantsDrain = false;
    this.#listener.onDrain?.();
  }

  // ---- response -----------------------------------------------------------------------------------------------------

  /** Handles a received header block: the response headers, or the trailers if `last` is true. */
  onHead(head: ResponseHead, last: boolean): void {
    if (this.#finished) return;
    if (this.#replyHead === undefined && (head.httpStatus < 100 || head.httpStatus >= 200)) {
      this.#onFirstHead(head, last);
    } else if (last) {
      this.#onTrailers(head);
    } else if (this.#replyHead !== undefined || head.httpStatus === 101) {
      this.#refuse(GrpcCode.Internal, "received a second header frame without end of stream");
    }
    // Any other 1xx response is informational and is ignored. The real headers follow.
  }

  #onFirstHead(head: ResponseHead, last: boolean): void {
    this.#replyHead = head;
    if (head.code !== undefined && last) {
      this.#finishBy(head);
    } else if (head.httpStatus !== 200) {
      const code = head.httpStatus < 0 ? GrpcCode.Internal : codeOfHttpStatus(head.httpStatus);
      this.#refuse(code, `unexpected HTTP status code received from server: ${head.httpStatus}`);
    } else if (!head.isGrpc && this.#listener.isPlain !== true) {
      this.#refuse(GrpcCode.Unknown, "transport: received unexpected content-type");
    } else if (last) {
      this.#finish(GrpcCode.Internal, WITHOUT_TRAILERS, NO_FIELDS, false);
    } else {
      this.#listener.onHeaders?.(head.fields);
    }
  }

  #onTrailers(head: ResponseHead): void {
    if (this.#reader?.incomplete) this.#finish(GrpcCode.Internal, "unexpected EOF", NO_FIELDS, false);
    else if (head.code === undefined) this.onRemoteEnd();
    else this.#finishBy(head);
  }

  #finishBy(head: ResponseHead): void {
    this.#finish(head.code!, head.message, head.fields, false);
  }

  /** Resets the stream and fails the call because the response is invalid. */
  #refuse(code: GrpcCode, message: string): void {
    this.http2.abandonStream(this, Http2ErrorCode.Cancel);
    this.#finish(code, message, NO_FIELDS, false);
  }

  onData(bytes: Uint8Array, start: number, end: number): void {
    if (this.#finished) return;
    if (this.#replyHead === undefined) {
      this.#refuse(GrpcCode.Internal, "received DATA before headers");
      return;
    }
    const length = end - start;
    const reader = this.#reader;
    if (this.#listener.onBody !== undefined) this.#listener.onBody(bytes.subarray(start, end));
    else if (
      reader === undefined &&
      length >= ENVELOPE_BYTES &&
      bytes[start] === 0 &&
      (bytes[start + 1]! << 24) + (bytes[start + 2]! << 16) + (bytes[start + 3]! << 8) + bytes[start + 4]! ===
        length - ENVELOPE_BYTES &&
      length - ENVELOPE_BYTES <= this.messageBytesMax
    ) {
      this.takeMessage(0, bytes.subarray(start + ENVELOPE_BYTES, end));
    } else {
      const gathering = reader ?? new MessageReader(this.messageBytesMax, REPLY_GROWTH);
      this.#reader = gathering;
      gathering.push(bytes, start, end, this);
      // Drop the reassembly state between messages. The next frame probably holds one whole message, and then needs no
      // reassembly.
      if (!gathering.incomplete) this.#reader = undefined;
      else if (!this.#finished) this.#listener.onPartialMessage?.();
    }
    this.credit(length);
  }

  takeMessage(format: number, message: Uint8Array): boolean {
    if (format !== 0) {
      this.#refuse(GrpcCode.Internal, "grpc: compressed flag set with identity or empty encoding");
      return false;
    }
    try {
      this.#listener.onMessage(isReassembled(message) ? message : this.#client.messageMemory.copy(message));
    } catch (error) {
      if (!(error instanceof ProtoError)) throw error;
      if (!this.#finished) this.#refuse(GrpcCode.Internal, malformedReply(error));
    }
    return !this.#finished;
  }

  refuseOversizedMessage(messageBytes: number): void {
    const max = this.messageBytesMax;
    this.#refuse(GrpcCode.ResourceExhausted, `grpc: received message larger than max (${messageBytes} vs. ${max})`);
  }

  onRemoteEnd(): void {
    // END_STREAM arrived without a gRPC status, which is an error unless the response is plain HTTP.
    if (this.#finished) return;
    if (this.#listener.isPlain === true) this.#finish(GrpcCode.OK, "", NO_FIELDS, false);
    else this.#finish(GrpcCode.Internal, WITHOUT_TRAILERS, NO_FIELDS, false);
  }

  onAborted(errorCode: number): void {
    if (this.#finished) return;
    if (this.#client.failure !== undefined) {
      this.#finish(GrpcCode.Unavailable, this.#client.failure, NO_FIELDS, false);
      return;
    }
    // The server cancels the stream at the call's deadline, and its reset may arrive before our own timer fires.
    if (errorCode === Http2ErrorCode.Cancel && this.#client.deadlines.isOver(this)) {
      this.#finish(GrpcCode.DeadlineExceeded, DEADLINE_EXCEEDED, NO_FIELDS, false);
      return;
    }
    const code = codeOfReset(errorCode);
    this.#finish(
      code,
      `stream terminated by RST_STREAM with error code: ${ERROR_NAMES[errorCode] ?? errorCode}`,
      NO_FIELDS,
      errorCode === Http2ErrorCode.RefusedStream,
    );
  }

  /** Fails a call that was never sent, or that the server's GOAWAY reports as not processed. */
  onUnprocessed(message: string): void {
    if (!this.#finished) this.#finish(GrpcCode.Unavailable, message, NO_FIELDS, true);
  }

  #finish(code: GrpcCode, message: string, trailers: readonly string[], unprocessed: boolean): void {
    this.#finished = true;
    if (this.deadlineSlot >= 0) this.#client.deadlines.remove(this);
    if (!this.closed && this.#opened && !this.localEnded) {
      // The call has finished, so the server does not need the rest of our request stream.
      this.http2.abandonStream(this, Http2ErrorCode.Cancel);
    }
    this.#listener.onEnd({ code, message, trailers, unprocessed });
  }
}

/**
 * The buffer in which a response is reassembled may be 256 times as large as the bytes received so far, because a
 * response's announced size is trusted more than a request's. So one full frame (16 KiB) allows a buffer of 4 MiB, and
 * the next reallocation one of 1 GiB.
 */
const REPLY_GROWTH = { growth: 256 };
const NO_FIELDS: readonly string[] = [];
const DEADLINE_EXCEEDED = "context deadline exceeded";
const WITHOUT_TRAILERS = "server closed the stream without sending trailers";
const ERROR_NAMES: readonly string[] = [
  "NO_ERROR",
  "PROTOCOL_ERROR",
  "INTERNAL_ERROR",
  "FLOW_CONTROL_ERROR",
  "SETTINGS_TIMEOUT",
  "STREAM_CLOSED",
  "FRAME_SIZE_ERROR",
  "REFUSED_STREAM",
  "CANCEL",
  "COMPRESSION_ERROR",
  "CONNECT_ERROR",
  "ENHANCE_YOUR_CALM",
  "INADEQUATE_SECURITY",
  "HTTP_1_1_REQUIRED",
];
