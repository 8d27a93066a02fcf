/**
 * Decides which writes begin with a sync mark (`codec/wal/sync-mark.ts`): the first one that begins in each block after
 * a segment's first. More marks would expose no more lost blocks.
 *
 * A mark is true because each batch of the encoder is one write, a write begins only after the previous one is durable,
 * and opening a log makes it durable. None of that holds with `--unsafe-no-fsync`, which therefore writes no marks.
 */
import type { RecordEncoder } from "../../codec/wal/record-encoder.ts";
import { encodeSyncMark } from "../../codec/wal/sync-mark.ts";
import { BLOCK_BYTES } from "../../io/file-system.ts";
import type { WalOptions } from "./wal-options.ts";

export class SyncMarker {
  readonly #encoder: RecordEncoder;
  readonly #isEnabled: boolean;
  #key: number;
  #nextOffset: number;

  /** `key`: of the segment that is continued; 0 if it has none yet. */
  constructor(encoder: RecordEncoder, key: number, { noSync }: Pick<WalOptions, "noSync">) {
    this.#encoder = encoder;
    this.#isEnabled = noSync !== true;
    this.#key = key;
    this.#nextOffset = BLOCK_BYTES;
  }

  /** The encoder's next record is the first of a segment. */
  beginSegment(): void {
    this.#key = this.#encoder.crc;
    this.#nextOffset = BLOCK_BYTES;
  }

  /** `offset`: of the encoder's batch in its segment. */
  isDue(offset: number): boolean {
    return offset >= this.#nextOffset && this.#encoder.length === 0 && this.#isEnabled;
  }

  /** To be called before records are encoded. */
  markIfDue(offset: number): void {
    if (!this.isDue(offset)) return;
    this.#key ||= this.#encoder.crc;
    this.#encoder.syncMark(encodeSyncMark({ offset, key: this.#key }));
    this.#nextOffset = offset - (offset % BLOCK_BYTES) + BLOCK_BYTES;
  }
}
