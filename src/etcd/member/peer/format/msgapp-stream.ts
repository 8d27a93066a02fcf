/**
 * The `msgapp` stream between peers, version 2, which carries MsgApp from a leader to one follower. A message that
 * continues the previous one in the same term is sent as a compact "app entries" frame. That frame has only the entries
 * and the commit index, since both sides know the term and the index.
 *
 *   link heartbeat   | 00 |
 *   app entries      | 01 | count: 8 | (length: 8 | raftpb.Entry)* | commit index: 8 |
 *   message          | 02 | length: 8 | raftpb.Message |
 *
 * All numbers are big-endian. Invariant on both sides: after a frame, `term` and `index` are those of its last entry,
 * or of the message's log position if it has no entries. "App entries" is used only if the message's index and log term
 * equal these, and its log term equals its term.
 * DIVERGES: if a proxy drops whole frames, the two sides disagree on `index`. Our encoder and decoder both guard
 * against that (ADR 0059).
 * Source: etcd server/etcdserver/api/rafthttp/msgappv2_codec.go.
 */

import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import type { ReusedBuffer } from "../../../../base/memory/reused-buffer.ts";
import {
  Entry,
  type Message,
  MessageType,
  putEntry,
  putMessage,
  sizeOfEntry,
  sizeOfMessage,
} from "../../../../base/proto/generated/raft.ts";
import { decodeIfValid } from "../../../../base/proto/proto-error.ts";
import { putUint64 } from "../../../../base/uint64.ts";
import { ByteQueue } from "./byte-queue.ts";
import { decodePeerMessage, isLinkHeartbeat, isSafeEntry, LINK_HEARTBEAT, MESSAGE_BYTES_MAX } from "./peer-message.ts";
import type { StreamDecoder, StreamEncoder } from "./stream-codec.ts";

const Frame = { linkHeartbeat: 0, appEntries: 1, message: 2 } as const;

/**
 * The maximum number of entries in one frame. Real frames have far fewer, as Raft sends at most 1 MiB of entries at a
 * time.
 */
const ENTRIES_MAX = 1 << 20;
/**
 * While a leader lacks an acknowledgement, it repeats an empty append with each heartbeat (100 ms). An "app entries"
 * frame has no index, so after a lost frame the follower would keep acknowledging the wrong entry. Our encoder
 * therefore sends a full message after a few repeats. etcd's never does, so our decoder fails the stream after many.
 */
const SENT_REPEATS_MAX = 5;
const RECEIVED_REPEATS_MAX = 50;

export class MsgAppStreamEncoder implements StreamEncoder {
  #term = 0;
  #index = 0;
  #commit = 0;
  #repeats = 0;

  encode(messages: readonly Message[], memory?: ReusedBuffer): Uint8Array {
    // The first pass chooses each message's frame type and adds up the sizes. The second pass writes the bytes.
    const frames: number[] = [];
    const sizes: number[] = [];
    let total = 0;
    for (const message of messages) {
      const frame = this.#frameOf(message);
      frames.push(frame);
      total += 1;
      if (frame === Frame.message) {
        const size = sizeOfMessage(message);
        sizes.push(size);
        total += 8 + size;
      } else if (frame === Frame.appEntries) {
        total += 16;
        for (const entry of message.entries) {
          const size = sizeOfEntry(entry);
          sizes.push(size);
          total += 8 + size;
        }
      }
    }
    const bytes = memory?.take(total) ?? new Uint8Array(total);
    let at = 0;
    let next = 0;
    for (let i = 0; i < messages.length; i++) {
      const message = messages[i]!;
      const frame = frames[i]!;
      bytes[at++] = frame;
      if (frame === Frame.message) {
        const size = sizes[next++]!;
        at = putUint64(bytes, at, size) + size;
        putMessage(message, bytes, at);
      } else if (frame === Frame.appEntries) {
        at = putUint64(bytes, at, message.entries.length);
        for (const entry of message.entries) {
          const size = sizes[next++]!;
          at = putUint64(bytes, at, size) + size;
          putEntry(entry, bytes, at);
        }
        at = putUint64(bytes, at, message.commit);
      }
    }
    return bytes;
  }

  #frameOf(message: Message): number {
    if (isLinkHeartbeat(message)) return Frame.linkHeartbeat;
    const { entries } = message;
    this.#repeats = entries.length === 0 && message.commit === this.#commit ? this.#repeats + 1 : 0;
    this.#commit = message.commit;
    const continues = this.#index === message.index && this.#term === message.logTerm;
    if (continues && message.logTerm === message.term && this.#repeats <= SENT_REPEATS_MAX) {
      this.#index += entries.length;
      return Frame.appEntries;
    }
    this.#term = message.term;
    this.#index = entries.length > 0 ? entries[entries.length - 1]!.index : message.index;
    return Frame.message;
  }
}

/** The decoder's state: the part of the stream that it expects next. */
const DecoderState = { frame: 0, count: 1, entryLength: 2, entry: 3, commit: 4, messageLength: 5, message: 6 } as const;
type DecoderState = (typeof DecoderState)[keyof typeof DecoderState];

export class MsgAppStreamDecoder implements StreamDecoder {
  readonly #local: bigint;
  readonly #remote: bigint;
  readonly #queue = new ByteQueue();
  #term = 0;
  #index = 0;
  #state: DecoderState = DecoderState.frame;
  /** The size in bytes of the entry or message being read. */
  #size = 0;
  /** The entries read so far from the current frame. */
  #entries: Entry[] = [];
  /** How many entries of the current frame are still to be read. */
  #missing = 0;
  /** The total size of the current frame's entries so far. */
  #frameBytes = 0;
  /** The commit index of the last "app entries" frame. */
  #commit = 0;
  /** How many "app entries" frames in a row had no entries and the same commit index. */
  #repeats = 0;

  /**
   * "App entries" frames carry no sender or recipient, so the decoder fills in the stream's `remote` and `local` member
   * IDs.
   */
  constructor(local: bigint, remote: bigint) {
    this.#local = local;
    this.#remote = remote;
  }

  push(chunk: Uint8Array, out: Message[]): string | undefined {
    const queue = this.#queue;
    queue.push(chunk);
    for (;;) {
      switch (this.#state) {
        case DecoderState.frame: {
          if (queue.length < 1) return undefined;
          const frame = queue.takeByte();
          if (frame === Frame.linkHeartbeat) out.push(LINK_HEARTBEAT);
          else if (frame === Frame.appEntries) this.#state = DecoderState.count;
          else if (frame === Frame.message) this.#state = DecoderState.messageLength;
          else return `failed to parse type ${frame} in msgappv2 stream`;
          break;
        }
        case DecoderState.count: {
          if (queue.length < 8) return undefined;
          const count = queue.takeUint64();
          if (count < 0 || count > ENTRIES_MAX) return "too many entries in one message";
          this.#entries = [];
          this.#missing = count;
          this.#frameBytes = 0;
          this.#state = count === 0 ? DecoderState.commit : DecoderState.entryLength;
          break;
        }
        case DecoderState.entryLength: {
          if (queue.length < 8) return undefined;
          const size = queue.takeUint64();
          if (size < 0 || size > MESSAGE_BYTES_MAX - this.#frameBytes) return "error limit exceeded";
          this.#frameBytes += size;
          this.#size = size;
          this.#state = DecoderState.entry;
          break;
        }
        case DecoderState.entry: {
          if (queue.length < this.#size) return undefined;
          const entry = decodeIfValid(Entry, queue.take(this.#size));
          if (entry === undefined || !isSafeEntry(entry)) return "malformed entry";
          this.#entries.push(entry);
          this.#missing--;
          this.#state = this.#missing === 0 ? DecoderState.commit : DecoderState.entryLength;
          break;
        }
        case DecoderState.commit: {
          if (queue.length < 8) return undefined;
          const commit = queue.takeUint64();
          if (commit < 0) return "a commit index exceeds 2^53";
          const loss = this.#checkContinuation(commit);
          if (loss !== undefined) return loss;
          out.push(this.#continuation(commit));
          this.#state = DecoderState.frame;
          break;
        }
        case DecoderState.messageLength: {
          if (queue.length < 8) return undefined;
          const size = queue.takeUint64();
          if (size < 0 || size > MESSAGE_BYTES_MAX) return "error limit exceeded";
          this.#size = size;
          this.#state = DecoderState.message;
          break;
        }
        case DecoderState.message: {
          if (queue.length < this.#size) return undefined;
          const decoded = decodePeerMessage(queue.take(this.#size));
          if (!decoded.ok) return decoded.reason;
          const { message } = decoded;
          this.#repeats = 0;
          this.#term = message.term;
          this.#index = message.entries.at(-1)?.index ?? message.index;
          out.push(message);
          this.#state = DecoderState.frame;
        }
      }
    }
  }

  /** Returns an error message if this "app entries" frame suggests that earlier frames were lost. */
  #checkContinuation(commit: number): string | undefined {
    const first = this.#entries[0];
    if (first !== undefined && (first.index !== this.#index + 1 || first.term !== this.#term))
      return `entry ${first.index} of term ${first.term} does not continue entry ${this.#index} of term ${this.#term}`;
    this.#repeats = first === undefined && commit === this.#commit ? this.#repeats + 1 : 0;
    this.#commit = commit;
    return this.#repeats > RECEIVED_REPEATS_MAX ? `the leader keeps asking about entry ${this.#index}` : undefined;
  }

  #continuation(commit: number): Message {
    const entries = this.#entries;
    const index = this.#index;
    this.#index += entries.length;
    this.#entries = [];
    return {
      type: MessageType.MsgApp,
      to: this.#local,
      from: this.#remote,
      term: this.#term,
      logTerm: this.#term,
      index,
      entries,
      commit,
      snapshot: undefined,
      reject: false,
      rejectHint: 0,
      context: EMPTY_BYTES,
      vote: 0n,
      responses: [],
    };
  }
}
