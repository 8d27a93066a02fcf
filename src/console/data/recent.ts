/** Holds the newest uploads or plans between the calls of a dialog. */
import { randomUUID } from "node:crypto";
import { Refusal } from "../problem.ts";

const KEPT_MAX = 4;

export class Recent<T> {
  readonly #noun: string;
  readonly #values = new Map<string, T>();

  constructor(noun: string) {
    this.#noun = noun;
  }

  /** Returns the ID. */
  add(value: T): string {
    const id = randomUUID();
    for (const old of [...this.#values.set(id, value).keys()].slice(0, -KEPT_MAX)) this.#values.delete(old);
    return id;
  }

  get(id: string): T {
    const value = this.#values.get(id);
    if (value === undefined)
      throw new Refusal("conflict", `the console no longer holds this ${this.#noun}; start again`);
    return value;
  }
}
