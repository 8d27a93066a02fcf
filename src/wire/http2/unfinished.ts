/**
 * Timeouts for a peer's incomplete handshake, header block or frame. A handshake or header block must be complete
 * within its timeout, like the headers of an HTTP/1.1 request. A frame only has to keep making progress.
 */
export interface UnfinishedState {
  /** True once the peer's first SETTINGS frame has arrived. */
  readonly sawSettings: boolean;
  /** The stream ID of the incomplete header block, or 0 if there is none. */
  readonly blockStreamId: number;
  readonly isWithinFrame: boolean;
  readonly receivedBytes: number;
  /** True while we have paused reading. That time does not count against the peer. */
  readonly isPaused: boolean;
}

type What = "nothing" | "handshake" | "header block" | "frame";

export class UnfinishedWatch {
  readonly #handshakeTimeoutMs: number;
  readonly #timeoutMs: number;
  #what: What = "nothing";
  #streamId = 0;
  #receivedBytes = 0;
  #sinceMs = 0;

  /** `handshakeTimeoutMs` applies to the handshake, and `http1HeaderTimeoutMs` to header blocks and frames. */
  constructor(limits: { readonly handshakeTimeoutMs: number; readonly http1HeaderTimeoutMs: number }) {
    this.#handshakeTimeoutMs = limits.handshakeTimeoutMs;
    this.#timeoutMs = limits.http1HeaderTimeoutMs;
  }

  /** Call this every few seconds. Returns true if the peer has exceeded a timeout. */
  isLate(nowMs: number, state: UnfinishedState): boolean {
    const { blockStreamId, receivedBytes } = state;
    const what = whatOf(state);
    const isGoingOn = what === "frame" && receivedBytes !== this.#receivedBytes;
    if (what !== this.#what || blockStreamId !== this.#streamId || isGoingOn || state.isPaused) this.#sinceMs = nowMs;
    this.#what = what;
    this.#streamId = blockStreamId;
    this.#receivedBytes = receivedBytes;
    if (what === "nothing") return false;
    return nowMs - this.#sinceMs >= (what === "handshake" ? this.#handshakeTimeoutMs : this.#timeoutMs);
  }
}

function whatOf({ sawSettings, blockStreamId, isWithinFrame }: UnfinishedState): What {
  if (!sawSettings) return "handshake";
  if (blockStreamId !== 0) return "header block";
  return isWithinFrame ? "frame" : "nothing";
}
