/**
 * A listening socket that is opened before the server is ready. Go leaves early connections in the kernel's backlog,
 * but Node always accepts them, so they wait here. Waiting connections are read, because only reading shows that a
 * client has disconnected: a probe must not keep a file descriptor open, and an abandoned request should not run later.
 */
import { createServer, type Server, type Socket } from "node:net";
import type { Clock, Timer } from "../../base/io/clock.ts";

/** A waiting connection is no longer read once it has sent this much. */
const BUFFERED_BYTES_MAX = 16 * 1024;

/**
 * Once connections may no longer wait, a new connection has this long to send first bytes that satisfy the `matches`
 * function passed to `divert`. Otherwise it is closed.
 */
const FIRST_BYTES_MS = 150;

interface Diversion {
  readonly matches: (first: Buffer) => boolean;
  readonly accept: (socket: Socket) => void;
}

interface WaitingRules {
  /** Connections beyond this number are accepted and closed immediately. */
  readonly connectionsMax: number;
  /** Decides from a connection's first chunk whether it waits or is closed. By default all connections wait. */
  readonly mayWait?: ((first: Buffer) => boolean) | undefined;
}

export class ReservedPort {
  /** The caller must call `listen()` on this server. */
  readonly server: Server;
  /** Each waiting socket, with a function that stops reading it and pushes the bytes read back onto its stream. */
  readonly #waiting = new Map<Socket, () => void>();
  #waitLimit: Timer | undefined;
  #diversion: Diversion | undefined;
  #mayWait: WaitingRules["mayWait"];

  constructor({ connectionsMax, mayWait }: WaitingRules) {
    this.#mayWait = mayWait;
    this.server = createServer({ noDelay: true }, (socket) => this.#hold(socket));
    this.server.maxConnections = connectionsMax;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /** Until {@link serve} is called, passes each connection whose first chunk satisfies `matches` to `accept`. */
  divert(matches: Diversion["matches"], accept: Diversion["accept"]): void {
    this.#diversion = { matches, accept };
  }

  #hold(socket: Socket): void {
    let received: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      const isFirst = received.length === 0;
      received = Buffer.concat([received, chunk]);
      if (isFirst && this.#diversion?.matches(chunk) === true) this.#pass(socket, this.#diversion.accept);
      else if (isFirst && this.#mayWait?.(chunk) === false) socket.destroy();
      else if (received.length >= BUFFERED_BYTES_MAX) socket.pause();
    };
    const drop = (): void => {
      this.#waiting.delete(socket);
      socket.destroy();
    };
    socket.on("data", onData).on("end", drop).on("error", drop).on("close", drop);
    this.#waiting.set(socket, () => {
      socket.pause();
      // read() emits "data". Push all bytes back as one chunk, because the transport bypasses the stream after the
      // first chunk.
      while (socket.readableLength > 0) socket.read();
      socket.off("data", onData).off("end", drop).off("error", drop).off("close", drop);
      if (received.length > 0) socket.unshift(received);
    });
  }

  /**
   * After `waitMs`, closes the waiting connections, and every new one until {@link serve} is called. Only the first
   * call has an effect.
   */
  limitWait(clock: Clock, waitMs: number): void {
    this.#waitLimit ??= clock.setTimer(waitMs, () => {
      this.#mayWait = () => false;
      this.server.on("connection", (socket) => {
        if (this.#diversion === undefined) socket.destroy();
        else {
          const timer = clock.setTimer(FIRST_BYTES_MS, () => {
            if (this.#waiting.has(socket)) socket.destroy();
          });
          socket.once("close", () => timer.cancel());
        }
      });
      for (const socket of this.#waiting.keys()) socket.destroy();
    });
  }

  /**
   * Passes the waiting connections, and all later ones, to `accept`. The caller must handle the server's errors from
   * then on.
   */
  serve(accept: (socket: Socket) => void): void {
    this.#waitLimit?.cancel();
    this.server.removeAllListeners("error").removeAllListeners("connection").on("connection", accept);
    this.#diversion = undefined;
    for (const socket of this.#waiting.keys()) this.#pass(socket, accept);
  }

  #pass(socket: Socket, accept: (socket: Socket) => void): void {
    const release = this.#waiting.get(socket)!;
    this.#waiting.delete(socket);
    if (socket.destroyed) return;
    release();
    accept(socket);
    socket.resume();
  }

  /** Stops listening, and closes the connections that still wait. */
  close(): void {
    this.#waitLimit?.cancel();
    this.server.close();
    for (const socket of this.#waiting.keys()) socket.destroy();
  }
}
