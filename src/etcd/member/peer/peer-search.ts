/**
 * Coordinates redialing of a peer that accepts no connections. In etcd both streams redial every 100 ms, and each Raft
 * message dials too, but a refused dial costs Node about a millisecond. Here only one stream, the *searcher*, redials
 * at that rate. The other stream follows as soon as the peer responds, and messages are dropped without dialing.
 */
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Pauses } from "../../../base/io/pauses.ts";
import type { DialError } from "./dialer.ts";

/** The other stream still redials at this interval, in case the searcher's dial hangs. */
const FOLLOWER_TRY_MS = 1000;

export class PeerSearch {
  /** The pending waits of streams that are not the searcher, until they may redial. */
  readonly #pauses: Pauses;
  #searcher: object | undefined;
  #refusal: DialError | undefined;

  constructor(clock: Clock) {
    this.#pauses = new Pauses(clock);
  }

  /** The error of the last dial. Undefined while the peer is believed to be reachable. */
  get refusal(): string | undefined {
    return this.#refusal && reasonOf(this.#refusal);
  }

  /** True if the last dial found nothing listening at the peer's address. */
  get isPortClosed(): boolean {
    return this.#refusal?.isPortClosed === true;
  }

  /**
   * Reports that `stream` could not connect. Resolves when it should redial: immediately for the searcher, which keeps
   * its usual pace, and for the other stream when the peer responds or after one second.
   */
  refused(stream: object, refusal: DialError): Promise<void> {
    this.#refusal = refusal;
    this.#searcher ??= stream;
    return this.#searcher === stream ? Promise.resolve() : this.#pauses.wait(FOLLOWER_TRY_MS);
  }

  /** Ends the search and wakes the waiting stream. Called when the peer has responded, or a stream has stopped. */
  end(): void {
    this.#searcher = undefined;
    this.#refusal = undefined;
    this.#pauses.end();
  }
}
