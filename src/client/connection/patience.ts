/** How long a caller waits for what takes more than one call, or is none. */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { checkedNumber } from "../argument-checks.ts";
import { abortedError, EtcdError, timeoutError } from "../errors.ts";
import { forgetAborted, whenAborted, withAnyOf } from "../listeners.ts";
import type { CallOptions } from "./call-options.ts";

const ATTEMPTS_MAX = 20;
/** Node's timers take whole milliseconds up to this many, 25 days. */
const TIMER_MS_MAX = 2 ** 31 - 1;

interface Pacer {
  /** Waits before a repetition. */
  pause(attempt: number): Promise<void>;
  /** For steps that do not themselves go to another endpoint with what a learner refuses. */
  readonly pool?: { hasOtherFor(error: EtcdError): boolean };
}

/**
 * The answer is Unavailable, or another endpoint may give a better one. It says nothing of whether the call may be made
 * twice.
 */
export function isWorthAnotherTry(error: EtcdError, pool: Pacer["pool"]): boolean {
  return error.code === GrpcCode.Unavailable || pool?.hasOtherFor(error) === true;
}

/** Repeats what may be repeated while that is worth it. */
export async function repeated<T>(pacer: Pacer, step: () => Promise<T>, signal?: AbortSignal): Promise<T> {
  for (let attempt = 1; ; attempt++) {
    try {
      return await step();
    } catch (error) {
      if (!(error instanceof EtcdError) || error.kind === "ClientClosed") throw error;
      if (!isWorthAnotherTry(error, pacer.pool) || attempt >= ATTEMPTS_MAX) throw error;
      if (signal?.aborted === true) throw abortedError(signal);
      await pacer.pause(attempt);
    }
  }
}

/**
 * `use` gets a signal that also fires when the timeout has passed, which holds for the whole wait rather than for each
 * of its calls.
 */
export async function withTimeout<T>(
  { signal, timeoutMs }: CallOptions,
  use: (signal: AbortSignal | undefined) => Promise<T>,
): Promise<T> {
  if (timeoutMs === undefined) return await use(signal);
  checkedNumber("timeoutMs", timeoutMs);
  const timeout = AbortSignal.timeout(Math.max(0, Math.min(Math.ceil(timeoutMs), TIMER_MS_MAX)));
  try {
    return await withAnyOf([signal, timeout], use);
  } catch (error) {
    const isLate =
      error instanceof EtcdError && error.kind === "Aborted" && timeout.aborted && signal?.aborted !== true;
    throw isLate ? timeoutError() : error;
  }
}

/** Waits no longer than until the signal fires: then it resolves to undefined, and the work goes on. */
export function settledOrAborted<T>(work: Promise<T>, signal: AbortSignal | undefined): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const onAbort = (): void => resolve(undefined);
    if (signal?.aborted === true) onAbort();
    whenAborted(signal, onAbort);
    work.then(resolve, reject).finally(() => forgetAborted(signal, onAbort));
  });
}
