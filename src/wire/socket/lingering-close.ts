/** Lingering close of a connection on which this side has sent everything (RFC 9112 section 9.6). */
import type { Duplex } from "node:stream";
import type { Clock } from "../../base/io/clock.ts";

/**
 * Destroys the socket unless the other side closes it within `timeoutMs`. Closing immediately while the other side is
 * still sending could make it lose the last response to a TCP reset.
 */
export function closeWithin(socket: Duplex, timeoutMs: number, clock: Clock): void {
  const timer = clock.setTimer(timeoutMs, () => socket.destroy());
  socket.on("close", () => timer.cancel());
}
