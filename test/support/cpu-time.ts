/**
 * Measures CPU time, for tests that distinguish linear from quadratic work. Wall-clock time would make them fail on a
 * busy machine.
 */

/** Milliseconds that this process has computed, on all its threads. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
