/** Polls a condition in real time until it holds, and fails after a timeout. */
import { setTimeout as delay } from "node:timers/promises";

export async function until(
  holds: () => boolean | Promise<boolean>,
  what: string = String(holds),
  limitMs: number = 60_000,
): Promise<void> {
  const startMs = performance.now();
  while (!(await holds())) {
    const waitedMs = performance.now() - startMs;
    if (waitedMs > limitMs) throw new Error(`not within ${limitMs} ms: ${what}`);
    // Most conditions hold at once. Checking the others 200 times a second would keep a core busy.
    await delay(Math.min(5 + waitedMs / 20, 100));
  }
}

type Poller = (what: string, holds: () => boolean | Promise<boolean>, log?: () => string) => Promise<void>;

/** Like {@link until}, for conditions that are costly to check. A timeout's message includes the end of `log()`. */
export function poller({ limitMs, intervalMs }: { limitMs: number; intervalMs: number }): Poller {
  return async (what, holds, log = () => "") => {
    for (const endMs = performance.now() + limitMs; !(await holds()); await delay(intervalMs))
      if (performance.now() > endMs) throw new Error(`not within ${limitMs} ms: ${what}\n${log().slice(-6000)}`);
  };
}
