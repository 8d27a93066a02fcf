/**
 * For tests that tell linear work from quadratic. By the clock they would fail on a machine that gives the process no
 * turn.
 */

/** Milliseconds that this process has computed, on all its threads. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1000;
}
