/**
 * Retries requests to S3 and Azure, with exponential backoff and jitter. The SDKs' own retries are disabled.
 *
 * If the store has responded before, or reports that it is busy, a request is retried for up to `PATIENCE_MS`.
 * Otherwise it gets three quick attempts, so that a wrong address fails at once.
 */
import { setTimeout as delay } from "node:timers/promises";

const PATIENCE_MS = 120_000;
const QUICK_ATTEMPTS = 3;
const QUICK_DELAY_MS_MAX = 1000;
const DELAY_MS_FIRST = 200;
const DELAY_MS_MAX = 15_000;
/** The timeout of one attempt. It can be fixed, because no request carries more than one upload part. */
const ATTEMPT_TIMEOUT_MS = 120_000;
const NOTICE_INTERVAL_MS = 30_000;

const TRANSIENT_STATUSES = [408, 429, 500, 502, 503, 504];
const NETWORK_CODES = /^(ECONN(RESET|REFUSED|ABORTED)|EPIPE|ETIMEDOUT|E(HOST|NET)(UNREACH|DOWN)|ENOTFOUND|EAI_AGAIN)$/;

/** A failure that a retry may fix. */
export interface Transient {
  /**
   * `busy`: the store reports overload. `unreachable`: the network or a gateway failed. `credentials`: credentials
   * could not be obtained.
   */
  readonly kind: "busy" | "unreachable" | "credentials";
  readonly retryAfterMs?: number | undefined;
}

export interface RequestError extends Error {
  /** The kind of transient failure. Undefined if the failure is permanent. */
  readonly transient: Transient | undefined;
}

export interface BackOffOptions {
  /** How long one request is retried; two minutes by default. With 0, a request gets only the three quick attempts. */
  readonly patienceMs?: number | undefined;
  /** Cancels pending retries when aborted. Later requests get only the three quick attempts. */
  readonly signal?: AbortSignal | undefined;
}

export interface Attempts {
  readonly failures: number;
  readonly elapsedMs: number;
  readonly patienceMs: number;
  /** True if any request to this store has succeeded. */
  readonly hasResponded: boolean;
}

/** Returns the delay before the next attempt, or undefined to give up. `random` is in [0, 1). */
export function retryDelayMs(
  { kind, retryAfterMs = 0 }: Transient,
  { failures, elapsedMs, patienceMs, hasResponded }: Attempts,
  random: number,
): number | undefined {
  const ceilingMs = Math.min(DELAY_MS_MAX, DELAY_MS_FIRST * 2 ** (failures - 1));
  const delayMs = Math.max(retryAfterMs, ceilingMs / 2) + (random * ceilingMs) / 2;
  if ((hasResponded || kind === "busy") && elapsedMs + delayMs <= patienceMs) return delayMs;
  // Credential failures get no quick attempts, because the credential libraries have already retried.
  return kind !== "credentials" && failures < QUICK_ATTEMPTS && delayMs <= QUICK_DELAY_MS_MAX ? delayMs : undefined;
}

/**
 * Classifies an HTTP error response. `isFromStore` is true if it has an error code of the store's API, which a proxy's
 * error page lacks.
 */
export function transientResponse(response: {
  readonly status: number;
  readonly isFromStore: boolean;
  readonly retryAfter: string | undefined;
}): Transient | undefined {
  const { status, isFromStore, retryAfter = "" } = response;
  if (!TRANSIENT_STATUSES.includes(status)) return undefined;
  // Retry-After is a number of seconds or a date (RFC 9110, section 10.2.3).
  const ms = /^\d+$/.test(retryAfter) ? Number(retryAfter) * 1000 : Date.parse(retryAfter) - Date.now();
  const retryAfterMs = Number.isNaN(ms) ? undefined : ms;
  return { kind: isFromStore || status === 429 || retryAfterMs !== undefined ? "busy" : "unreachable", retryAfterMs };
}

/** Classifies an error that occurred before or during a response. */
export function transientNetwork({
  name,
  code = "",
}: {
  name: string;
  code?: string | undefined;
}): Transient | undefined {
  return name === "TimeoutError" || NETWORK_CODES.test(code) ? { kind: "unreachable" } : undefined;
}

/** Returns one retryable error for a truncated response, which the SDKs report in several different ways. */
export function brokenDownload(): Error {
  return Object.assign(new Error("the download broke off"), { code: "ECONNRESET" });
}

/** The retry state of one open store. */
export class BackOff {
  readonly #patienceMs: number;
  readonly #signal: AbortSignal | undefined;
  /** One controller for each request that is waiting for its next attempt. */
  readonly #waits = new Set<AbortController>();
  #hasResponded = false;
  /**
   * True from when a request runs out of retries until the next success. Requests then get only the quick attempts, so
   * that a command does not wait the full time for each one.
   */
  #hasGivenUp = false;
  #isClosed = false;
  #noticeMs = Number.NEGATIVE_INFINITY;

  constructor({ patienceMs = PATIENCE_MS, signal }: BackOffOptions) {
    this.#patienceMs = patienceMs;
    this.#signal = signal;
    signal?.addEventListener("abort", () => this.#endWaits(), { once: true });
  }

  /**
   * Sends a request with retries, so `send` must be safe to repeat. `explain` converts what `send` throws into the
   * error for the caller.
   */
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

  /** Cancels pending retries. Those requests reject with their last error. */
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

  /**
   * Warns that a request is being retried. In a member's worker thread, console output goes to the member's logger
   * (`forwardWarnings`).
   */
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
