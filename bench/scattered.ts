/**
 * Maps each number to eight distinct hexadecimal digits, far from those of the next number. Benchmarks use them to
 * write keys out of key order.
 */
export function scattered(i: number): string {
  return (Math.imul(i, 0x9e3779b1) >>> 0).toString(16).padStart(8, "0");
}

/** The i-th of many keys of 64 bytes, in a hundred namespaces. */
export function scatteredPodKey(i: number): Uint8Array {
  return Buffer.from(`/registry/pods/namespace-${i % 100}/web-`.padEnd(64, scattered(i)));
}
