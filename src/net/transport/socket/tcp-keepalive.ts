/**
 * The system's probes of a silent connection. etcd gives one up after 30 s and nine probes, 15 s apart. Node's own ten
 * probes are a second apart, so a short failure of the network ends it. The reset is lost in that failure too, and a
 * client that does not ping waits on its watch for ever.
 */
import { Socket } from "node:net";

const IDLE_MS = 30_000;
const INTERVAL_MS = 15_000;
const PROBES = 9;
/**
 * DIVERGES: where the interval cannot be set, few failures meet probes this rare. They still come before the four
 * minutes after which some NATs forget.
 */
const IDLE_WITHOUT_INTERVAL_MS = 150_000;

/** Node 20 and 22 do not, nor early releases of 24 and 26. */
const TAKES_INTERVAL = Socket.prototype.setKeepAlive.length > 2;

interface ProbedSocket {
  setKeepAlive(enable: boolean, idleMs: number, intervalMs: number, probes: number): unknown;
}

export function probeWhenSilent(socket: ProbedSocket): void {
  socket.setKeepAlive(true, TAKES_INTERVAL ? IDLE_MS : IDLE_WITHOUT_INTERVAL_MS, INTERVAL_MS, PROBES);
}
