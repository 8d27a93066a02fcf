/**
 * TCP keepalive with etcd's timing: after 30 s of silence, nine probes, 15 s apart. Node's default is ten probes one
 * second apart, so a short network outage would close the connection. The TCP reset is lost in the same outage, and a
 * client that does not ping would wait on its watch forever.
 */
import { Socket } from "node:net";

const IDLE_MS = 30_000;
const INTERVAL_MS = 15_000;
const PROBES = 9;
/**
 * DIVERGES: the idle time to use if Node cannot set the probe interval. Such rare probes are unlikely to coincide with
 * an outage, and still come before the four-minute idle timeout of some NATs.
 */
const IDLE_WITHOUT_INTERVAL_MS = 150_000;

/**
 * Whether `setKeepAlive` accepts a probe interval. It does not in Node 20 and 22, nor in early releases of 24 and 26.
 */
const TAKES_INTERVAL = Socket.prototype.setKeepAlive.length > 2;

interface ProbedSocket {
  setKeepAlive(enable: boolean, idleMs: number, intervalMs: number, probes: number): unknown;
}

export function enableTcpKeepalive(socket: ProbedSocket): void {
  socket.setKeepAlive(true, TAKES_INTERVAL ? IDLE_MS : IDLE_WITHOUT_INTERVAL_MS, INTERVAL_MS, PROBES);
}
