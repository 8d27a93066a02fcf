/**
 * Waits for the first bytes of accepted sockets, which identify the protocol. A socket that does not send them in time
 * is closed.
 */
import type { Socket } from "node:net";
import type { Clock, Timer } from "../../base/io/clock.ts";

export class ProtocolSniffer {
  readonly #clock: Clock;
  readonly #timeoutMs: number;
  /** The deadline of each waiting socket, earliest first. */
  readonly #sockets = new Map<Socket, number>();
  /**
   * One timer for the earliest deadline, even if that socket's protocol has been identified since. Most sockets are
   * identified within a millisecond, so a timer per socket would cost more than the sniffing itself.
   */
  #timer: Timer | undefined;

  constructor(clock: Clock, timeoutMs: number) {
    this.#clock = clock;
    this.#timeoutMs = timeoutMs;
  }

  /**
   * Calls `decide` with all bytes received so far, until it returns an action. The sniffer then releases the socket and
   * runs the action. `onSilentEnd` is called if the client closes the socket without sending a byte.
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
      // A socket that the timeout closed is no longer in the map, and is not reported.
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
