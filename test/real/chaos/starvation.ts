/**
 * Measures how long processes were runnable but waited for a CPU, so that tests can discount a busy machine. Reads
 * Linux's /proc/PID/schedstat ("ran waited timeslices", in nanoseconds) for the main thread, where Node does everything
 * that matters here. Zero on other systems.
 */
import { readFileSync } from "node:fs";

/** Milliseconds that the main thread of a process has waited for a processor since it began. */
function waitedMs(pid: number | undefined): number {
  try {
    return Number(readFileSync(`/proc/${pid ?? 0}/schedstat`, "utf8").split(" ")[1]) / 1e6;
  } catch {
    // The process has exited, or this is not Linux.
    return 0;
  }
}

/**
 * Returns a function to call at the end of a measurement. It gives the CPU wait of this process plus the longest wait
 * among `pids`.
 */
export function starvation(pids: readonly (number | undefined)[]): () => number {
  const measured = [process.pid, ...pids];
  const before = measured.map(waitedMs);
  return () => {
    const [own, ...others] = measured.map((pid, i) => Math.max(0, waitedMs(pid) - before[i]!));
    return own! + Math.max(0, ...others);
  };
}
