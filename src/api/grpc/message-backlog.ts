/**
 * Encoded messages that wait, in order. They take about their own bytes: decoded, or each as an array, they could take
 * twenty times as much of the heap.
 */
import { GrowingBytes } from "../../base/memory/growing-bytes.ts";
import { writeUint32 } from "../../proto/field.ts";
import { Reader } from "../../proto/reader.ts";
import { sizeOfDelimited } from "../../proto/writer.ts";

export class MessageBacklog {
  /** Each behind its length. */
  readonly #messages: GrowingBytes = new GrowingBytes();

  get isEmpty(): boolean {
    return this.#messages.bytes.length === 0;
  }

  get heldBytes(): number {
    return this.#messages.heldBytes;
  }

  /** Keeps a copy. */
  push(message: Uint8Array): void {
    const delimited = new Uint8Array(sizeOfDelimited(message.length));
    delimited.set(message, writeUint32(message.length, delimited, 0));
    this.#messages.append(delimited);
  }

  /** Takes the oldest one, which there must be. */
  shift(): Uint8Array {
    const { bytes } = this.#messages;
    const reader = new Reader(bytes, 0, bytes.length);
    const message = reader.bytesView();
    this.#messages.drop(reader.at);
    return message;
  }
}
