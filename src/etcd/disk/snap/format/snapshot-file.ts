/**
 * The format of `.snap` files (etcd server/etcdserver/api/snap/snapshotter.go, snappb/snap.proto), and the file names
 * in the snapshot directory.
 *
 *   file := 08 crc:varint32  12 size:varint data          snappb.snapshot
 *   data := raftpb.Snapshot; its data is the v2 store as JSON, for members of version 3.6 and older
 *   crc  := CRC32C of data
 *
 *   <term>-<index>.snap   16 hexadecimal digits each, so the newest sorts last
 *   <index>.snap.db       a database received from the leader
 *   tmp*, *.snap.tmp      temporary files that are still being written
 */

import type { Crc32c } from "../../../../base/crc32c.ts";
import { Snapshot } from "../../../../base/proto/generated/raft.ts";
import { Snapshot as SnapshotEnvelope } from "../../../../base/proto/generated/snap.ts";
import { decodeIfValid } from "../../../../base/proto/proto-error.ts";
import { hex16 } from "../../wal/format/file-name.ts";

export function encodeSnapshotFile(snapshot: Snapshot, crc32c: Crc32c): Uint8Array {
  const data = Snapshot.encode(snapshot);
  return SnapshotEnvelope.encode({ crc: crc32c(data, 0), data });
}

/** Decodes a `.snap` file. Returns undefined if it is corrupt. */
export function decodeSnapshotFile(bytes: Uint8Array, crc32c: Crc32c): Snapshot | undefined {
  const envelope = decodeIfValid(SnapshotEnvelope, bytes);
  if (envelope === undefined || crc32c(envelope.data, 0) !== envelope.crc) return undefined;
  return decodeIfValid(Snapshot, envelope.data);
}

export function snapshotFileName(term: number, index: number): string {
  return `${hex16(term)}-${hex16(index)}.snap`;
}

/** Parses the term and index from a `.snap` file name. Returns undefined for any other name. */
export function parseSnapshotFileName(name: string): { readonly term: number; readonly index: number } | undefined {
  const found = /^([0-9a-f]{16})-([0-9a-f]{16})\.snap$/.exec(name);
  if (found === null) return undefined;
  const term = Number.parseInt(found[1]!, 16);
  const index = Number.parseInt(found[2]!, 16);
  return Number.isSafeInteger(term) && Number.isSafeInteger(index) ? { term, index } : undefined;
}

export function databaseFileName(index: number): string {
  return `${hex16(index)}.snap.db`;
}

/** Parses the index from a `.snap.db` file name. Returns undefined for any other name. */
export function parseDatabaseFileName(name: string): number | undefined {
  const found = /^([0-9a-f]{1,16})\.snap\.db$/.exec(name);
  if (found === null) return undefined;
  const index = Number.parseInt(found[1]!, 16);
  return Number.isSafeInteger(index) ? index : undefined;
}
