/**
 * The keys of a lease, as latin1 strings, with a cache of which users may write all of them. Every put with the lease
 * and every keep-alive checks that permission, and a full check took 26 ms for 100,000 keys. So only the keys attached
 * since the user's last check are checked, until users or roles change.
 */
import type { AuthInfo } from "../auth/auth-info.ts";
import { KeySet } from "./key-set.ts";

interface KnownUser {
  /**
   * Index in `#since` of the first key not yet checked for this user. Undefined if the user has never passed a check.
   */
  readonly checked: number | undefined;
  /** The key on which the user's last check failed. */
  readonly refusedKey: string | undefined;
}

export class LeaseKeys extends KeySet {
  #users: Map<string, KnownUser> | undefined = undefined;
  /** The auth revision at which the cached checks were made. */
  #authRevision: number = 0;
  /** The keys attached since the oldest cached check, in order of attachment. */
  #since: string[] = [];

  override add(key: string): void {
    if (this.#users !== undefined) this.#since.push(key);
    // Bound the list: it would grow forever if keys keep being attached and detached while a user in the cache is never
    // checked again.
    if (this.#since.length > this.size + 1) this.#forget();
    super.add(key);
  }

  /** Returns the keys whose write permission still has to be checked for this user. */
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

  /** Records that the user may write all current keys. */
  markWritable({ username }: AuthInfo, authRevision: number): void {
    const users = this.#usersAt(authRevision);
    if (users.size === 1 && users.has(username)) this.#since = [];
    users.set(username, { checked: this.#since.length, refusedKey: undefined });
  }

  /** Records that the user may not write `refusedKey`. */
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
