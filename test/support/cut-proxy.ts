/** A TCP proxy that breaks its connections on request, even in mid-message, to test how clients recover. */
import { connect, createServer, type Server, type Socket } from "node:net";

export class CutProxy {
  readonly #server: Server;
  readonly #sockets: Set<Socket>;
  readonly #targetPort: number;
  /** The number of connections accepted so far. */
  connections: number;
  /** While true, connections are refused as soon as they are made. */
  refuses: boolean;

  private constructor(targetPort: number) {
    this.connections = 0;
    this.refuses = false;
    this.#sockets = new Set();
    this.#targetPort = targetPort;
    this.#server = createServer((inner) => {
      if (this.refuses) {
        inner.destroy();
        return;
      }
      this.connections++;
      const outer = connect({ host: "127.0.0.1", port: targetPort, noDelay: true });
      for (const [from, to] of [
        [inner, outer],
        [outer, inner],
      ] as const) {
        this.#sockets.add(from);
        from.on("error", () => to.destroy());
        from.on("close", () => {
          this.#sockets.delete(from);
          to.destroy();
        });
        from.pipe(to);
      }
    });
  }

  static async start(targetPort: number, port = 0): Promise<CutProxy> {
    const proxy = new CutProxy(targetPort);
    await new Promise<void>((resolve) => proxy.#server.listen(port, "127.0.0.1", resolve));
    return proxy;
  }

  get port(): number {
    const address = this.#server.address();
    return typeof address === "object" && address !== null ? address.port : 0;
  }

  get open(): number {
    return this.#sockets.size / 2;
  }

  /** Breaks all connections at once. */
  cut(): void {
    for (const socket of this.#sockets) breakOff(socket);
  }

  /**
   * Stops forwarding on the existing connections, and leaves them open. With `answers`, only data from the target is
   * held back.
   */
  freeze(what: "all" | "answers" = "all"): void {
    for (const socket of this.#sockets) {
      if (what === "all" || socket.remotePort === this.#targetPort) socket.unpipe().pause();
    }
  }

  async close(): Promise<void> {
    this.cut();
    await new Promise<void>((resolve) => this.#server.close(() => resolve()));
  }
}

/**
 * Resets a connection. One that is shutting down is closed instead: Node might never release it, and the process
 * would spin on exit.
 */
export function breakOff(socket: Socket): void {
  if (socket.writableEnded) socket.destroy();
  else socket.resetAndDestroy();
}
