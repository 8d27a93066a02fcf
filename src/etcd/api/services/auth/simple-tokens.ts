/**
 * Simple tokens. A token is sixteen random letters, a dot, and the Raft index just before the login's entry. Every
 * member applies the login, and so holds all tokens in memory. A token is invalidated after a period of inactivity,
 * when its user changes, or when authentication is disabled.
 *
 * A member that has not applied a token's login yet waits for it, or until a linearizable read shows that no such login
 * exists. That happens after a restore, when tokens refer to entries of the previous Raft log.
 *
 * Expiry times are grouped in one-second buckets. Using a token only updates its expiry time. The token moves to the
 * right bucket when its old bucket is swept.
 * Source of behaviour: etcd server/auth/simple_token.go.
 */
import { type QueuedCaller, whenCancelled } from "../../../../base/cancellation.ts";
import type { Clock, Timer } from "../../../../base/io/clock.ts";
import type { Random } from "../../../../base/io/random.ts";
import type { AuthInfo } from "../../../state/auth/auth-info.ts";
import type { TokenProvider } from "./token-provider.ts";

export const SIMPLE_TOKEN_TTL_MS = 300_000;
const LETTERS = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
const PREFIX_LETTERS = 16;
const SWEEP_MS = 1000;
/**
 * How long a request with an unknown token waits for that token's login to be applied. etcd waits until the client's
 * deadline.
 */
const UNKNOWN_TOKEN_WAIT_MS = 5000;

/** Reports this member's applied index. */
export interface AppliedIndex {
  readonly applied: number;
  /**
   * Calls back once the entry at `index`, which must not be applied yet, is applied. The returned function cancels the
   * wait.
   */
  whenApplied(index: number, callback: () => void): () => void;
}

export interface SimpleTokensOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly appliedIndex: AppliedIndex;
  /** The period of inactivity after which a token expires. Zero or less selects the default. */
  readonly ttlMs?: number;
  /** The maximum number of tokens. At the limit, the least recently used ones expire early. Unlimited by default. */
  readonly tokensMax?: number | undefined;
}

interface Token {
  readonly text: string;
  readonly username: string;
  expiresMs: number;
  /** The number of streams that keep this token alive through `hold()`. */
  holders: number;
  isRevoked: boolean;
}

export class SimpleTokens implements TokenProvider {
  readonly #clock: Clock;
  readonly #random: Random;
  readonly #appliedIndex: AppliedIndex;
  readonly #ttlMs: number;
  readonly #tokensMax: number;
  readonly #tokens = new Map<string, Token>();
  readonly #byUser = new Map<string, Set<Token>>();
  /** Maps a second of the monotonic clock to the tokens that may expire in that second. */
  readonly #buckets = new Map<number, Token[]>();
  #nextSecond = 0;
  #sweep: Timer | undefined;

  constructor(options: SimpleTokensOptions) {
    this.#clock = options.clock;
    this.#random = options.random;
    this.#appliedIndex = options.appliedIndex;
    const ttlMs = options.ttlMs ?? 0;
    this.#ttlMs = ttlMs > 0 ? ttlMs : SIMPLE_TOKEN_TTL_MS;
    this.#tokensMax = options.tokensMax ?? Number.POSITIVE_INFINITY;
  }

  /** The number of valid tokens. */
  get size(): number {
    return this.#tokens.size;
  }

  enable(): void {
    if (this.#sweep !== undefined) return;
    this.#nextSecond = Math.floor(this.#clock.now() / SWEEP_MS);
    this.#sweep = this.#clock.setRepeating(SWEEP_MS, () => this.#expire());
  }

  disable(): void {
    this.#sweep?.cancel();
    this.#sweep = undefined;
    this.#tokens.clear();
    this.#byUser.clear();
    this.#buckets.clear();
  }

  invalidateUser(username: string): void {
    for (const token of this.#byUser.get(username) ?? []) {
      token.isRevoked = true;
      this.#tokens.delete(token.text);
    }
    this.#byUser.delete(username);
  }

  newPrefix(): string {
    let prefix = "";
    for (let i = 0; i < PREFIX_LETTERS; i++) prefix += LETTERS[this.#random.integer(LETTERS.length)]!;
    return prefix;
  }

  assign(username: string, prefix: string, index: number): string {
    const text = `${prefix}.${index}`;
    if (this.#sweep === undefined) return text;
    if (this.#tokens.size >= this.#tokensMax) this.#endOldest();
    const token: Token = { text, username, expiresMs: this.#clock.now() + this.#ttlMs, holders: 0, isRevoked: false };
    this.#tokens.set(text, token);
    let own = this.#byUser.get(username);
    if (own === undefined) {
      own = new Set();
      this.#byUser.set(username, own);
    }
    own.add(token);
    this.#schedule(token);
    return text;
  }

  issue(assigned: string): Promise<string> {
    return Promise.resolve(assigned);
  }

  identify(
    text: string,
    revision: number,
    settle: (info: AuthInfo | undefined) => void,
    caller?: QueuedCaller,
    catchUp?: (caller: QueuedCaller | undefined) => Promise<void>,
  ): void {
    const username = this.#use(text);
    if (username !== undefined) {
      settle({ username, revision });
      return;
    }
    const index = indexOf(text);
    // The login's entry has the token's index + 1. If that entry is already applied, the unknown token is invalid.
    if (index === undefined || this.#appliedIndex.applied > index || caller?.cancelled) {
      settle(undefined);
      return;
    }
    let isFinished = false;
    const finish = (): void => {
      if (isFinished) return;
      isFinished = true;
      timer.cancel();
      forget();
      removeCancelListener?.();
      const late = this.#use(text);
      settle(late === undefined ? undefined : { username: late, revision });
    };
    const timer = this.#clock.setTimer(UNKNOWN_TOKEN_WAIT_MS, finish);
    const forget = this.#appliedIndex.whenApplied(index + 1, finish);
    // Stop waiting only if the client cancelled. A stream that is failed because there is no leader must report that
    // error, not an invalid token.
    const removeCancelListener = caller && whenCancelled(caller, () => caller.cancelled && finish());
    // Ignore a failed linearizable read. It proves nothing, and the login may still be applied.
    catchUp?.(caller).then(finish, () => undefined);
  }

  hold(text: string): () => void {
    const token = this.#tokens.get(text);
    if (token === undefined) return () => undefined;
    token.holders++;
    return () => {
      token.holders--;
      token.expiresMs = this.#clock.now() + this.#ttlMs;
    };
  }

  #use(text: string): string | undefined {
    const token = this.#tokens.get(text);
    if (token === undefined) return undefined;
    token.expiresMs = this.#clock.now() + this.#ttlMs;
    return token.username;
  }

  #schedule(token: Token): void {
    // Round the expiry up to the next second, and never choose a bucket that has already been swept.
    const second = Math.max(Math.floor(token.expiresMs / SWEEP_MS) + 1, this.#nextSecond);
    const bucket = this.#buckets.get(second);
    if (bucket === undefined) this.#buckets.set(second, [token]);
    else bucket.push(token);
  }

  #expire(): void {
    const nowMs = this.#clock.now();
    const due: Token[] = [];
    for (const nowSecond = Math.floor(nowMs / SWEEP_MS); this.#nextSecond <= nowSecond; this.#nextSecond++) {
      const bucket = this.#buckets.get(this.#nextSecond);
      if (bucket === undefined) continue;
      this.#buckets.delete(this.#nextSecond);
      for (const token of bucket) due.push(token);
    }
    this.#end(due, nowMs);
  }

  /**
   * Sweeps the earliest bucket ahead of time, to stay within the token limit.
   * DIVERGES: in etcd, the cost of bcrypt limits the login rate. Here a repeated login is cheap, and five minutes of
   * them could fill every member's heap (ADR 0045).
   */
  #endOldest(): void {
    let first = Number.POSITIVE_INFINITY;
    for (const second of this.#buckets.keys()) first = Math.min(first, second);
    const due = this.#buckets.get(first) ?? [];
    this.#buckets.delete(first);
    this.#end(due, first * SWEEP_MS);
  }

  /**
   * Removes the due tokens, except those that are held or now expire at or after `beforeMs`. These move to a later
   * bucket.
   */
  #end(due: readonly Token[], beforeMs: number): void {
    const nowMs = this.#clock.now();
    for (const token of due) {
      if (token.isRevoked) continue;
      if (token.holders > 0) token.expiresMs = nowMs + this.#ttlMs;
      if (token.holders > 0 || token.expiresMs >= beforeMs) this.#schedule(token);
      else this.#remove(token);
    }
  }

  #remove(token: Token): void {
    // A later login may have replaced this token with one of the same text.
    if (this.#tokens.get(token.text) === token) this.#tokens.delete(token.text);
    const own = this.#byUser.get(token.username);
    own?.delete(token);
    if (own?.size === 0) this.#byUser.delete(token.username);
  }
}

/** Returns the Raft index in a token, or undefined if the token is malformed. */
function indexOf(text: string): number | undefined {
  const parts = text.split(".", 3);
  if (parts.length !== 2 || !/^[0-9]{1,20}$/.test(parts[1]!)) return undefined;
  return Number(parts[1]);
}
