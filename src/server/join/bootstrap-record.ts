/** The proposal that a member has accepted. It stays in the data directory until the new cluster has a quorum. */
import { isJsonObject, type ParsedJson, parseBigJson } from "../../base/text/big-json.ts";
import type { BootstrapProposal } from "../../core/membership/bootstrap-step.ts";
import type { FileSystem } from "../../io/file-system.ts";
import { BOOTSTRAP_RECORD } from "../../storage/data-dir.ts";
import { readSmallFile, removeSmallFile, writeSmallFile } from "../../storage/small-file.ts";

export interface BootstrapRecord {
  readonly proposal: BootstrapProposal;
  /** The member may have voted. Without its log, it must not start from this proposal again. */
  readonly hasRun: boolean;
}

interface Location {
  readonly fileSystem: FileSystem;
  readonly config: { readonly dataDir: string };
}

/** A damaged record counts as none, which is safe: the member is then treated as wiped. */
export async function loadRecord(location: Location): Promise<BootstrapRecord | undefined> {
  const parsed = parseBigJson((await readSmallFile(location.fileSystem, pathOf(location))) ?? "");
  if (!parsed.ok || !isJsonObject(parsed.value)) return undefined;
  const proposal = proposalFromJson(parsed.value.proposal);
  return proposal && { proposal, hasRun: parsed.value.hasRun !== false };
}

export function saveRecord(location: Location, record: BootstrapRecord): Promise<void> {
  return writeSmallFile(location.fileSystem, pathOf(location), JSON.stringify(record));
}

export function removeRecord(location: Location): Promise<void> {
  return removeSmallFile(location.fileSystem, pathOf(location));
}

export function proposalFromJson(json: ParsedJson | undefined): BootstrapProposal | undefined {
  if (json === undefined || !isJsonObject(json)) return undefined;
  const { token, restorePoint } = json;
  return typeof token === "string" && typeof restorePoint === "string" ? { token, restorePoint } : undefined;
}

function pathOf({ config }: Location): string {
  return `${config.dataDir}/${BOOTSTRAP_RECORD}`;
}
