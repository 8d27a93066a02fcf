/** A snapshot file as the source of a restore. A compressed one needs no space outside the data directory. */
import { withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { copySnapshot, openSnapshot, stripHash } from "../../offline/snapshot/snapshot-copy.ts";
import { identifySnapshot } from "../../offline/snapshot/snapshot-format.ts";
import { unpackSnapshot } from "../../offline/snapshot/unpack.ts";
import { restoreMember } from "./restore-member.ts";
import type { NamedByFlags, Restored, RestoreSource } from "./restore-options.ts";

export function snapshotSource(fileSystem: FileSystem, path: string, skipHashCheck = false): RestoreSource {
  return {
    async check() {
      if ((await identifySnapshot(fileSystem, path)) === undefined)
        await (await openSnapshot(fileSystem, path, skipHashCheck)).file.close();
    },
    async fill(target) {
      const compression = await identifySnapshot(fileSystem, path);
      if (compression === undefined) {
        const source = await openSnapshot(fileSystem, path, skipHashCheck);
        return await withClosing(source.file, () => copySnapshot(fileSystem, source, target));
      }
      await unpackSnapshot(fileSystem, { path, compression }, target);
      await stripHash(fileSystem, target, skipHashCheck);
    },
    origin: (addresses) => ({ kind: "snapshot", addresses }),
  };
}

/** Restores a member from a snapshot file. `overrides` replaces parts of the source. */
export function restoreSnapshot(
  environment: ToolEnvironment,
  options: NamedByFlags & { readonly snapshotPath: string },
  overrides: Partial<RestoreSource> = {},
): Promise<Restored> {
  return restoreMember(environment, options, {
    ...snapshotSource(environment.fileSystem, options.snapshotPath),
    ...overrides,
  });
}
