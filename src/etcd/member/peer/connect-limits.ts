/** Timeouts for the steps of connecting to a peer: name lookup, TCP connection and TLS handshake. */
import { isIP, type Socket } from "node:net";
import type { Clock } from "../../../base/io/clock.ts";

/**
 * DIVERGES (ADR 0046): the name lookup does not count against the dial timeout, which is 2 s by default. Otherwise a
 * slow name server would keep members from ever connecting.
 */
const LOOKUP_TIMEOUT_MS = 10_000;
/**
 * The TLS handshake timeout, as in Go. On an overloaded machine a handshake takes seconds, and aborting it wastes the
 * work of both sides.
 */
const TLS_HANDSHAKE_TIMEOUT_MS = 10_000;

/**
 * Watches a socket that has just started connecting to `host`. Calls `onTimeout` with a reason if a step takes too
 * long, and `onStep` after each completed step.
 */
export function limitConnecting(
  socket: Socket,
  host: string,
  { clock, dialTimeoutMs }: { readonly clock: Clock; readonly dialTimeoutMs: number },
  { onTimeout, onStep }: { readonly onTimeout: (reason: string) => void; readonly onStep: (() => void) | undefined },
): void {
  // A socket from the connection pool is already connected.
  if (!socket.connecting) return;
  const limit = (ms: number, reason: string) => clock.setTimer(ms, () => onTimeout(reason));
  let timer =
    isIP(host) === 0 ? limit(LOOKUP_TIMEOUT_MS, `lookup ${host}: i/o timeout`) : limit(dialTimeoutMs, "dial timeout");
  const stop = (): void => timer.cancel();
  socket.once("lookup", () => {
    stop();
    // A cancelled lookup also emits "lookup".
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
