/**
 * The frame and the record of etcd's write-ahead log (etcd server/storage/wal/encoder.go, decoder.go,
 * walpb/record.proto).
 *
 *   file    := frame* (zeros: space not written yet)
 *   frame   := length:u64le record padding
 *   length  := bits 0..55 bytes of the record; bits 56..63 0x80 | bytes of padding, or 0 when there is no padding
 *   record  := 08 type  10 crc:varint32  [1a size:varint data]          walpb.Record
 *   padding := 0..7 zeros, so that a frame is a multiple of 8 bytes and a length never straddles two sectors
 *
 *   type  1 metadata   data = etcdserverpb.Metadata, opaque here; the same in every file
 *         2 entry      data = raftpb.Entry; a repeated index replaces that entry and drops all later ones
 *         3 state      data = raftpb.HardState; the last one counts
 *         4 crc        no data; crc = the previous file's final CRC (0 in the first file).
 *                      Later in a file, a crc record is a sync mark (`sync-mark.ts`).
 *         5 snapshot   data = walpb.Snapshot {index, term, conf_state}
 *
 * `crc` is the running CRC32C over the data of all records since the start of the WAL. A file's crc record carries it
 * over from the previous file. Each file starts with a crc record and a metadata record. Next comes snapshot {0, 0} in
 * the first file, and the hard state (if there is one) in later files.
 *
 * Example, the start of a first file: 04000000 00000084 0804 1000 00000000 is length 4 with 4 bytes of padding, type 4,
 * crc 0.
 */

export const RecordType = { Metadata: 1, Entry: 2, State: 3, Crc: 4, Snapshot: 5 } as const;
export type RecordType = (typeof RecordType)[keyof typeof RecordType];

export const FRAME_LENGTH_BYTES = 8;
/** The unit that a disk writes atomically. */
export const SECTOR_BYTES = 512;
/** The maximum size of the record header, which precedes the data: `08 type 10 crc(1..5) 1a size(1..5)`. */
export const RECORD_HEAD_BYTES_MAX = 14;

/** Returns the number of padding bytes after a record of `recordBytes`. */
export function paddingBytes(recordBytes: number): number {
  return -recordBytes & 7;
}
