/** Lets the shipper merge old segments in the background: after a takeover, and whenever it has shipped enough. */
import type { Position } from "../../../backup/archive/object-names.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { BaseKeeper } from "./base-keeper.ts";

export class MergeKeeper {
  readonly #parts: BackupParts;
  readonly #bases: BaseKeeper;
  #progress: { readonly history: string; readonly next: Position } | undefined;
  /** To ship before the next pass. */
  #segmentsLeft = 0;
  #isRunning = false;

  constructor(parts: BackupParts, bases: BaseKeeper) {
    this.#parts = parts;
    this.#bases = bases;
  }

  /** The previous shipper may have left a merge unfinished. */
  tookOver(): void {
    this.#progress = undefined;
    this.#segmentsLeft = 0;
  }

  shipped(): void {
    this.#segmentsLeft--;
  }

  /** Starts a pass if one is due, without waiting for it. */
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
        // A stop closes the archive, and the next shipper finishes the pass.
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
