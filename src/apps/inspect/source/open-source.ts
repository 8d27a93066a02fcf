/**
 * Opens a snapshot file, an export, a stopped data directory or a backup archive as a source (source.ts), and leaves it
 * unchanged.
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { closeAfterFailure, withClosing } from "../../../base/io/closing.ts";
import { BoltLockedError } from "../../../etcd/disk/bolt/errors.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { isArchiveUrl } from "../../../etcd/member/config/archive-url.ts";
import { lossSentences, NO_LOSS, SALVAGE_HINT, saveLossReport } from "../../../recovery/offline/salvage/loss-report.ts";
import { salvageSnapshot, withSalvageHint } from "../../../recovery/offline/salvage/salvaged-snapshot.ts";
import { type Scratch, withScratch } from "../../../recovery/offline/salvage/scratch.ts";
import { verifySnapshot } from "../../../recovery/offline/snapshot/snapshot-copy.ts";
import { withUnpacked } from "../../../recovery/offline/snapshot/unpack.ts";
import { knownLoss } from "../../../recovery/recover/chosen-sources.ts";
import { writeMemberDatabase } from "../../../recovery/recover/member-state.ts";
import { openStoppedMember } from "../../../recovery/recover/stopped-member.ts";
import type { EntryCheck } from "../../../recovery/survey/damaged-database.ts";
import type { ArchiveOptions } from "./archive-source.ts";
import { DatabaseSource } from "./database-source.ts";
import { ExportSource } from "./export-source.ts";
import type { Source } from "./source.ts";

export interface OpenOptions extends ArchiveOptions {
  /** The WAL directory, for a data directory whose member ran with `--wal-dir`. */
  readonly walDir?: string | undefined;
  /**
   * If set, a database that has lost data is accepted. `reportPath` is the file for the complete loss report, or empty
   * for none.
   */
  readonly salvage?: { readonly entryCheck?: EntryCheck; readonly reportPath: string } | undefined;
}

type FileOptions = OpenOptions & { readonly scratch: Scratch };

const UNVERIFIED = "the database is damaged and has no checksums";

/**
 * Opens `location`, which is a path or a backup URL. Temporary copies are unlinked as soon as they are open. Throws
 * ToolError, also for a damaged source unless `salvage` is set.
 */
export async function openSource(
  environment: ToolEnvironment,
  location: string,
  options: OpenOptions = {},
): Promise<Source> {
  const source = await openUnchecked(environment, location, options);
  if (source.damage !== undefined && options.salvage === undefined) {
    await closeAfterFailure(source);
    throw refusal(location, source.damage);
  }
  if (source.kind !== "archive") for (const warning of source.warnings) options.onWarning?.(warning);
  return source;
}

function refusal(location: string, damage: string | undefined): ToolError {
  return new ToolError(`cannot read all of ${goQuote(location)}: ${damage}`).withHint(SALVAGE_HINT);
}

async function openUnchecked(environment: ToolEnvironment, location: string, options: OpenOptions): Promise<Source> {
  if (isArchiveUrl(location))
    return (await import("./archive-source.ts")).ArchiveSource.open(environment, location, options);
  if (options.timeMs !== undefined)
    throw new ToolError(`${location} has no times: only a backup URL, such as file:///var/backups/etcd, has them`);
  const isDirectory = (await environment.fileSystem.stat(location))?.isDirectory;
  try {
    const openFile = options.salvage === undefined ? openSnapshotFile : openSalvagedFile;
    return await withScratch((scratch) =>
      (isDirectory ? openDataDirectory : openFile)(environment, location, { ...options, scratch }),
    );
  } catch (error) {
    throw error instanceof BoltLockedError
      ? new ToolError(`${location} is in use: stop its member first`)
      : withSalvageHint(error);
  }
}

function openSnapshotFile(
  environment: ToolEnvironment,
  location: string,
  { onProgress }: OpenOptions,
): Promise<Source> {
  return withUnpacked(environment, location, async (path) => {
    const exported = await ExportSource.open(path);
    if (exported !== undefined) return exported;
    // Open the file even if this fails: that gives the better error for one that is missing, or is no database.
    const isDamaged = await verifySnapshot(environment.fileSystem, path).then(
      () => false,
      (error: unknown) => error instanceof ToolError || Promise.reject(error),
    );
    const damage = isDamaged ? "the snapshot does not match its checksum" : undefined;
    return await DatabaseSource.open(environment, path, { kind: "snapshot", damage, onProgress });
  });
}

async function openSalvagedFile(
  environment: ToolEnvironment,
  location: string,
  { salvage, scratch, onProgress }: FileOptions,
): Promise<Source> {
  const path = await scratch();
  const { report, isUnverified } = await salvageSnapshot(environment, { ...salvage, path: location }, path);
  await saveLossReport(salvage?.reportPath ?? "", report);
  const options = { warnings: lossSentences(report), damage: isUnverified ? UNVERIFIED : undefined, onProgress };
  return await DatabaseSource.open(environment, path, { ...options, kind: "snapshot" });
}

async function openDataDirectory(
  environment: ToolEnvironment,
  location: string,
  { walDir, salvage, scratch, onProgress }: FileOptions,
): Promise<Source> {
  const member = await openStoppedMember(environment, location, { walDir, scratch, entryCheck: salvage?.entryCheck });
  return await withClosing(member, async () => {
    const { logProblem, members, commitIndex, repair, loss } = member;
    const isShort = (member.knownIndex ?? 0) > member.last.index;
    if ((loss !== undefined || isShort) && salvage === undefined) throw refusal(location, member.damage ?? logProblem);
    // The commit index in the WAL lags behind the real one. A sole voter commits its whole log when it restarts, so all
    // its entries count as committed.
    const isSoleVoter = members.length === 1;
    const entries = member.entries.filter(({ index }) => isSoleVoter || index <= commitIndex);
    const leftOut = member.entries.length - entries.length;
    const warnings = repair === undefined ? [] : [`${location}: ${repair}`];
    if (salvage !== undefined)
      warnings.push(...lossSentences(knownLoss({ chosen: member, directories: [member] }) ?? NO_LOSS));
    if (logProblem !== undefined) warnings.push(`the last writes may be missing: ${logProblem}`);
    if (leftOut > 0)
      warnings.push(`left out the last ${leftOut} WAL entries: this member did not record them as committed`);
    const path = entries.length === 0 ? member.databasePath : await scratch();
    if (entries.length > 0) await writeMemberDatabase(environment, { ...member, entries }, path);
    const damage = member.isUnverified ? UNVERIFIED : undefined;
    const source = await DatabaseSource.open(environment, path, { kind: "data-dir", warnings, damage, onProgress });
    const report = knownLoss({ chosen: member, directories: [member] }, source.revision);
    await saveLossReport(salvage?.reportPath ?? "", report).catch(async (error: unknown) => {
      await closeAfterFailure(source);
      throw error;
    });
    return source;
  });
}
