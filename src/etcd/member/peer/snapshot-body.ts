/**
 * Parses the body of a `/raft/snapshot` request as it arrives:
 *
 *   size:uint64 big-endian   message: raftpb.Message, `size` bytes   the database, to the end
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ByteQueue } from "./format/byte-queue.ts";
import { type DecodedMessage, decodePeerMessage, SNAPSHOT_MESSAGE_BYTES_MAX } from "./format/peer-message.ts";

/** The endpoint to which members post snapshots. */
export const SNAPSHOT_PATH = "/raft/snapshot";
/**
 * etcd-ts senders announce the database's size in this header, which etcd ignores. It also promises that the body never
 * pauses for long (`steadyBody` in snapshot-sender.ts).
 */
export const DATABASE_BYTES_HEADER = "x-etcd-ts-database-bytes";

export class SnapshotBody {
  readonly #chunks: AsyncIterator<Uint8Array>;
  readonly #queue = new ByteQueue();
  messageBytes = 0;

  constructor(chunks: AsyncIterable<Uint8Array>) {
    this.#chunks = chunks[Symbol.asyncIterator]();
  }

  async message(): Promise<DecodedMessage> {
    try {
      if (!(await this.#has(8))) return { ok: false, reason: "unexpected EOF" };
      const size = this.#queue.takeUint64();
      if (size < 0 || size > SNAPSHOT_MESSAGE_BYTES_MAX) return { ok: false, reason: "rafthttp: error limit exceeded" };
      if (!(await this.#has(size))) return { ok: false, reason: "unexpected EOF" };
      this.messageBytes = size;
      return decodePeerMessage(this.#queue.take(size));
    } catch (error) {
      return { ok: false, reason: reasonOf(error) };
    }
  }

  /** Yields the database that follows the message. Throws at the end if its size differs from `announcedBytes`. */
  async *rest(announcedBytes?: number): AsyncGenerator<Uint8Array, void, void> {
    let bytes = this.#queue.length;
    try {
      yield* this.#queue.takeRest();
      for (;;) {
        const next = await this.#chunks.next();
        if (next.done === true) break;
        bytes += next.value.length;
        yield next.value;
      }
      if (bytes !== (announcedBytes ?? bytes))
        throw new Error(`received ${bytes} bytes of a database of ${announcedBytes} bytes`);
    } finally {
      await this.leave();
    }
  }

  /** Stops reading the body. */
  async leave(): Promise<void> {
    this.#queue.clear();
    await this.#chunks.return?.(undefined);
  }

  async #has(count: number): Promise<boolean> {
    while (this.#queue.length < count) {
      const next = await this.#chunks.next();
      if (next.done === true) return false;
      // Copy the chunk, because it is valid only until the next is requested, and the queue retains it.
      this.#queue.push(next.value.slice());
    }
    return true;
  }
}
