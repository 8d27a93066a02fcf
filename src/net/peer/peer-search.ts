/**
 * How a peer is looked for that takes no connections. In etcd both streams dial every 100 ms, and so does whatever raft
 * has to say; a refused try costs Node about a millisecond. Here one of the streams dials as often, the other follows
 * as soon as somebody answers, and messages are given up without a try.
 */
import type { Clock } from "../../io/clock.ts";
import { Pauses } from "../../io/pauses.ts";

/** The other stream tries on its own so often: the one that searches may hang. */
const FOLLOWER_TRY_MS = 1000;

export class PeerSearch {
  /** Of those that follow. */
  readonly #pauses: Pauses;
  #searcher: object | undefined;
  #refusal: string | undefined;

  constructor(clock: Clock) {
    this.#pauses = new Pauses(clock);
    this.#searcher = undefined;
    this.#refusal = undefined;
  }

  /** Why the last try failed; undefined while there is a way to the peer, as far as is known. */
  get refusal(): string | undefined {
    return this.#refusal;
  }

  /**
   * `stream` came to no connection. Resolves when it is to dial again: for the one that searches at once, so that it
   * keeps its usual pace; for others when the peer answers, and after a second without.
   */
  refused(stream: object, refusal: string): Promise<void> {
    this.#refusal = refusal;
    this.#searcher ??= stream;
    return this.#searcher === stream ? Promise.resolve() : this.#pauses.wait(FOLLOWER_TRY_MS);
  }

  /** Somebody answered, or nobody searches any more. */
  end(): void {
    this.#searcher = undefined;
    this.#refusal = undefined;
    this.#pauses.end();
  }
}
