/**
 * Waits for the first bytes of accepted sockets, which tell the protocol. A socket that sends none in time is closed.
 */
import type { Socket } from "node:net";
import type { Clock, Timer } from "../../../io/clock.ts";

export class ProtocolSniffer {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** Until when each may take, the first one's time first. */
  readonly #sockets: Map<Socket, number>;
  /**
   * For the first one, or for one that has been decided since: most are within a millisecond, and a timer for each
   * would cost more than they do.
   */
  #timer: Timer | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
    this.#sockets = new Map();
    this.#timer = undefined;
  }

  /**
   * Asks `decide` with all that has arrived so far until it returns what is to be done with the socket, which is then
   * the caller's again. `onSilentEnd`: the socket closed without a byte.
   */
  sniff(socket: Socket, decide: (bytes: Uint8Array) => (() => void) | undefined, onSilentEnd?: () => void): void {
    let seen: Uint8Array | undefined;
    this.#sockets.set(socket, this.#clock.now() + this.#timeoutMs);
    this.#timer ??= this.#arm(this.#timeoutMs);
    const stop = (): void => {
      this.#sockets.delete(socket);
      socket.off("data", onData);
      socket.off("close", onClose);
    };
    const onClose = (): void => {
      // One that was closed for its silence did not end by itself.
      if (this.#sockets.delete(socket) && seen === undefined) onSilentEnd?.();
    };
    const onData = (chunk: Uint8Array): void => {
      seen = seen === undefined ? chunk : Buffer.concat([seen, chunk]);
      const proceed = decide(seen);
      if (proceed === undefined) return;
      stop();
      proceed();
    };
    socket.on("data", onData);
    socket.on("close", onClose);
  }

  #arm(delayMs: number): Timer {
    return this.#clock.setTimer(delayMs, () => {
      this.#timer = undefined;
      const now = this.#clock.now();
      for (const [socket, untilMs] of this.#sockets) {
        // Timers may fire a little early.
        if (untilMs - now > 0.5) {
          this.#timer = this.#arm(untilMs - now);
          break;
        }
        this.#sockets.delete(socket);
        socket.destroy();
      }
    });
  }

  destroy(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    for (const socket of this.#sockets.keys()) socket.destroy();
  }
}
