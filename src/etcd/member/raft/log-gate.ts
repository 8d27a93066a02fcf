/**
 * Tracks the WAL write that the applied state is waiting for (ADR 0068). A member applies committed entries before its
 * own WAL has them, but must not make their effects durable first: a start would take a database that is ahead of the
 * WAL as proof that the WAL has lost entries. The database asks this gate before each commit.
 */
import type { CommitGate } from "../../disk/bolt/backend-options.ts";

/** The part of the database that the gate uses. */
export interface GatedDatabase {
  readonly borrowedBytes: number;
  stayBehind(gate: CommitGate): void;
}

export class LogGate implements CommitGate {
  readonly spareBytes: number;
  readonly #log: { readonly isWaitingForSpace?: boolean };
  #database: GatedDatabase | undefined;
  #pending: Promise<unknown> | undefined;

  /** `spareBytes` is the part of the backlog's budget that the database may borrow while the gate is closed. */
  constructor(log: { readonly isWaitingForSpace?: boolean }, spareBytes: number) {
    this.spareBytes = spareBytes;
    this.#log = log;
  }

  get pending(): Promise<unknown> | undefined {
    return this.#pending;
  }

  get isOutOfSpace(): boolean {
    return this.#log.isWaitingForSpace === true;
  }

  get borrowedBytes(): number {
    return this.#database?.borrowedBytes ?? 0;
  }

  /** Call with each database, before entries are applied to it. */
  guard(database: GatedDatabase): void {
    this.#database = database;
    database.stayBehind(this);
  }

  /**
   * Call before applying entries that are durable only once `write` has resolved. A later call must not pass an earlier
   * write. If the write fails, the gate stays closed.
   */
  closeUntil(write: Promise<unknown>): void {
    if (write === this.#pending) return;
    this.#pending = write;
    write.then(
      () => {
        if (this.#pending === write) this.#pending = undefined;
      },
      () => undefined,
    );
  }
}
