/**
 * Retries of requests to S3 and Azure, with exponential back-off and jitter. The SDKs' own retries are switched off.
 *
 * A store that has responded before, or that says it is busy, is waited for. Any other gets three quick attempts, so
 * that a wrong address fails at once.
 */
import { setTimeout as delay } from "node:timers/promises";

const PATIENCE_MS = 120_000;
const QUICK_ATTEMPTS = 3;
const QUICK_DELAY_MS_MAX = 1000;
const DELAY_MS_FIRST = 200;
const DELAY_MS_MAX = 15_000;
/** No request carries more than one part. */
const ATTEMPT_TIMEOUT_MS = 120_000;
const NOTICE_INTERVAL_MS = 30_000;

const TRANSIENT_STATUSES = [408, 429, 500, 502, 503, 504];
const NETWORK_CODES = /^(ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|ENOTFOUND|EAI_AGAIN)$/;

/** A failure that a later attempt may not have. */
export interface Transient {
  /**
   * `busy`: the store says so itself. `unreachable`: the network or a gateway failed. `credentials`: none were issued.
   */
  readonly kind: "busy" | "unreachable" | "credentials";
  readonly retryAfterMs?: number | undefined;
}

export interface RequestError extends Error {
  /** Undefined if the failure is permanent. */
  readonly transient: Transient | undefined;
}

export interface BackOffOptions {
  /** How long one request is retried; two minutes by default. With 0 it gets only the quick attempts. */
  readonly patienceMs?: number | undefined;
  /** Ends the waiting. Later requests get only the quick attempts. */
  readonly signal?: AbortSignal | undefined;
}

export interface Attempts {
  readonly failures: number;
  readonly elapsedMs: number;
  readonly patienceMs: number;
  /** Whether any request to this store has succeeded. */
  readonly hasResponded: boolean;
}

/** The delay before the next attempt, or undefined to give up. `random` is in [0, 1). */
export function retryDelayMs(
  { kind, retryAfterMs = 0 }: Transient,
  { failures, elapsedMs, patienceMs, hasResponded }: Attempts,
  random: number,
): number | undefined {
  const ceilingMs = Math.min(DELAY_MS_MAX, DELAY_MS_FIRST * 2 ** (failures - 1));
  const delayMs = Math.max(retryAfterMs, ceilingMs / 2) + (random * ceilingMs) / 2;
  if ((hasResponded || kind === "busy") && elapsedMs + delayMs <= patienceMs) return delayMs;
  // The libraries that fetch credentials have made their own quick attempts.
  return kind !== "credentials" && failures < QUICK_ATTEMPTS && delayMs <= QUICK_DELAY_MS_MAX ? delayMs : undefined;
}

/** `isFromStore`: the response has an error code of the store's API, which a proxy's error page lacks. */
export function transientResponse(response: {
  readonly status: number;
  readonly isFromStore: boolean;
  readonly retryAfter: string | undefined;
}): Transient | undefined {
  const { status, isFromStore, retryAfter = "" } = response;
  if (!TRANSIENT_STATUSES.includes(status)) return undefined;
  // Seconds or a date (RFC 9110, section 10.2.3).
  const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
  const retryAfterMs = Number.isNaN(ms) ? undefined : ms;
  return { kind: isFromStore || status === 429 || retryAfterMs !== undefined ? "busy" : "unreachable", retryAfterMs };
}

/** For an error without a response, or in the middle of one. */
export function transientNetwork({
  name,
  code = "",
}: {
  name: string;
  code?: string | undefined;
}): Transient | undefined {
  return name === "TimeoutError" || NETWORK_CODES.test(code) ? { kind: "unreachable" } : undefined;
}

/** The SDKs report a response that ends early in several ways. */
export function brokenDownload(): Error {
  return Object.assign(new Error("the download broke off"), { code: "ECONNRESET" });
}

/** One for each open store. */
export class BackOff {
  readonly #patienceMs: number;
  readonly #signal: AbortSignal | undefined;
  /** One for each request that is waiting. */
  readonly #waits = new Set<AbortController>();
  #hasResponded = false;
  /** Until the next success, so that a command with many requests does not wait for each in turn. */
  #hasGivenUp = false;
  #isClosed = false;
  #noticeMs = Number.NEGATIVE_INFINITY;

  constructor({ patienceMs = PATIENCE_MS, signal }: BackOffOptions) {
    this.#patienceMs = patienceMs;
    this.#signal = signal;
    signal?.addEventListener("abort", () => this.#endWaits(), { once: true });
  }

  /** `send` must be safe to repeat. `explain` turns what it throws into the error for the caller. */
  async run<T>(
    send: (abortSignal: AbortSignal) => Promise<T>,
    explain: (error: unknown) => RequestError | Promise<RequestError>,
  ): Promise<T> {
    const startMs = performance.now();
    for (let failures = 1; ; failures++) {
      let error: RequestError;
      try {
        const result = await withTimeout(send);
        this.#hasResponded = true;
        this.#hasGivenUp = false;
        return result;
      } catch (cause) {
        error = await explain(cause);
      }
      if (error.transient === undefined || this.#isClosed) throw error;
      const patienceMs = this.#hasGivenUp || this.#signal?.aborted ? 0 : this.#patienceMs;
      const elapsedMs = performance.now() - startMs;
      const attempts = { failures, elapsedMs, patienceMs, hasResponded: this.#hasResponded };
      const delayMs = retryDelayMs(error.transient, attempts, Math.random());
      if (delayMs === undefined) {
        this.#hasGivenUp = true;
        throw error;
      }
      if (failures >= QUICK_ATTEMPTS || delayMs > QUICK_DELAY_MS_MAX) this.#notify(error, patienceMs - elapsedMs);
      if (!(await this.#wait(delayMs))) throw error;
    }
  }

  /** Requests that are waiting fail with their last error. */
  close(): void {
    this.#isClosed = true;
    this.#endWaits();
  }

  async #wait(ms: number): Promise<boolean> {
    const wait = new AbortController();
    this.#waits.add(wait);
    const hasElapsed = await delay(ms, true, { signal: wait.signal }).catch(() => false);
    this.#waits.delete(wait);
    return hasElapsed;
  }

  #endWaits(): void {
    for (const wait of this.#waits) wait.abort();
  }

  /** In a member's worker, the console leads to the member's log (`forwardWarnings`). */
  #notify({ message }: Error, remainingMs: number): void {
    if (performance.now() - this.#noticeMs < NOTICE_INTERVAL_MS) return;
    this.#noticeMs = performance.now();
    console.warn(`Warning: waiting up to ${Math.ceil(remainingMs / 1000)}s for the backup store: ${message}`);
  }
}

async function withTimeout<T>(send: (abortSignal: AbortSignal) => Promise<T>): Promise<T> {
  const abort = new AbortController();
  const timer = setTimeout(() => abort.abort(), ATTEMPT_TIMEOUT_MS).unref();
  try {
    return await send(abort.signal);
  } finally {
    clearTimeout(timer);
  }
}
