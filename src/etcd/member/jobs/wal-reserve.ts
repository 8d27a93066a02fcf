/**
 * Keeps old WAL segments deletable on a disk that is filling up. On a full disk, a member deletes them to get space for
 * compaction and defragmentation (`SnapshotFiles.freeDiskSpace`). They are only deletable after a Raft snapshot, which
 * cannot be written to a full disk. So while space is low, every new WAL segment triggers a snapshot.
 */

import { ignoreFileError } from "../../../base/io/discard.ts";
import { SEGMENT_BYTES } from "../../disk/wal/wal-options.ts";
import type { MemberHost } from "../member-host.ts";
import type { Job } from "../upkeep/job.ts";

/**
 * Space is low below this many WAL segment sizes. One segment's worth of writes needs one new segment, and up to twice
 * as much in the database.
 */
const SHORT_SEGMENTS = 3;

export interface WalReserveParts {
  readonly wal: { readonly tailFile: unknown };
  readonly snapshots: { force(): void };
  freeDiskBytes(): Promise<number | undefined>;
}

type WalReserveHost = Pick<MemberHost, "config" | "onApplied">;

export function walReserveJob({ config, onApplied }: WalReserveHost, parts: WalReserveParts): Job | undefined {
  if (!config.autoMaintenance) return undefined;
  const shortBytes = SHORT_SEGMENTS * (config.walSegmentBytes ?? SEGMENT_BYTES);
  let tail = parts.wal.tailFile;
  const measure = async (): Promise<void> => {
    if (((await parts.freeDiskBytes()) ?? shortBytes) < shortBytes) parts.snapshots.force();
  };
  const listener = (): void => {
    if (parts.wal.tailFile === tail) return;
    tail = parts.wal.tailFile;
    measure().catch(ignoreFileError);
  };
  return { start: () => void onApplied.add(listener), stop: () => void onApplied.delete(listener) };
}
