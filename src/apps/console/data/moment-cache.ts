/**
 * An LRU cache of sources for points in time ("moments") of the backup archive. Opening one is expensive: it replays a
 * backup into a temporary file.
 */
import type { Source } from "../../inspect/source/source.ts";

export interface ArchiveMoment {
  readonly timeMs: number;
  readonly history: string | undefined;
}

interface Slot {
  readonly source: Promise<Source>;
  users: number;
}

const IDLE_MAX = 2;

export class MomentCache {
  readonly #open: (moment: ArchiveMoment) => Promise<Source>;
  /** The cached sources, least recently used first. */
  readonly #slots = new Map<string, Slot>();

  constructor(open: (moment: ArchiveMoment) => Promise<Source>) {
    this.#open = open;
  }

  /** Runs `work` on the source for a moment. The source stays open until `work` settles. */
  async use<T>(moment: ArchiveMoment, work: (source: Source) => Promise<T>): Promise<T> {
    const id = `${moment.timeMs} ${moment.history}`;
    const slot = this.#slots.get(id) ?? this.#newSlot(id, moment);
    this.#slots.delete(id);
    this.#slots.set(id, slot);
    slot.users++;
    try {
      return await work(await slot.source);
    } finally {
      slot.users--;
      await this.#evict([...this.#slots].filter(([, { users }]) => users === 0).slice(0, -IDLE_MAX));
    }
  }

  close(): Promise<void> {
    return this.#evict([...this.#slots]);
  }

  #newSlot(id: string, moment: ArchiveMoment): Slot {
    const source = this.#open(moment);
    // Drop a source that failed to open. Current callers get the error, and the next caller retries.
    source.catch(() => this.#slots.delete(id));
    return { source, users: 0 };
  }

  async #evict(slots: readonly [string, Slot][]): Promise<void> {
    for (const [id] of slots) this.#slots.delete(id);
    await Promise.allSettled(slots.map(async ([, { source }]) => (await source).close()));
  }
}
