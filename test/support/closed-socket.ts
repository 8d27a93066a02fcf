import type { Socket } from "node:net";

/**
 * Resolves when the socket is closed, whatever it ends by. (`once(socket, "close")` rejects when an error comes first,
 * and one comes now and then: a server that closes before it has read everything resets the connection.)
 */
export function closedSocket(socket: Socket): Promise<void> {
  return new Promise((resolve) => {
    socket.on("error", () => undefined);
    if (socket.closed) resolve();
    else socket.once("close", () => resolve());
  });
}
