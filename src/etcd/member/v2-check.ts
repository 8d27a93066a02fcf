/**
 * Prevents a member from silently dropping keys of etcd's v2 API. `v2-keys.ts` counts the keys and decides what to do.
 */

import { withClosing } from "../../base/io/closing.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import type { Logger } from "../../base/io/logger.ts";
import { problem } from "../../base/remedy/problem.ts";
import { BootstrapError } from "../disk/bootstrap-error.ts";
import { crc32c } from "../disk/crc32c.ts";
import { decodeSnapshotFile, snapshotFileName } from "../disk/snap/format/snapshot-file.ts";
import { entryBatches } from "../disk/wal/outlined-entries.ts";
import type { IntactLog } from "../disk/wal/wal-check.ts";
import { loadClusterVersion } from "../state/membership/membership-store.ts";
import { V2Keys, v2KeysAction } from "../state/membership/v2-keys.ts";
import type { BackendReader } from "../state/mvcc/backend.ts";
import type { MemberEnvironment } from "./member-environment.ts";

/**
 * Warns or refuses to start if the data has v2 keys. Call this before the member applies entries or takes a snapshot.
 * Rejects with BootstrapError. Reads no files if the cluster version is 3.7 or newer.
 */
export async function checkV2Keys(
  { config, dirs, fileSystem, logger }: Pick<MemberEnvironment, "config" | "dirs" | "fileSystem" | "logger">,
  backend: BackendReader,
  { start: { index, term }, contents }: Pick<IntactLog, "start" | "contents">,
): Promise<void> {
  const clusterVersion = loadClusterVersion(backend);
  if (clusterVersion !== undefined && clusterVersion.minor >= 7) return;
  const data = index > 0 ? await snapshotData(fileSystem, `${dirs.snap}/${snapshotFileName(term, index)}`) : undefined;
  const keys = new V2Keys(data);
  for await (const entries of entryBatches(fileSystem, contents.log)) keys.apply(entries);
  const { count } = keys;
  const action = v2KeysAction(count, config.v2Deprecation, clusterVersion);
  if (action === "warn") warnOfV2Keys(logger, count);
  if (action === "refuse")
    throw new BootstrapError(
      `detected disallowed custom content in v2store for stage --v2-deprecation=write-only: ${dirs.root} has up to ` +
        `${count} key(s) of the v2 API, which a start would drop for good`,
      {
        problem: problem(
          "the data directory has keys of the v2 API",
          "Start the previous etcd on it with --enable-v2, copy the keys that you need to v3, and delete them. To drop them instead, add `--v2-deprecation=write-only-drop-data`.",
        ),
      },
    );
}

export function warnOfV2Keys(logger: Logger, count: number): void {
  if (count === 0) return;
  logger.warn("dropping the keys of the v2 API; going back to an older etcd will not bring them back", {
    "v2-keys": count,
  });
}

async function snapshotData(fileSystem: FileSystem, path: string): Promise<Uint8Array | undefined> {
  const found = await fileSystem.stat(path);
  if (found === undefined) return undefined;
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    const bytes = new Uint8Array(found.size);
    await file.read(bytes, 0);
    return decodeSnapshotFile(bytes, crc32c)?.data;
  });
}
