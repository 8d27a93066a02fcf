/**
 * TCP keepalive with etcd's timing: after 30 s of silence, nine probes, 15 s apart. Node's default is ten probes one
 * second apart, so a short network outage would close the connection. The TCP reset is lost in the same outage, and a
 * client that does not ping would wait on its watch forever.
 */

const IDLE_MS = 30_000;
const INTERVAL_MS = 15_000;
const PROBES = 9;

interface ProbedSocket {
  setKeepAlive(enable: boolean, idleMs: number, intervalMs: number, probes: number): unknown;
}

export function enableTcpKeepalive(socket: ProbedSocket): void {
  socket.setKeepAlive(true, IDLE_MS, INTERVAL_MS, PROBES);
}
