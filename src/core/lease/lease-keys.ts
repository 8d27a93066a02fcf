/**
 * The keys of a lease, as latin1 strings, and who may write all of them. Each put with the lease and each keep-alive
 * has to check that permission, which took 26 ms for 100,000 keys. So only keys attached since a user's last check are
 * looked at, until users or roles change.
 */
import type { AuthInfo } from "../auth/auth-info.ts";
import { KeySet } from "./key-set.ts";

interface KnownUser {
  /** May write all keys but those from this index of `#since` on. Undefined: was never allowed. */
  readonly checked: number | undefined;
  /** What the last check failed for. */
  readonly refusedKey: string | undefined;
}

export class LeaseKeys extends KeySet {
  #users: Map<string, KnownUser> | undefined = undefined;
  /** At the time of their checks. */
  #authRevision: number = 0;
  /** Keys in the order in which they were attached, from the oldest of those checks on. */
  #since: string[] = [];

  override add(key: string): void {
    if (this.#users !== undefined) this.#since.push(key);
    // Others attach and detach keys, and a user is never checked again: do not gather them for ever.
    if (this.#since.length > this.size + 1) this.#forget();
    super.add(key);
  }

  /** Those that are still to be checked for this user. */
  toCheck({ username, revision }: AuthInfo, authRevision: number): Iterable<string> {
    const isValid = revision >= authRevision && authRevision === this.#authRevision;
    const known = isValid ? this.#users?.get(username) : undefined;
    if (known === undefined) return this;
    const { checked, refusedKey } = known;
    if (refusedKey !== undefined && this.has(refusedKey)) return this.#startingWith(refusedKey);
    return checked === undefined ? this : this.#since.slice(checked).filter((key) => this.has(key));
  }

  *#startingWith(key: string): Iterable<string> {
    yield key;
    yield* this;
  }

  /** The user may write all of them. */
  markWritable({ username }: AuthInfo, authRevision: number): void {
    const users = this.#usersAt(authRevision);
    if (users.size === 1 && users.has(username)) this.#since = [];
    users.set(username, { checked: this.#since.length, refusedKey: undefined });
  }

  /** The user may not write this one. */
  markRefused({ username }: AuthInfo, authRevision: number, refusedKey: string): void {
    const users = this.#usersAt(authRevision);
    users.set(username, { checked: users.get(username)?.checked, refusedKey });
  }

  #usersAt(authRevision: number): Map<string, KnownUser> {
    if (authRevision !== this.#authRevision) this.#forget();
    this.#authRevision = authRevision;
    return (this.#users ??= new Map());
  }

  #forget(): void {
    this.#users = undefined;
    this.#since = [];
  }
}
