/** Salvages a snapshot or a bare database file, which may be compressed or truncated. */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { withClosing } from "../../../base/io/closing.ts";
import { isUnreadable } from "../../../base/io/uncached.ts";
import { BoltDamagedError, BoltLockedError } from "../../../etcd/disk/bolt/errors.ts";
import { requireFile, storageFailure } from "../../../etcd/disk/tool-environment.ts";
import { DamagedDatabase, type EntryCheck } from "../../survey/damaged-database.ts";
import { verifySnapshot } from "../snapshot/snapshot-copy.ts";
import { compressionOf, readHead, refuseOtherFormat } from "../snapshot/snapshot-format.ts";
import { unpackSnapshot } from "../snapshot/unpack.ts";
import { type LossReport, lossSentences, SALVAGE_HINT } from "./loss-report.ts";
import { type Environment, NO_CHECKSUMS_NOTE, writeSalvaged } from "./salvaged-database.ts";

export interface SalvagedFile {
  readonly report: LossReport;
  /** True if the file was damaged and has no page checksums, so that the salvaged data could not be verified. */
  readonly isUnverified: boolean;
}

/**
 * Writes the salvaged data to `target`, as a database without a SHA-256 trailer. Throws ToolError if nothing can be
 * salvaged.
 */
export async function salvageSnapshot(
  environment: Environment,
  { path, entryCheck }: { readonly path: string; readonly entryCheck?: EntryCheck | undefined },
  target: string,
): Promise<SalvagedFile> {
  const { fileSystem } = environment;
  await requireFile(fileSystem, path);
  const file = await fileSystem.open(path, "read");
  const unpacked = `${target}.unpacked`;
  return await withClosing(file, async () => {
    if (!(await file.lock({ shared: true })))
      throw new ToolError(`${path} is in use: stop its member first`, undefined, new BoltLockedError(path));
    const head = await readHead(file).catch((error: unknown) =>
      isUnreadable(error) ? new Uint8Array(0) : Promise.reject(error),
    );
    const compression = compressionOf(head);
    if (compression === undefined) refuseOtherFormat(path, head);
    try {
      let isSuspect = false;
      if (compression !== undefined)
        await unpackSnapshot(fileSystem, { path, compression }, unpacked).catch(async (error: unknown) => {
          // If decompression failed partway, salvage the part that was already unpacked.
          if (!(error instanceof ToolError) || !(await fileSystem.stat(unpacked))?.size) throw error;
          isSuspect = true;
        });
      const plain = compression === undefined ? path : unpacked;
      await verifySnapshot(fileSystem, plain).catch((error: unknown) => {
        if (!(error instanceof ToolError || isUnreadable(error))) throw error;
        isSuspect = true;
      });
      return await DamagedDatabase.with(fileSystem, { path: plain, entryCheck }, async (database) => {
        const transaction = database.transactions().next().value!;
        const { report, revision } = await writeSalvaged(environment, { database, transaction }, target);
        if (revision === 1 && transaction.applied.index === 0 && !transaction.isNewest)
          throw new ToolError(`invalid database: nothing in ${goQuote(path)} can be salvaged`);
        const isUnverified = !database.hasChecksums && (isSuspect || lossSentences(report).length > 0);
        return {
          report: { ...report, notes: report.notes.concat(isUnverified ? NO_CHECKSUMS_NOTE : []) },
          isUnverified,
        };
      });
    } finally {
      await fileSystem.remove(unpacked);
    }
  });
}

/** Adds a hint about --salvage to an error that was caused by a damaged database. */
export function withSalvageHint(error: unknown): unknown {
  const failure = storageFailure(error);
  if (!(failure instanceof BoltDamagedError)) return error;
  const refusal = error instanceof ToolError ? error : new ToolError(failure.message);
  return refusal.withHint(refusal.hint ?? SALVAGE_HINT);
}
