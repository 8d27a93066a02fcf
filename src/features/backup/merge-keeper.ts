/**
 * Merges old backup segments (batches of Raft entries in the archive) into larger ones in the background. The shipper
 * does this when it takes over, and after every `mergeSegments` uploads.
 */
import type { Position } from "../../recovery/backup/archive/object-names.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { BaseKeeper } from "./base-keeper.ts";

export class MergeKeeper {
  readonly #parts: BackupParts;
  readonly #bases: BaseKeeper;
  #progress: { readonly history: string; readonly next: Position } | undefined;
  /** The number of segments still to upload before the next merge pass. */
  #segmentsLeft = 0;
  #isRunning = false;

  constructor(parts: BackupParts, bases: BaseKeeper) {
    this.#parts = parts;
    this.#bases = bases;
  }

  /** Makes a full merge pass due, because the previous shipper may have left a merge unfinished. */
  tookOver(): void {
    this.#progress = undefined;
    this.#segmentsLeft = 0;
  }

  shipped(): void {
    this.#segmentsLeft--;
  }

  /** Starts a merge pass in the background if one is due. */
  maintain(history: string): void {
    if (this.#parts.member.config.backupMerge && !this.#isRunning && this.#segmentsLeft <= 0) void this.#merge(history);
  }

  async #merge(history: string): Promise<void> {
    const { member, writer, writerId, failures, tuning } = this.#parts;
    this.#isRunning = true;
    this.#segmentsLeft = tuning.mergeSegments;
    const from = this.#progress?.history === history ? this.#progress.next : undefined;
    const request = { history, from, writer: writerId, segmentsMax: tuning.mergeSegments, bytesMax: tuning.mergeBytes };
    await failures.attempt("merge segments", async () => {
      const result = await writer.merge(request).catch((error: unknown) => {
        // Ignore errors during shutdown, which closes the archive. The next shipper finishes the pass.
        if (!member.isStopping) throw error;
      });
      if (result === undefined) return;
      const { removedSegments, problems, damagedIndex, next, hasMore } = result;
      this.#bases.noteDamage(history, damagedIndex);
      this.#progress = { history, next };
      if (hasMore) this.#segmentsLeft = 0;
      if (removedSegments > 0) member.logger.info("merged backup segments", { history, segments: removedSegments });
      if (problems.length > 0) throw new Error(problems.join("; "));
    });
    this.#isRunning = false;
  }
}
