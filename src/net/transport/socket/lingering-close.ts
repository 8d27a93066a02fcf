/** The end of a connection on which this side has said everything (RFC 9112 section 9.6). */
import type { Duplex } from "node:stream";
import type { Clock } from "../../../io/clock.ts";

/**
 * Leaves the other side that long to close. Closed at once while it still sends, it might lose the last answer to a
 * reset.
 */
export function closeWithin(socket: Duplex, timeoutMs: number, clock: Clock): void {
  const timer = clock.setTimer(timeoutMs, () => socket.destroy());
  socket.on("close", () => timer.cancel());
}
