/** The repairs of a data directory, in `set-aside/repairs.json`. The file outlives the member's ID. */
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import type { Repair, RepairMethod } from "../../core/repair/repair-plan.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { type DataDir, makeDurableDirectory } from "../../storage/data-dir.ts";
import { readSmallFile, writeSmallFile } from "../../storage/small-file.ts";
import { SET_ASIDE_FOLDER } from "../join/set-aside.ts";

export interface RepairRecord {
  readonly repairs: readonly Repair[];
  /** While the WAL's newest snapshot has this index, a start may replay from an earlier one. 0: never. */
  readonly replayTo: number;
}

interface Location {
  readonly fileSystem: FileSystem;
  readonly dirs: DataDir;
}

export function repairRecordPath(dirs: DataDir): string {
  return `${dirs.root}/${SET_ASIDE_FOLDER}/repairs.json`;
}

/** A damaged record counts as none. */
export async function loadRepairRecord({ fileSystem, dirs }: Location): Promise<RepairRecord> {
  const parsed = parseBigJson((await readSmallFile(fileSystem, repairRecordPath(dirs))) ?? "");
  if (!parsed.ok || !isJsonObject(parsed.value)) return { repairs: [], replayTo: 0 };
  const { repairs, replayTo } = parsed.value;
  return {
    repairs: (Array.isArray(repairs) ? (repairs as readonly ParsedJson[]) : []).flatMap((item) =>
      isJsonObject(item) && typeof item.timeMs === "number" && typeof item.method === "string"
        ? [{ timeMs: item.timeMs, method: item.method as RepairMethod }]
        : [],
    ),
    replayTo: typeof replayTo === "number" ? replayTo : 0,
  };
}

export async function saveRepairRecord({ fileSystem, dirs }: Location, record: RepairRecord): Promise<void> {
  await makeDurableDirectory(fileSystem, `${dirs.root}/${SET_ASIDE_FOLDER}`);
  await writeSmallFile(fileSystem, repairRecordPath(dirs), JSON.stringify(record));
}
