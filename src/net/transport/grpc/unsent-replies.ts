/**
 * The replies to unary calls that wait for one client to take them, and the calls that wait meanwhile: a request of forty bytes may ask for a megabyte.
 * Streams do not count. An application may leave one unread for good, and still make other calls.
 */
import { TransientMap } from "../../../base/transient-map.ts";
import type { Clock } from "../../../io/clock.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";

export class UnsentReplies {
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #turns: TurnBudget;
  /** By call. */
  readonly #replyBytes: TransientMap<object, number>;
  /** By call, in order. */
  readonly #waiting: TransientMap<object, () => void>;
  #bytes: number;
  #isScheduled: boolean;

  /** `turns`: in which waiting calls go on. */
  constructor(bytesMax: number, clock: Clock, turns: TurnBudget) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#turns = turns;
    this.#replyBytes = new TransientMap();
    this.#waiting = new TransientMap();
    this.#bytes = 0;
    this.#isScheduled = false;
  }

  /** Another large reply should {@link wait}. */
  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax || this.#waiting.size > 0;
  }

  /** The reply of this call is made, and so much of it has to wait. */
  add(call: object, bytes: number): void {
    this.#replyBytes.set(call, bytes);
    this.#bytes += bytes;
  }

  /** Calls back in a later turn: when there is room and earlier calls have had theirs, or when this one has ended. */
  wait(call: object, goOn: () => void): void {
    this.#waiting.set(call, goOn);
    this.#schedule();
  }

  /** Its reply has left, or never will. */
  ended(call: object): void {
    this.#bytes -= this.#replyBytes.take(call) ?? 0;
    const goOn = this.#waiting.take(call);
    if (goOn !== undefined) this.#turns.wait(goOn);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.size === 0 || this.#bytes >= this.#bytesMax) return;
    this.#isScheduled = true;
    this.#turns.wait(() => this.#letNextGo());
  }

  /** One at a time: its reply may take all the room. */
  #letNextGo(): void {
    const begunMs = this.#clock.now();
    if (this.#bytes < this.#bytesMax) this.#waiting.shift()?.[1]();
    this.#turns.spend(this.#clock.now() - begunMs);
    this.#isScheduled = false;
    this.#schedule();
  }
}
