/**
 * Records whether and where a running member's disk is damaged (ADR 0057). The check of incoming calls, the health
 * endpoints, the metrics and the leadership transfer all read this state.
 *
 * Damage lasts as long as the damaged file is in use: until the database is replaced, or the WAL segment is released.
 * Damage that is only a failed read also clears when the same location becomes readable again (`failed-read-job.ts`).
 */

import { DamageError } from "../../base/errors/damage-error.ts";
import { DifferenceError } from "../../base/errors/damage-refusal.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";

interface DamagedMember {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The member's current state. It is replaced when a snapshot from the leader is installed. */
  readonly state: { readonly backend: { readonly path: string; readonly damage: DamageError | undefined } };
}

export class MemberDamage {
  /** Listeners that are called in the turn after damage is found or cleared. */
  readonly onChange: Set<(damage: DamageError | undefined) => void> = new Set();
  readonly #member: DamagedMember;
  /**
   * The hash mismatch of each database that was outvoted (a majority of the voters has a different hash), keyed by its
   * backend object.
   */
  readonly #outvoted = new WeakMap<object, DamageError>();
  /** See {@link dispute}. It outlasts the database, because one that replaces it is not proven either. */
  #dispute: DamageError | undefined;
  #wal: DamageError | undefined;
  #announced: readonly DamageError[] = [];

  constructor(member: DamagedMember) {
    this.#member = member;
  }

  get database(): DamageError | undefined {
    return this.#provenDamage ?? this.#dispute;
  }

  /** True if the database differs from another voter's, but nothing shows that it is the wrong one. */
  get isOnlyDisputed(): boolean {
    return this.#dispute !== undefined && this.#provenDamage === undefined && this.#wal === undefined;
  }

  get #provenDamage(): DamageError | undefined {
    const { backend } = this.#member.state;
    const outvoted = this.#outvoted.get(backend);
    return backend.damage?.failedRead === undefined ? (backend.damage ?? outvoted) : (outvoted ?? backend.damage);
  }

  /**
   * True if the database's hash differs from that of a majority of the voters, or is disputed. No checksum shows which
   * keys are wrong.
   */
  get isOutvoted(): boolean {
    return this.#dispute !== undefined || this.#outvoted.has(this.#member.state.backend);
  }

  /**
   * Records that a majority has a different hash at `revision`: the database holds wrong data under valid checksums.
   */
  outvote(revision: number): void {
    const { path } = this.#member.state.backend;
    const reason = `its hash at revision ${revision} differs from that of a majority of the voters`;
    this.#markOutvoted(new DamageError(`${path}: ${reason}`, { part: "database", path, offset: -1, reason }));
  }

  #markOutvoted(damage: DamageError): void {
    const { backend } = this.#member.state;
    if (this.#outvoted.has(backend)) return;
    this.#outvoted.set(backend, damage);
    this.refresh();
  }

  /**
   * Records that a starting member's data differs from a voter's (ADR 0067). The member then refuses what an outvoted
   * one does, but is repaired only if a majority agrees on other data.
   */
  dispute(reason: string, { hasMajority }: { readonly hasMajority: boolean }): void {
    this.#dispute = new DifferenceError({ path: this.#member.state.backend.path, reason });
    if (hasMajority) this.#markOutvoted(this.#dispute);
  }

  /** Records that a starting member has proved its state. */
  endDispute(): void {
    this.#dispute = undefined;
  }

  get wal(): DamageError | undefined {
    return this.#wal;
  }

  set wal(damage: DamageError | undefined) {
    this.#wal = damage;
    this.refresh();
  }

  /** The damage of the database or else of the WAL. Undefined on a healthy member. */
  get current(): DamageError | undefined {
    return this.database ?? this.#wal;
  }

  /**
   * Logs damage that was found or cleared since the last call, and schedules the listeners. Safe to call during a
   * database read.
   */
  refresh(): void {
    const { clock, logger } = this.#member;
    const present = [this.#provenDamage, this.#wal].filter((damage) => damage !== undefined);
    const found = present.filter((damage) => !this.#announced.includes(damage));
    const ended = this.#announced.filter((damage) => !present.includes(damage));
    if (found.length === 0 && ended.length === 0) return;
    this.#announced = present;
    for (const { part, path, failedRead } of ended) {
      if (failedRead === undefined) logger.info("the damaged file is no longer in use", { part, path });
      else if (!present.some((damage) => damage.part === part))
        logger.warn("the read error has ended; check the disk", { part, path });
    }
    // The proof of the state logs a difference itself.
    for (const { part, path, message } of found.filter((damage) => !(damage instanceof DifferenceError)))
      logger.error(`the ${part === "wal" ? "WAL" : "database"} is damaged; \`etcdctl doctor\` prints the next step`, {
        path,
        error: message,
      });
    clock.nextTurn(() => {
      for (const listener of this.onChange) listener(this.current);
    });
  }
}
