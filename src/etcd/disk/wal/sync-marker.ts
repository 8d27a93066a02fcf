/**
 * Decides which WAL writes start with a sync mark (`sync-mark.ts`), a record that says that all earlier bytes are
 * durable. The first write that starts in each block gets one, except in a segment's first block. More marks would not
 * detect more lost blocks.
 *
 * A mark's claim holds because each batch of the encoder is one write, a write starts only after the previous one is
 * durable, and opening a WAL makes it durable. None of that holds with `--unsafe-no-fsync`, which therefore writes no
 * marks.
 */

import { BLOCK_BYTES } from "../../../base/io/file-system.ts";
import type { RecordEncoder } from "./format/record-encoder.ts";
import { encodeSyncMark } from "./format/sync-mark.ts";
import type { WalOptions } from "./wal-options.ts";

export class SyncMarker {
  readonly #encoder: RecordEncoder;
  readonly #isEnabled: boolean;
  #key: number;
  #nextOffset: number = BLOCK_BYTES;

  /** `key` identifies the sync marks of the segment being continued. It is 0 if the segment has no key yet. */
  constructor(encoder: RecordEncoder, key: number, { noSync }: Pick<WalOptions, "noSync">) {
    this.#encoder = encoder;
    this.#isEnabled = noSync !== true;
    this.#key = key;
  }

  /** Call just before the first record of a new segment is encoded. */
  beginSegment(): void {
    this.#key = this.#encoder.crc;
    this.#nextOffset = BLOCK_BYTES;
  }

  /** True if the next record should be a sync mark. `offset` is where the encoder's batch will start in its segment. */
  isDue(offset: number): boolean {
    return offset >= this.#nextOffset && this.#encoder.length === 0 && this.#isEnabled;
  }

  /** Encodes a sync mark if one is due. Call before encoding records. */
  markIfDue(offset: number): void {
    if (!this.isDue(offset)) return;
    this.#key ||= this.#encoder.crc;
    this.#encoder.syncMark(encodeSyncMark({ offset, key: this.#key }));
    this.#nextOffset = offset - (offset % BLOCK_BYTES) + BLOCK_BYTES;
  }
}
