import type { Socket } from "node:net";

/**
 * Resolves when the socket closes, even after an error. `once(socket, "close")` would reject on the connection reset
 * that occurs when a server closes before it has read everything.
 */
export function closedSocket(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    socket.on("error", () => undefined);
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}
