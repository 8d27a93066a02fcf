/**
 * The keys of a lease, as latin1 strings, and a user who may write all of them. Each put with the lease and each keep-alive has to check that permission, which took
 * 26 ms for 100,000 keys. So only keys attached since the last check are looked at, until users or roles change.
 */
import type { AuthInfo } from "../auth/auth-info.ts";
import { isLongKey, LongKeys } from "../mvcc/long-keys.ts";

export class LeaseKeys implements Iterable<string> {
  readonly #short: Set<string> = new Set();
  #long: LongKeys<true> | undefined = undefined;
  #writer: string | undefined = undefined;
  /** At the time of that check. */
  #authRevision: number = 0;
  #since: string[] = [];

  get size(): number {
    return this.#short.size + (this.#long?.size ?? 0);
  }

  has(key: string): boolean {
    return isLongKey(key) ? this.#long?.get(key) === true : this.#short.has(key);
  }

  add(key: string): void {
    if (this.#writer !== undefined) this.#since.push(key);
    // Others attach and detach keys, and it is never checked again: do not gather them for ever.
    if (this.#since.length > this.size + 1) this.#forget();
    if (isLongKey(key)) (this.#long ??= new LongKeys()).set(key, true);
    else this.#short.add(key);
  }

  delete(key: string): void {
    (isLongKey(key) ? this.#long : this.#short)?.delete(key);
  }

  [Symbol.iterator](): Iterator<string> {
    if (this.#long === undefined) return this.#short.values();
    return [...this.#short, ...this.#long.entries().map(([key]) => key)].values();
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
