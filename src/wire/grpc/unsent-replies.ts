/**
 * Back-pressure for unary calls on one connection. It tracks the responses that the client has not read yet, and makes
 * further large reads wait, because a request of forty bytes may ask for a megabyte.
 *
 * A response that is never read must not block the connection's other calls: behind an HTTP/2 proxy, they belong to
 * other clients. So streaming calls are not counted, and a response stops counting when its stream's window stays
 * closed.
 */
import { TransientMap } from "../../base/collections/transient-map.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { TurnBudget } from "../../base/io/turn-budget.ts";
import { DEFAULT_WINDOW_BYTES } from "../http2/format/frame.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import type { SharedMemory } from "../socket/memory-account.ts";

/** The interval between checks for stalled responses. */
const STALL_MS = 1000;

/** The minimum weight of a response (see {@link replyWeight}). */
const WEIGHT_MIN = 1 / 16;

/**
 * Returns the weight of a response: the fraction of its size that counts towards the limit on unsent bytes. With small
 * stream windows and a large connection window, as in HAProxy, each response advances by only one stream window per
 * round trip. It then takes many concurrent responses to fill the link, so each must count for less. A Go client's two
 * windows are equal, which gives a weight of 1.
 */
export function replyWeight({ queuedBytes, http2 }: Pick<Http2Stream, "queuedBytes" | "http2">): number {
  const streamWindow = Math.max(http2.peer.initialWindowBytes, DEFAULT_WINDOW_BYTES);
  if (http2.sendWindow <= streamWindow) return 1;
  return Math.min(1, Math.max(WEIGHT_MIN, streamWindow / http2.sendWindow, streamWindow / queuedBytes));
}

export type RepliedCall = Readonly<Pick<Http2Stream, "queuedBytes" | "sendWindow">>;

interface UnsentReply {
  /**
   * The response's queued size times its weight. It counts in full until the last byte is sent, because the whole
   * response stays in memory until then.
   */
  readonly bytes: number;
  /** The response's queued bytes at the last stall check. */
  seenBytes: number | undefined;
}

export class UnsentReplies {
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #turns: TurnBudget;
  readonly #memory: SharedMemory | undefined;
  readonly #replies = new TransientMap<RepliedCall, UnsentReply>();
  /** The waiting calls with their callbacks, oldest first. */
  readonly #waiting = new TransientMap<RepliedCall, () => void>();
  #bytes = 0;
  #isScheduled = false;
  /** The timer for stall checks. It runs only while calls are waiting. */
  #stallChecks: Timer | undefined;

  /**
   * `turns` is the time budget per turn for resuming waiting calls. Calls also wait while `memory`, the memory budget
   * of all clients (client-memory.ts), is nearly used up.
   */
  constructor(bytesMax: number, clock: Clock, turns: TurnBudget, memory?: SharedMemory) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#turns = turns;
    this.#memory = memory;
  }

  /** True if the next call with a large response should {@link wait}. */
  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax || this.#waiting.size > 0;
  }

  /** Tracks a call whose response is complete but still partly queued. */
  add(call: RepliedCall, weight: number = 1): void {
    const bytes = Math.ceil(call.queuedBytes * weight);
    this.#replies.set(call, { bytes, seenBytes: undefined });
    this.#bytes += bytes;
  }

  /**
   * Calls `resume` in a later turn: when the unsent bytes are below the limit and earlier calls have resumed, or when
   * this call has closed.
   */
  wait(call: RepliedCall, resume: () => void): void {
    this.#waiting.set(call, resume);
    this.#stallChecks ??= this.#clock.setRepeating(STALL_MS, () => this.#forgetStalled());
    this.#schedule();
  }

  /** Stops tracking a call whose response was sent or discarded. */
  ended(call: RepliedCall): void {
    this.#forget(call);
    const resume = this.#waiting.take(call);
    if (resume !== undefined) this.#turns.wait(resume);
    this.#schedule();
  }

  #forget(call: RepliedCall): void {
    this.#bytes -= this.#replies.take(call)?.bytes ?? 0;
  }

  #forgetStalled(): void {
    for (const call of this.#replies.keys()) {
      const reply = this.#replies.get(call)!;
      if (reply.seenBytes === call.queuedBytes && call.sendWindow <= 0) this.#forget(call);
      else reply.seenBytes = call.queuedBytes;
    }
    this.#schedule();
  }

  #schedule(): void {
    if (this.#waiting.size === 0) {
      this.#stallChecks?.cancel();
      this.#stallChecks = undefined;
    } else if (!this.#isScheduled && this.#bytes < this.#bytesMax) {
      this.#isScheduled = true;
      this.#turns.wait(() => {
        if (this.#memory?.isTight === true) this.#memory.whenNotTight(() => this.#resumeNext());
        else this.#resumeNext();
      });
    }
  }

  /** Resumes only one call, because its response may reach the limit again. */
  #resumeNext(): void {
    const startMs = this.#clock.now();
    if (this.#bytes < this.#bytesMax) this.#waiting.shift()?.[1]();
    this.#turns.spend(this.#clock.now() - startMs);
    this.#isScheduled = false;
    this.#schedule();
  }
}
