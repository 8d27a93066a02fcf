/**
 * Asks for a base when the shipper's own keys cannot restore the newest state: the newest base, or a segment after it,
 * was written for other recipients or in plaintext. Segments count because a member that still has the old recipients
 * ships its last entries when it stops, possibly after the base for the new ones.
 */
import type { BaseManifest } from "../../../backup/archive/envelope.ts";
import type { BackupParts } from "./backup-parts.ts";

/** In intervals. */
const CHECK_PAUSE_MIN = 10;
const BASE_PAUSE_MIN = 30;
const BASE_PAUSE_MAX = 3600;

export class KeyRotation {
  readonly #parts: BackupParts;
  /** The key of the base that was found not to suffice. */
  #outdatedKey: string | undefined;
  #checked: { readonly circumstances: string; readonly atMs: number } | undefined;
  #takeovers = 0;
  #isChecking = false;
  #basePauseIntervals = BASE_PAUSE_MIN;
  #nextBaseMs = Number.NEGATIVE_INFINITY;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  isBaseDue(newest: BaseManifest): boolean {
    return newest.key === this.#outdatedKey && this.#parts.member.clock.now() >= this.#nextBaseMs;
  }

  /** The pause keeps members that disagree about the recipients from replacing each other's bases without end. */
  baseUploaded(): void {
    if (this.#outdatedKey === undefined) return;
    const { member, tuning } = this.#parts;
    this.#outdatedKey = undefined;
    this.#nextBaseMs = member.clock.now() + this.#basePauseIntervals * tuning.intervalMs;
    this.#basePauseIntervals = Math.min(2 * this.#basePauseIntervals, BASE_PAUSE_MAX);
  }

  checkSoon(): void {
    this.#takeovers++;
  }

  /** Starts a check if one is due, without waiting for it. */
  maintain(history: string, newest: BaseManifest | undefined): void {
    const { member, tuning } = this.#parts;
    if (this.#isChecking || newest === undefined || newest.key === this.#outdatedKey) return;
    // A poll misses the last segment of a stopping peer if it sorts before the shipper's own, so restarts count too.
    const connections = member.state.cluster.members().map(({ id }) => member.peers.activeSinceMs(id));
    const circumstances = [newest.key, this.#takeovers, ...connections].join();
    const isUnchanged = circumstances === this.#checked?.circumstances;
    const pauseMs = isUnchanged ? tuning.retentionCheckMs : CHECK_PAUSE_MIN * tuning.intervalMs;
    if (this.#checked === undefined || member.clock.now() - this.#checked.atMs >= pauseMs)
      void this.#check(history, newest, circumstances);
  }

  async #check(history: string, base: BaseManifest, circumstances: string): Promise<void> {
    const { member, writer, failures } = this.#parts;
    this.#isChecking = true;
    const succeeded = await failures.attempt("compare the recipients", async () => {
      const isOutdated = await writer.hasOtherRecipients(history, base).catch((error: unknown) => {
        // A stop closes the archive.
        if (!member.isStopping) throw error;
      });
      this.#outdatedKey = isOutdated === true ? base.key : undefined;
      if (isOutdated === true)
        member.logger.info("the backup needs a new base for this member's recipients", { history });
    });
    this.#checked = { circumstances: succeeded ? circumstances : "", atMs: member.clock.now() };
    this.#isChecking = false;
  }
}
