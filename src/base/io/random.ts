/**
 * The server's source of randomness. The real implementation uses node:crypto, and the simulated one a seeded
 * generator.
 */
export interface Random {
  /** Uniform integer in [0, bound), bound <= 2^48. */
  integer(bound: number): number;
  /** Uniform 64-bit value. */
  u64(): bigint;
  /** Fresh random bytes. */
  bytes(length: number): Uint8Array;
}
