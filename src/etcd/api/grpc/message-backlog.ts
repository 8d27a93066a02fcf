/**
 * A FIFO queue of encoded messages in one buffer. It needs little more memory than the messages' bytes. Decoded
 * messages, or one array per message, could need twenty times as much heap.
 */
import { GrowingBytes } from "../../../base/memory/growing-bytes.ts";
import { writeUint32 } from "../../../base/proto/field.ts";
import { Reader } from "../../../base/proto/reader.ts";
import { sizeOfDelimited } from "../../../base/proto/writer.ts";

export class MessageBacklog {
  /** The queued messages, each prefixed with its length. */
  readonly #messages: GrowingBytes = new GrowingBytes();

  get isEmpty(): boolean {
    return this.#messages.bytes.length === 0;
  }

  get heldBytes(): number {
    return this.#messages.heldBytes;
  }

  /** Appends a copy of the message. */
  push(message: Uint8Array): void {
    const delimited = new Uint8Array(sizeOfDelimited(message.length));
    delimited.set(message, writeUint32(message.length, delimited, 0));
    this.#messages.append(delimited);
  }

  /** Removes and returns the oldest message. The queue must not be empty. */
  shift(): Uint8Array {
    const { bytes } = this.#messages;
    const reader = new Reader(bytes, 0, bytes.length);
    const message = reader.bytesView();
    this.#messages.drop(reader.at);
    return message;
  }
}
