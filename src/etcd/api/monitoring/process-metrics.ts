/** The metrics of the process itself: etcd's process_* and os_fd_*, and nodejs_* in place of etcd's go_*. */
import { readdirSync, readFileSync } from "node:fs";
import { monitorEventLoopDelay } from "node:perf_hooks";
import { memoryUsage } from "../../../base/io/node/memory-usage.ts";
import type { MetricFamilies } from "../../../base/metric-families.ts";

export function processFamilies(f: MetricFamilies): void {
  const startSeconds = Math.floor(Date.now() - 1000 * process.uptime()) / 1000;
  f.counter("process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  });
  f.gauge("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", () => startSeconds);
  f.gauge("process_resident_memory_bytes", "Resident memory size in bytes.", () => memoryUsage().rss);
  f.gauge(
    "process_virtual_memory_bytes",
    "Virtual memory size in bytes.",
    () => Number(/(\d+) /.exec(procFile("statm"))?.[1] ?? 0) * 4096,
  );
  f.gauge("process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.", () =>
    limitOf("Max address space"),
  );
  f.counter("process_network_receive_bytes_total", "Number of bytes received by the process over the network.", () =>
    networkBytes("InOctets"),
  );
  f.counter("process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.", () =>
    networkBytes("OutOctets"),
  );
  f.gauge("process_open_fds", "Number of open file descriptors.", openDescriptors);
  f.gauge("process_max_fds", "Maximum number of open file descriptors.", descriptorLimit);
  f.gauge("os_fd_used", "The number of used file descriptors.", openDescriptors);
  f.gauge("os_fd_limit", "The file descriptor limit.", descriptorLimit);
  f.gauge("nodejs_version_info", "Node.js version info.", () => [{ labels: { version: process.version }, value: 1 }]);
  f.gauge("nodejs_heap_size_used_bytes", "Process heap size used from Node.js in bytes.", () => memoryUsage().heapUsed);
  f.gauge("nodejs_external_memory_bytes", "Node.js external memory size in bytes.", () => memoryUsage().external);
  // The event-loop monitor runs a timer, so it only starts at the first scrape.
  let delay: ReturnType<typeof monitorEventLoopDelay> | undefined;
  f.gauge("nodejs_eventloop_lag_p99_seconds", "The 99th percentile of the recorded event loop delays.", () => {
    if (delay === undefined) {
      delay = monitorEventLoopDelay({ resolution: 10 });
      delay.enable();
      return 0;
    }
    const seconds = delay.percentile(99) / 1e9;
    // Reset at each scrape. In a histogram that covers days, one bad hour would not show.
    delay.reset();
    return seconds;
  });
}

/** Reads a file in /proc/self. Returns "" on systems without /proc, so that the metrics based on it are 0. */
function procFile(name: string): string {
  try {
    return readFileSync(`/proc/self/${name}`, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    return "";
  }
}

function openDescriptors(): number {
  try {
    return readdirSync("/proc/self/fd").length;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === undefined) throw error;
    return 0;
  }
}

/** Returns the limit on open file descriptors, or 0 on systems without /proc. */
export function descriptorLimit(): number {
  return limitOf("Max open files");
}

/** Returns a soft resource limit of this process. "unlimited" is 2^64, as in Go's collector. */
function limitOf(name: string): number {
  const text = new RegExp(`^${name}\\s+(\\S+)`, "m").exec(procFile("limits"))?.[1];
  if (text === undefined) return 0;
  return text === "unlimited" ? 2 ** 64 : Number(text);
}

/**
 * Returns an IpExt counter from /proc/self/net/netstat. As in Prometheus' process collector, it covers the process's
 * whole network namespace.
 */
function networkBytes(field: "InOctets" | "OutOctets"): number {
  const lines = procFile("net/netstat")
    .split("\n")
    .filter((line) => line.startsWith("IpExt: "));
  const [names, values] = lines.map((line) => line.split(" "));
  const at = names?.indexOf(field) ?? -1;
  return at < 0 ? 0 : Number(values?.[at] ?? 0);
}

/**
 * Returns Node's memory statistics in bytes, under the field names of Go's runtime.MemStats where there is an
 * equivalent.
 */
export function memoryStatistics(): Readonly<Record<string, number>> {
  const { rss, heapTotal, heapUsed, external, arrayBuffers } = memoryUsage();
  return {
    Alloc: heapUsed,
    Sys: rss,
    HeapAlloc: heapUsed,
    HeapSys: heapTotal,
    HeapIdle: heapTotal - heapUsed,
    HeapInuse: heapUsed,
    External: external,
    ArrayBuffers: arrayBuffers,
  };
}
