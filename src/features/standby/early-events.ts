/**
 * Buffers the source's watch events while a standby receives and installs a snapshot. Without this, a source that
 * compacts more often than a snapshot takes would always have compacted the snapshot's revision, and the standby would
 * take snapshots forever.
 */
import type { Source } from "./source.ts";
import type { EventGroup } from "./source-watch.ts";

/** The buffer limit. When it is reached, reading pauses, and the watch is resumed later as after any other stall. */
const BUFFER_BYTES_MAX = 64 << 20;
const EVENT_OVERHEAD_BYTES = 300;

export class EarlyEvents {
  readonly startRevision: number;
  readonly #closing = new AbortController();
  readonly #events: AsyncGenerator<EventGroup>;
  readonly #buffered: EventGroup[] = [];
  readonly #filling: Promise<void>;
  #isTaken = false;

  constructor(source: Source, startRevision: number) {
    this.startRevision = startRevision;
    this.#events = source.events(startRevision, "copy", this.#closing.signal);
    this.#filling = this.#fillBuffer();
    // `take()` rethrows the error.
    this.#filling.catch(() => undefined);
  }

  close(): void {
    this.#closing.abort();
  }

  /** Yields the buffered events and then the live ones, in the same form as {@link Source.events}. */
  async *take(): AsyncGenerator<EventGroup> {
    this.#isTaken = true;
    while (this.#buffered.length > 0) yield this.#buffered.splice(0, 100).flat();
    await this.#filling;
    yield* this.#buffered.splice(0);
    yield* this.#events;
  }

  async #fillBuffer(): Promise<void> {
    for (let bytes = 0; !this.#isTaken && bytes < BUFFER_BYTES_MAX;) {
      const events: EventGroup = (await this.#events.next()).value;
      this.#buffered.push(events);
      for (const event of events)
        if (event?.kv !== undefined) bytes += event.kv.key.length + event.kv.value.length + EVENT_OVERHEAD_BYTES;
    }
  }
}
