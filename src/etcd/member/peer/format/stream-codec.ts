/** The encoder and decoder interfaces of both stream types between peers, `message` and `msgapp`. */
import type { ReusedBuffer } from "../../../../base/memory/reused-buffer.ts";
import type { Message } from "../../../../base/proto/generated/raft.ts";

export interface StreamEncoder {
  /** Encodes the messages in order into one buffer. The encoder's state assumes that they are then sent. */
  encode(messages: readonly Message[], memory?: ReusedBuffer): Uint8Array;
}

export interface StreamDecoder {
  /**
   * Parses the next chunk, and appends the completed messages to `out`. Returns an error message if the stream is
   * malformed; the decoder is then unusable. Messages hold views of the chunks, so the caller must not modify a pushed
   * chunk. Memory grows only with the bytes received, never with a declared length.
   */
  push(chunk: Uint8Array, out: Message[]): string | undefined;
}
