/**
 * Warns a member without --backup-recipient whose history is encrypted, also while it only stands by. It still ships:
 * the operator may have turned encryption off, and must not be left without a backup.
 */
import type { BackupParts } from "./backup-parts.ts";
import type { Tip } from "./history-tracker.ts";

export class RecipientCheck {
  isLacking = false;
  readonly #parts: BackupParts;
  #checkedWriter: string | undefined;

  constructor(parts: BackupParts) {
    this.#parts = parts;
  }

  /** Reads the archive once for each other process that ships. */
  async check(tip: Tip | undefined): Promise<void> {
    const { member, writer, writerId } = this.#parts;
    if (this.isLacking || member.config.backupRecipients.length > 0) return;
    if (tip === undefined || tip.writer === writerId || tip.writer === this.#checkedWriter) return;
    const { history } = tip;
    this.isLacking = await writer.isEncryptedAt(history, tip);
    this.#checkedWriter = tip.writer;
    if (this.isLacking)
      member.logger.warn("the backup is encrypted, but this member has no --backup-recipient and ships in plaintext", {
        history,
      });
  }
}
