/**
 * The keys of a lease, as latin1 strings, and a user who may write all of them. Each put with the lease and each keep-alive has to check that permission, which took
 * 26 ms for 100,000 keys. So only keys attached since the last check are looked at, until users or roles change.
 */
import type { AuthInfo } from "../auth/auth-info.ts";
import { KeyMap } from "../mvcc/key-map.ts";
import { isLongKey } from "../mvcc/long-keys.ts";

/** A Set whose items come and go throws once it has more than twice as many. */
const FIRST_KEYS_MAX = 2 ** 22;

export class LeaseKeys implements Iterable<string> {
  readonly #first: Set<string> = new Set();
  /** Those that are too long or too many for a Set. */
  #further: KeyMap<true> | undefined = undefined;
  #writer: string | undefined = undefined;
  /** At the time of that check. */
  #authRevision: number = 0;
  #since: string[] = [];

  get size(): number {
    return this.#first.size + (this.#further?.size ?? 0);
  }

  has(key: string): boolean {
    return this.#first.has(key) || this.#further?.get(key) === true;
  }

  add(key: string): void {
    if (this.#writer !== undefined) this.#since.push(key);
    // Others attach and detach keys, and it is never checked again: do not gather them for ever.
    if (this.#since.length > this.size + 1) this.#forget();
    const fits = !isLongKey(key) && this.#first.size < FIRST_KEYS_MAX;
    if (fits && this.#further?.get(key) === undefined) this.#first.add(key);
    else if (!this.#first.has(key)) (this.#further ??= new KeyMap()).set(key, true);
  }

  delete(key: string): void {
    if (!this.#first.delete(key)) this.#further?.delete(key);
  }

  [Symbol.iterator](): Iterator<string> {
    if (this.#further === undefined) return this.#first.values();
    // A copy: a key that is put again meanwhile may move to where the walk has been.
    return [...this.#first, ...Array.from(this.#further.entries(), ([key]) => key)].values();
  }

  /** Those that are still to be checked for this user. */
  toCheck({ username, revision }: AuthInfo, authRevision: number): Iterable<string> {
    const isKnown = username === this.#writer && revision >= authRevision && authRevision === this.#authRevision;
    return isKnown ? this.#since.filter((key) => this.has(key)) : this;
  }

  /** The user may write all of them. */
  markWritable({ username }: AuthInfo, authRevision: number): void {
    this.#writer = username;
    this.#authRevision = authRevision;
    this.#since = [];
  }

  #forget(): void {
    this.#writer = undefined;
    this.#since = [];
  }
}
