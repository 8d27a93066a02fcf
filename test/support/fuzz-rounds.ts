/** The number of rounds of a random test: a count that suits `npm test`, times FUZZ (default 1) for long runs. */
export function fuzzRounds(rounds: number): number {
  return Math.ceil(rounds * Number(process.env.FUZZ ?? 1));
}
