/** How long the steps towards a connection with a peer may take: its name, the connection itself, the TLS handshake. */
import { isIP, type Socket } from "node:net";
import type { Clock } from "../../io/clock.ts";

/**
 * DIVERGES (ADR 0046): not a part of the time for the connection, which is 2 s by default. A slow name server would
 * keep the members apart for good.
 */
const LOOKUP_TIMEOUT_MS = 10_000;
/**
 * As in Go: on a machine with too much to do a handshake takes seconds, and one that is given up was work for nothing
 * on both sides.
 */
const TLS_HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * Calls `onTimeout` with the reason when a step of a socket that has just begun to connect to `host` takes too long,
 * and `onStep` when one is done.
 */
export function limitConnecting(
  socket: Socket,
  host: string,
  { clock, dialTimeoutMs }: { readonly clock: Clock; readonly dialTimeoutMs: number },
  { onTimeout, onStep }: { readonly onTimeout: (reason: string) => void; readonly onStep: (() => void) | undefined },
): void {
  // A socket from the pool is connected.
  if (!socket.connecting) return;
  const limit = (ms: number, reason: string) => clock.setTimer(ms, () => onTimeout(reason));
  let timer =
    isIP(host) === 0 ? limit(LOOKUP_TIMEOUT_MS, `lookup ${host}: i/o timeout`) : limit(dialTimeoutMs, "dial timeout");
  const stop = (): void => timer.cancel();
  socket.once("lookup", () => {
    stop();
    // A search that was called off reports too.
    if (!socket.destroyed) timer = limit(dialTimeoutMs, "dial timeout");
  });
  socket.once("connect", () => {
    stop();
    if ("encrypted" in socket) timer = limit(TLS_HANDSHAKE_TIMEOUT_MS, "net/http: TLS handshake timeout");
  });
  socket.once("secureConnect", stop);
  socket.once("close", stop);
  if (onStep !== undefined) for (const step of ["lookup", "connect", "secureConnect"]) socket.once(step, onStep);
}
