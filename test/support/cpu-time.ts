/**
 * Measures CPU time, for tests that distinguish linear from quadratic work. Wall-clock time would make them fail on a
 * busy machine.
 */

/** The CPU time of all threads of this process, in milliseconds. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
