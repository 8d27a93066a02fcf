/**
 * Caches an Entra ID access token, and renews it before it expires.
 *
 * The SDK's own cache renews tokens in a promise that is never awaited, so a failed renewal would crash the process. It
 * does that only for tokens that are still valid, so `azure-client.ts` reports every token to the SDK as expired.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";

const RENEWAL_WINDOW_MS = 300_000;
const RENEWAL_INTERVAL_MS = 10_000;
/** A token is treated as expired this much early, so that a request reaches the store while it is still valid. */
const EXPIRY_MARGIN_MS = 5000;

export interface Token {
  readonly token: string;
  readonly expiresOnTimestamp: number;
  readonly refreshAfterTimestamp?: number;
}

/** The token service rejected the request, or could not be reached. */
export class TokenError extends ToolError {}

export class TokenCache {
  readonly #nowMs: () => number;
  #token: Token | undefined;
  #renewal: Promise<Token> | undefined;
  #renewalMs = Number.NEGATIVE_INFINITY;

  constructor(nowMs: () => number = Date.now) {
    this.#nowMs = nowMs;
  }

  /** Returns a valid token. Waits for `fetch`, and rejects if it fails, only when no valid token is cached. */
  async get(fetch: () => Promise<Token>): Promise<string> {
    const nowMs = this.#nowMs();
    if (this.#token === undefined || nowMs >= this.#token.expiresOnTimestamp - EXPIRY_MARGIN_MS)
      return (await this.#renew(fetch)).token;
    const { token, expiresOnTimestamp, refreshAfterTimestamp = expiresOnTimestamp } = this.#token;
    const isDue = nowMs >= Math.min(refreshAfterTimestamp, expiresOnTimestamp - RENEWAL_WINDOW_MS);
    // Renew in the background and ignore errors. A persistent failure surfaces once the token has expired.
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
