/** Retries and timeouts for operations that span several RPCs, or that wait for something other than an RPC. */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { checkedNumber } from "../argument-checks.ts";
import { abortedError, EtcdError, timeoutError } from "../errors.ts";
import { forgetAborted, whenAborted } from "../listeners.ts";
import type { CallOptions } from "./call-options.ts";

const ATTEMPTS_MAX = 20;
/** The longest delay that Node's timers accept, about 25 days. They take whole milliseconds. */
const TIMER_MS_MAX = 2 ** 31 - 1;

interface Pacer {
  /** Waits before a retry. */
  pause(attempt: number): Promise<void>;
  /**
   * If set, a step that a learner rejects is retried, provided that the pool has another endpoint. Set it for steps
   * that do not retry that way themselves.
   */
  readonly pool?: { hasOtherFor(error: EtcdError): boolean };
}

/**
 * True if the code is Unavailable, or if another endpoint may accept the call. This does not say whether repeating the
 * call is safe.
 */
export function isRetryable(error: EtcdError, pool: Pacer["pool"]): boolean {
  return error.code === GrpcCode.Unavailable || pool?.hasOtherFor(error) === true;
}

/** Runs an idempotent step, and retries it after retryable errors, up to {@link ATTEMPTS_MAX} attempts. */
export async function withRetries<T>(pacer: Pacer, step: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof EtcdError) || error.kind === "ClientClosed") throw error;
      if (!isRetryable(error, pacer.pool) || attempt >= ATTEMPTS_MAX) throw error;
      if (signal?.aborted === true) throw abortedError(signal);
      await pacer.pause(attempt);
    }
  }
}

/**
 * Calls `use` with a signal that fires on the caller's signal or on the timeout. The timeout covers the whole
 * operation, not each of its calls.
 */
export async function withTimeout<T>(
  { signal, timeoutMs }: CallOptions,
  use: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (timeoutMs === undefined) return await use(signal);
  checkedNumber("timeoutMs", timeoutMs);
  const timeout = AbortSignal.timeout(Math.max(0, Math.min(Math.ceil(timeoutMs), TIMER_MS_MAX)));
  try {
    return await use(signal === undefined ? timeout : AbortSignal.any([signal, timeout]));
  } catch (error) {
    const isLate =
      error instanceof EtcdError && error.kind === "Aborted" && timeout.aborted && signal?.aborted !== true;
    throw isLate ? timeoutError() : error;
  }
}

/** Waits for `work`, but resolves to undefined as soon as the signal fires. The work itself continues. */
export function settledOrAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined);
    if (signal?.aborted === true) onAbort();
    whenAborted(signal, onAbort);
    work.then(resolve, reject).finally(() => forgetAborted(signal, onAbort));
  });
}
