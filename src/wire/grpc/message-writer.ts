/**
 * Writes gRPC messages to a stream: directly into the connection's output buffer if flow control allows, and otherwise
 * into the stream's send queue.
 */
import { SHARED_BYTES_MAX } from "../../base/memory/byte-slab.ts";
import { FrameFlag } from "../http2/format/frame.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { BY_REFERENCE_BYTES, copyInto } from "../socket/socket-output.ts";
import { ENVELOPE_BYTES, writeEnvelope } from "./format/envelope.ts";

/**
 * Writes or queues one message that consists of `parts`, with a total size of `bytes`. With `last`, the message ends
 * the stream's sending side. Returns true if END_STREAM was written immediately.
 */
export function writeMessage(stream: Http2Stream, parts: readonly Uint8Array[], bytes: number, last: boolean): boolean {
  const http2 = stream.http2;
  const total = bytes + ENVELOPE_BYTES;
  if (stream.hasQueue || !http2.canSend(stream, total)) {
    queueMessage(stream, parts, bytes);
    if (last) stream.queueEnd();
    http2.schedule(stream);
    return false;
  }
  const output = http2.output;
  http2.beginData(stream.id, total, last ? FrameFlag.EndStream : 0);
  output.reserve(ENVELOPE_BYTES);
  output.at = writeEnvelope(output.buffer, output.at, bytes);
  for (let i = 0; i < parts.length; i++) {
    const part = parts[i]!;
    if (part.length >= BY_REFERENCE_BYTES) {
      output.append(part);
    } else {
      output.reserve(part.length);
      copyInto(output.buffer, output.at, part);
      output.at += part.length;
    }
  }
  stream.sendWindow -= total;
  http2.sendWindow -= total;
  http2.queueFlush();
  return last;
}

/**
 * Queues a message with its length prefix. A server copies a small first part, because it may be a view of a shared 64
 * KiB buffer. A slow client would keep that whole buffer alive, while the memory accounting counts only the view's
 * length. Later parts are not copied, because they may be queued for many clients.
 */
export function queueMessage(stream: Http2Stream, parts: readonly Uint8Array[], bytes: number): void {
  const first = parts[0];
  const isCopied = first !== undefined && first.length <= SHARED_BYTES_MAX && stream.http2.account !== undefined;
  const head = new Uint8Array(ENVELOPE_BYTES + (isCopied ? first.length : 0));
  writeEnvelope(head, 0, bytes);
  if (isCopied) head.set(first, ENVELOPE_BYTES);
  stream.enqueue(head);
  for (let i = isCopied ? 1 : 0; i < parts.length; i++) stream.enqueue(parts[i]!);
}

/** Writes or queues `run`, a batch of consecutive length-prefixed messages, as one DATA frame. The bytes are copied. */
export function writeRun(stream: Http2Stream, run: Uint8Array, messages: number): void {
  const http2 = stream.http2;
  const bytes = run.length;
  if (stream.hasQueue || !http2.canSend(stream, bytes)) {
    stream.enqueue(run.slice());
    http2.schedule(stream);
    return;
  }
  const output = http2.output;
  http2.beginData(stream.id, bytes, 0, messages);
  output.reserve(bytes);
  output.buffer.set(run, output.at);
  output.at += bytes;
  stream.sendWindow -= bytes;
  http2.sendWindow -= bytes;
  http2.queueFlush();
}
