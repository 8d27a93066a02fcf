/**
 * Finds out whether a client has another endpoint, by refusing its calls and counting those that come back (ADR 0069).
 * Pure: the owner sends the frames and keeps the time.
 *
 * A client with one endpoint repeats every refused call here at once. A client with n endpoints repeats about one in n
 * here. A call counts as gone only after the client has acknowledged several PINGs that were sent after the refusal,
 * each after a pause. A retry would have arrived before those acknowledgements, however slow the link or either side.
 */

/** The PING round trips after which a call that has not come back is gone. */
const PINGS = 3;
/** The pause between an acknowledgement and the next PING, in which the client's threads can make their retries. */
export const PING_PAUSE_MS = 100;
/** One call is not enough: its caller may have given up just as the refusal arrived. */
const GONE_MIN = 2;
/** If this many calls come back, starting with the first, the client stays. With three endpoints, 1 in 729 does. */
const RETURNED_ENOUGH = 6;
/** Until the first retries have had time to arrive, only these few calls pay for the test of a pinned client. */
const FIRST_REFUSALS_MAX = 8;
const REFUSALS_MAX = 1024;

export type Verdict = "unknown" | "stays" | "leaves";

export interface Refusal {
  readonly streamId: number;
  /** The number of PINGs that were sent before the refusal. */
  readonly pingsBefore: number;
  hasReturned: boolean;
}

export class RefusalProbe {
  #refusals: Refusal[] = [];
  #pingsSent = 0;
  #pingsAcknowledged = 0;

  /**
   * Records a refusal, on which the owner sets `hasReturned`. Returns undefined if the call must be served instead.
   * `isCheap` is true if a second round trip costs the client little, compared with being served.
   */
  refuse(streamId: number, isCheap = false): Refusal | undefined {
    if (this.#refusals.length >= (this.#pingsSent < 2 && !isCheap ? FIRST_REFUSALS_MAX : REFUSALS_MAX))
      return undefined;
    const refusal = { streamId, pingsBefore: this.#pingsSent, hasReturned: false };
    this.#refusals.push(refusal);
    return refusal;
  }

  /** The client had cancelled this call before it saw the refusal, so the call proves nothing. */
  onCancelled(streamId: number): void {
    this.#refusals = this.#refusals.filter((refusal) => refusal.streamId !== streamId);
  }

  get hasAnyReturned(): boolean {
    return this.#refusals.some(({ hasReturned }) => hasReturned);
  }

  /** True while it is open whether some refused call comes back. */
  get needsPing(): boolean {
    return this.#refusals.some((refusal) => !refusal.hasReturned && !this.#isGone(refusal));
  }

  onPingSent(): void {
    this.#pingsSent++;
  }

  /** `isConclusive` is false if a retry can be under way unseen. No call is then gone before the next round trip. */
  onPingAck(isConclusive: boolean): void {
    if (isConclusive) this.#pingsAcknowledged = this.#pingsSent;
  }

  #isGone({ hasReturned, pingsBefore }: Refusal): boolean {
    return !hasReturned && this.#pingsAcknowledged >= pingsBefore + PINGS;
  }

  get verdict(): Verdict {
    const refusals = this.#refusals;
    const first = refusals.slice(0, RETURNED_ENOUGH);
    if (first.length === RETURNED_ENOUGH && first.every(({ hasReturned }) => hasReturned)) return "stays";
    const settled = refusals.filter(({ pingsBefore }) => this.#pingsAcknowledged >= pingsBefore + PINGS);
    const gone = settled.filter(({ hasReturned }) => !hasReturned).length;
    // With two endpoints, half of the calls are gone.
    if (gone >= GONE_MIN && 3 * gone >= settled.length) return "leaves";
    return refusals.length >= REFUSALS_MAX && !this.needsPing ? "stays" : "unknown";
  }
}
