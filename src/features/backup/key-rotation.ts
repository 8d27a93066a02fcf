/**
 * Requests a new base if the shipper's own encryption keys cannot restore the newest backup. That is so if the newest
 * base, or a later segment, is in plaintext or encrypted for other recipients. Segments matter because a member that
 * still has the old recipients uploads its last entries when it stops, possibly after the base for the new recipients.
 *
 * Recipients are the public keys of --backup-recipient.
 */
import type { BaseManifest } from "../../recovery/backup/archive/envelope.ts";
import type { BackupParts } from "./backup-parts.ts";

/** The minimum delay between checks, as a multiple of `intervalMs`. */
const CHECK_PAUSE_MIN = 10;
/** The range of the delay between requested bases, as multiples of `intervalMs`. */
const BASE_PAUSE_MIN = 30;
const BASE_PAUSE_MAX = 3600;

export class KeyRotation {
  readonly #parts: BackupParts;
  /** The archive key (object name) of the base that must be replaced, if any. */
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

  /**
   * Records that a base was uploaded. If this class had requested it, the delay before the next request doubles.
   * Members that disagree about the recipients would otherwise keep replacing each other's bases.
   */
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

  /** Starts a check in the background if one is due. */
  maintain(history: string, newest: BaseManifest | undefined): void {
    const { member, tuning } = this.#parts;
    if (this.#isChecking || newest === undefined || newest.key === this.#outdatedKey) return;
    // Check again when a peer reconnects, too. Polling misses the last segment of a stopping peer if its name sorts
    // before the shipper's own newest segment.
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
        // Ignore errors during shutdown, which closes the archive.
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
