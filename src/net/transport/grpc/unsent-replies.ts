/**
 * The replies to unary calls that wait for one client to take them, and the calls that wait meanwhile: a request of
 * forty bytes may ask for a megabyte.
 *
 * What a client leaves unread for good must not stop its other calls. So streams do not count, and a reply ceases to
 * when its own window stays closed: behind a proxy of HTTP/2, the other calls are those of other clients.
 */
import { TransientMap } from "../../../base/collections/transient-map.ts";
import { DEFAULT_WINDOW_BYTES } from "../../../codec/http2/frame.ts";
import type { Clock, Timer } from "../../../io/clock.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import type { SharedMemory } from "../socket/memory-account.ts";

/** Between two looks for replies that stand still. */
const STALL_MS = 1000;

/** The least share of its bytes for which a reply counts. */
const WEIGHT_MIN = 1 / 16;

/**
 * Behind small stream windows and a large connection window, as HAProxy's, each reply moves by one window per round
 * trip. Only many at once fill the path, so each counts for less. Go's two windows are equal.
 */
export function replyWeight({ queuedBytes, http2 }: Pick<Http2Stream, "queuedBytes" | "http2">): number {
  const streamWindow = Math.max(http2.peer.initialWindowBytes, DEFAULT_WINDOW_BYTES);
  if (http2.sendWindow <= streamWindow) return 1;
  return Math.min(1, Math.max(WEIGHT_MIN, streamWindow / http2.sendWindow, streamWindow / queuedBytes));
}

export type RepliedCall = Readonly<Pick<Http2Stream, "queuedBytes" | "sendWindow">>;

interface UnsentReply {
  /** All that had to wait: it is held until the last of it has left. */
  readonly bytes: number;
  /** What was left of it at the last look. */
  seenBytes: number | undefined;
}

export class UnsentReplies {
  readonly #bytesMax: number;
  readonly #clock: Clock;
  readonly #turns: TurnBudget;
  readonly #memory: SharedMemory | undefined;
  readonly #replies: TransientMap<RepliedCall, UnsentReply>;
  /** In order. */
  readonly #waiting: TransientMap<RepliedCall, () => void>;
  #bytes: number;
  #isScheduled: boolean;
  /** Runs while calls wait. */
  #looks: Timer | undefined;

  /** `turns`: in which waiting calls go on. `memory`: of all clients; calls also wait while that is tight. */
  constructor(bytesMax: number, clock: Clock, turns: TurnBudget, memory?: SharedMemory) {
    this.#bytesMax = bytesMax;
    this.#clock = clock;
    this.#turns = turns;
    this.#memory = memory;
    this.#replies = new TransientMap();
    this.#waiting = new TransientMap();
    this.#bytes = 0;
    this.#isScheduled = false;
    this.#looks = undefined;
  }

  /** Another large reply should {@link wait}. */
  get isFull(): boolean {
    return this.#bytes >= this.#bytesMax || this.#waiting.size > 0;
  }

  /** The reply of this call is made, and some of it is queued. */
  add(call: RepliedCall, weight: number = 1): void {
    const bytes = Math.ceil(call.queuedBytes * weight);
    this.#replies.set(call, { bytes, seenBytes: undefined });
    this.#bytes += bytes;
  }

  /** Calls back in a later turn: when there is room and earlier calls have had theirs, or when this one has ended. */
  wait(call: RepliedCall, goOn: () => void): void {
    this.#waiting.set(call, goOn);
    this.#looks ??= this.#clock.setRepeating(STALL_MS, () => this.#forgetStalled());
    this.#schedule();
  }

  /** Its reply has left, or never will. */
  ended(call: RepliedCall): void {
    this.#forget(call);
    const goOn = this.#waiting.take(call);
    if (goOn !== undefined) this.#turns.wait(goOn);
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
      this.#looks?.cancel();
      this.#looks = undefined;
    } else if (!this.#isScheduled && this.#bytes < this.#bytesMax) {
      this.#isScheduled = true;
      this.#turns.wait(() => {
        if (this.#memory?.isTight === true) this.#memory.afterTightness(() => this.#letNextGo());
        else this.#letNextGo();
      });
    }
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
