/**
 * A growable table of safe integers, stored outside V8's heap. Cells take four bytes each until a value needs more, and
 * eight bytes from then on.
 */
export class NumberRows {
  readonly #columns: number;
  readonly #rowsMax: number;
  #cells: Int32Array | Float64Array;
  #length = 0;

  /**
   * `capacity` is the number of rows to allocate now. When the table grows, it allocates no spare rows beyond
   * `rowsMax`.
   */
  constructor(shape: { readonly columns: number; readonly capacity: number; readonly rowsMax?: number }) {
    this.#columns = shape.columns;
    this.#rowsMax = shape.rowsMax ?? shape.capacity;
    this.#cells = new Int32Array(shape.columns * shape.capacity);
  }

  get length(): number {
    return this.#length;
  }

  get heldBytes(): number {
    return this.#cells.byteLength;
  }

  /** The number of rows that can be added without an allocation. */
  get spareRows(): number {
    return this.#cells.length / this.#columns - this.#length;
  }

  /** Appends rows of zeros, and returns the index of the first one. */
  extend(rows: number): number {
    const first = this.#length;
    this.#length += rows;
    if (this.#length * this.#columns > this.#cells.length) {
      const size = Math.max(this.#length, Math.min(2 * first, this.#rowsMax)) * this.#columns;
      const cells = this.#cells instanceof Int32Array ? new Int32Array(size) : new Float64Array(size);
      cells.set(this.#cells);
      this.#cells = cells;
    }
    return first;
  }

  get(row: number, column: number): number {
    return this.#cells[row * this.#columns + column]!;
  }

  set(row: number, column: number, value: number): void {
    if ((value | 0) !== value && this.#cells instanceof Int32Array) this.#cells = new Float64Array(this.#cells);
    this.#cells[row * this.#columns + column] = value;
  }

  /** Overwrites a row with a row of `source`. Extra columns in `source` are ignored. */
  copyRow(row: number, source: NumberRows, sourceRow: number): void {
    const columns = this.#columns;
    const from = source.#cells;
    if (from.BYTES_PER_ELEMENT > this.#cells.BYTES_PER_ELEMENT) this.#cells = new Float64Array(this.#cells);
    const cells = this.#cells;
    const start = sourceRow * source.#columns;
    for (let column = 0; column < columns; column++) cells[row * columns + column] = from[start + column]!;
  }
}
