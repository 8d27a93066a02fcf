/**
 * Runs a backend's defragmentations, one at a time: makes the copy (`defragment.ts`), and then switches commits to the
 * new file.
 */
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import type { BackendOptions } from "../backend-options.ts";
import type { BoltFile } from "../bolt-file.ts";
import type { GroupCommit } from "../commit/group-commit.ts";
import type { WriteBuffer } from "../commit/write-buffer.ts";
import { BackendClosedError } from "../errors.ts";
import { Defragmentation, type RestRatio } from "./defragment.ts";

export class Defragmenter {
  readonly #writes: GroupCommit;
  readonly #options: BackendOptions;
  readonly #onReplaced: (old: BoltFile) => void;
  #stopped = false;
  #defragmentation: Defragmentation | undefined;
  #defragmenting: Promise<void> | undefined;

  /** `onReplaced` receives the old file while it is still open, because it may have readers. */
  constructor(writes: GroupCommit, options: BackendOptions, onReplaced: (old: BoltFile) => void) {
    this.#writes = writes;
    this.#options = options;
    this.#onReplaced = onReplaced;
  }

  get isCopying(): boolean {
    return this.#defragmentation !== undefined;
  }

  /** True if writers should pause briefly to let the defragmentation catch up. */
  get isOutpaced(): boolean {
    return this.#defragmentation?.isOutpaced === true;
  }

  /** Reports a durable commit to the running defragmentation, if any. */
  note(buffer: WriteBuffer): void {
    this.#defragmentation?.note(buffer);
  }

  /** Starts a defragmentation, or returns the promise of the running one. */
  run(restRatio?: RestRatio): Promise<void> {
    this.#defragmenting ??= this.#defragment(restRatio).finally(() => {
      this.#defragmenting = undefined;
    });
    return this.#defragmenting;
  }

  /**
   * Cancels the running defragmentation and rejects later ones. Resolves when the running one has finished or failed.
   */
  stop(): Promise<unknown> {
    this.#stopped = true;
    this.#defragmentation?.cancel();
    return Promise.allSettled([this.#defragmenting]);
  }

  async #defragment(restRatio: RestRatio | undefined): Promise<void> {
    const { fileSystem, clock, logger, path } = this.#options;
    await this.#writes.commit(false);
    if (this.#stopped) throw new BackendClosedError(path);
    const startMs = clock.now();
    const before = { size: this.#writes.file.sizeBytes, inUse: this.#writes.file.sizeInUseBytes };
    logger.info("defragmenting", {
      path,
      "current-db-size-bytes": before.size,
      "current-db-size-in-use-bytes": before.inUse,
    });
    const defragmentation = new Defragmentation({
      fileSystem,
      clock,
      path,
      source: this.#writes.file,
      sync: this.#options.unsafeNoFsync !== true,
      restRatio,
    });
    this.#defragmentation = defragmentation;
    try {
      await defragmentation.copy();
      await this.#switchTo(defragmentation);
    } catch (error) {
      // Only log a cleanup failure, so that the first error is thrown. The next startup removes a leftover copy.
      await defragmentation.abandon().catch((left: unknown) => {
        logger.warn("failed to remove db.tmp after defragmentation completed", { path, error: reasonOf(left) });
      });
      throw error;
    } finally {
      this.#defragmentation = undefined;
    }
    const after = this.#writes.file;
    const tookMs = clock.now() - startMs;
    this.#options.observer?.defragment?.(tookMs / 1000);
    logger.info("finished defragmenting directory", {
      path,
      "current-db-size-bytes-diff": after.sizeBytes - before.size,
      "current-db-size-bytes": after.sizeBytes,
      "current-db-size-in-use-bytes-diff": after.sizeInUseBytes - before.inUse,
      "current-db-size-in-use-bytes": after.sizeInUseBytes,
      took: `${(tookMs / 1000).toFixed(3)}s`,
    });
  }

  async #switchTo(defragmentation: Defragmentation): Promise<void> {
    const old = this.#writes.file;
    await this.#writes.switchFile(async () => {
      const fresh = await defragmentation.finish();
      try {
        await defragmentation.publish();
      } catch (error) {
        if (await defragmentation.isUnpublished(error)) throw error;
        // The path may refer to either file now, and writes to the wrong one would be lost. Stop the backend.
        throw this.#writes.fail(error);
      }
      return fresh;
    });
    this.#onReplaced(old);
  }
}
