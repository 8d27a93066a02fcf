/**
 * Keeps a request body from falling silent while its source is slow, so that the receiver can tell a slow disk from
 * lost bytes. The last bytes of each piece are held back, and leave one by one until the next piece is there.
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { Clock } from "../../io/clock.ts";

const BYTE_INTERVAL_MS = 1000;
/** Enough for a minute. */
const RESERVE_BYTES = 64;

/** The same bytes in the same order. As in the source, a piece is valid until the next one is requested. */
export async function* steadyBody(
  pieces: AsyncIterable<Uint8Array>,
  clock: Clock,
): AsyncGenerator<Uint8Array, void, void> {
  const source = pieces[Symbol.asyncIterator]();
  let reserve: Uint8Array = EMPTY_BYTES;
  try {
    for (;;) {
      const pending = source.next();
      for (; reserve.length > 0 && !(await settlesSoon(pending, clock)); reserve = reserve.subarray(1))
        yield reserve.subarray(0, 1);
      const next = await pending;
      if (reserve.length > 0) yield reserve;
      if (next.done === true) return;
      const end = Math.max(1, next.value.length - RESERVE_BYTES);
      reserve = new Uint8Array(next.value.subarray(end));
      yield next.value.subarray(0, end);
    }
  } finally {
    await source.return?.();
  }
}

function settlesSoon(pending: Promise<unknown>, clock: Clock): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = clock.setTimer(BYTE_INTERVAL_MS, () => resolve(false));
    const settled = (): void => {
      timer.cancel();
      resolve(true);
    };
    pending.then(settled, settled);
  });
}
