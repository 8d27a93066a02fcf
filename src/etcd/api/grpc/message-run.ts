/**
 * Batches small watch responses into one buffer, called a run, for {@link ServerCall.sendRun}. All watch calls share
 * one instance and use it one at a time.
 */
import { ENVELOPE_BYTES, writeEnvelope } from "../../../wire/grpc/format/envelope.ts";
import { RUN_BYTES_MAX, type ServerCall } from "../../../wire/grpc/server-call.ts";
import { writeResponse } from "../../state/watch/response-bytes.ts";
import type { WatchResponse } from "../../state/watch/watch-response.ts";

/** The size of the largest message that fits in a run. */
export const RUN_MESSAGE_BYTES_MAX: number = RUN_BYTES_MAX - ENVELOPE_BYTES;

export class MessageRun {
  readonly #buffer: Uint8Array = new Uint8Array(RUN_BYTES_MAX);
  #at = 0;
  #messages = 0;
  #repeatedEvents = 0;
  #bytesMax = 0;

  /** Starts a run, limited to the free space in the call's send buffer. The first message is accepted regardless. */
  begin(call: ServerCall): void {
    this.#at = 0;
    this.#messages = 0;
    this.#repeatedEvents = 0;
    this.#bytesMax = Math.min(RUN_BYTES_MAX, call.freeSendBytes);
  }

  /** Returns true if a message of this size fits in the run. The size is at most {@link RUN_MESSAGE_BYTES_MAX}. */
  fits(messageBytes: number): boolean {
    return this.#messages === 0 || this.#at + ENVELOPE_BYTES + messageBytes <= this.#bytesMax;
  }

  /** Appends a response that fits. `messageBytes` is the result of `responseSize()` for it. */
  append(response: WatchResponse, headerField: Uint8Array, messageBytes: number): void {
    const at = writeEnvelope(this.#buffer, this.#at, messageBytes);
    writeResponse(this.#buffer, at, response, headerField, messageBytes);
    this.#at = at + messageBytes;
    this.#messages++;
    if (response.deliveredCount > 1) this.#repeatedEvents += response.eventCount;
  }

  /** Sends the run and starts a new one. Returns false if the call's send buffer is full. */
  send(call: ServerCall): boolean {
    const canSendMore =
      this.#messages === 0 || call.sendRun(this.#buffer.subarray(0, this.#at), this.#messages, this.#repeatedEvents);
    this.begin(call);
    return canSendMore;
  }
}
