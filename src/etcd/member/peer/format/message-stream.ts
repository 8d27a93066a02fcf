/**
 * The `message` stream between peers: a sequence of length-prefixed Raft messages of any type.
 *
 *   | offset | bytes | what                                     |
 *   |--------|-------|------------------------------------------|
 *   | 0      | 8     | length n, big-endian                     |
 *   | 8      | n     | raftpb.Message                           |
 *
 * Source: etcd server/etcdserver/api/rafthttp/msg_codec.go.
 */
import type { ReusedBuffer } from "../../../../base/memory/reused-buffer.ts";
import { type Message, putMessage, sizeOfMessage } from "../../../../base/proto/generated/raft.ts";
import { putUint64 } from "../../../../base/uint64.ts";
import { ByteQueue } from "./byte-queue.ts";
import { decodePeerMessage, MESSAGE_BYTES_MAX } from "./peer-message.ts";
import type { StreamDecoder, StreamEncoder } from "./stream-codec.ts";

export class MessageStreamEncoder implements StreamEncoder {
  /** Encodes the messages in order into one buffer. */
  encode(messages: readonly Message[], memory?: ReusedBuffer): Uint8Array {
    const sizes: number[] = [];
    let total = 0;
    for (const message of messages) {
      const size = sizeOfMessage(message);
      sizes.push(size);
      total += 8 + size;
    }
    const bytes = memory?.take(total) ?? new Uint8Array(total);
    let at = 0;
    for (let i = 0; i < messages.length; i++) {
      const size = sizes[i]!;
      at = putUint64(bytes, at, size) + size;
      putMessage(messages[i]!, bytes, at);
    }
    return bytes;
  }
}

export class MessageStreamDecoder implements StreamDecoder {
  readonly #queue = new ByteQueue();
  readonly #bytesMax: number;
  /** The length of the message being read, or -1 until its length prefix has arrived. */
  #size = -1;

  constructor(bytesMax: number = MESSAGE_BYTES_MAX) {
    this.#bytesMax = bytesMax;
  }

  push(chunk: Uint8Array, out: Message[]): string | undefined {
    const queue = this.#queue;
    queue.push(chunk);
    for (;;) {
      if (this.#size < 0) {
        if (queue.length < 8) return undefined;
        const size = queue.takeUint64();
        if (size < 0 || size > this.#bytesMax) return "error limit exceeded";
        this.#size = size;
      }
      if (queue.length < this.#size) return undefined;
      const decoded = decodePeerMessage(queue.take(this.#size));
      if (!decoded.ok) return decoded.reason;
      this.#size = -1;
      out.push(decoded.message);
    }
  }
}
