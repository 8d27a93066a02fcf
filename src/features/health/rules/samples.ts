/** The latest values of a measurement. Samples from before the first one count as 0. */
export class Samples {
  readonly #values: Float64Array;
  #next = 0;

  constructor(count: number) {
    this.#values = new Float64Array(count);
  }

  add(value: number): void {
    this.#values[this.#next] = value;
    this.#next = (this.#next + 1) % this.#values.length;
  }

  get sum(): number {
    let sum = 0;
    for (let i = 0; i < this.#values.length; i++) sum += this.#values[i]!;
    return sum;
  }

  get mean(): number {
    return this.sum / this.#values.length;
  }

  get max(): number {
    let max = 0;
    for (let i = 0; i < this.#values.length; i++) max = Math.max(max, this.#values[i]!);
    return max;
  }

  /** The value that three quarters of the samples reach. */
  get lowerQuartile(): number {
    const rank = this.#values.length >> 2;
    // Most samples of a member that is not writing all the time are 0, and then there is no need to sort.
    let zeros = 0;
    for (let i = 0; i < this.#values.length; i++) if (this.#values[i] === 0) zeros++;
    return zeros > rank ? 0 : this.#values.slice().sort()[rank]!;
  }
}
