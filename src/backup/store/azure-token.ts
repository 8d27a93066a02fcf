/**
 * Keeps an access token of Entra ID, and renews it before it expires.
 *
 * The SDK's own cache renews in a promise that nobody awaits, so a failure there ends the process. It does that only
 * for a token that is still valid, and is therefore told that every token has expired.
 */
import { ToolError } from "../../base/errors/tool-error.ts";

const RENEWAL_WINDOW_MS = 300_000;
const RENEWAL_INTERVAL_MS = 10_000;
/** A request must reach the store before its token expires. */
const EXPIRY_MARGIN_MS = 5000;

export interface Token {
  readonly token: string;
  readonly expiresOnTimestamp: number;
  readonly refreshAfterTimestamp?: number;
}

/** The token service has refused, or could not be reached. */
export class TokenError extends ToolError {}

export class TokenCache {
  readonly #nowMs: () => number;
  #token: Token | undefined;
  #renewal: Promise<Token> | undefined;
  #renewalMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: () => number = Date.now) {
    this.#nowMs = nowMs;
  }

  /** Waits for `fetch`, and fails with it, only if there is no valid token. */
  async get(fetch: () => Promise<Token>): Promise<string> {
    const nowMs = this.#nowMs();
    if (this.#token === undefined || nowMs >= this.#token.expiresOnTimestamp - EXPIRY_MARGIN_MS)
      return (await this.#renew(fetch)).token;
    const { token, expiresOnTimestamp, refreshAfterTimestamp = expiresOnTimestamp } = this.#token;
    const isDue = nowMs >= Math.min(refreshAfterTimestamp, expiresOnTimestamp - RENEWAL_WINDOW_MS);
    // A failure that lasts is reported when the token has expired.
    if (isDue && nowMs - this.#renewalMs >= RENEWAL_INTERVAL_MS) this.#renew(fetch).catch(() => undefined);
    return token;
  }

  #renew(fetch: () => Promise<Token>): Promise<Token> {
    this.#renewalMs = this.#nowMs();
    this.#renewal ??= fetch()
      .then((token) => (this.#token = token))
      .finally(() => {
        this.#renewal = undefined;
      });
    return this.#renewal;
  }
}
