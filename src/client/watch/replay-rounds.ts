/**
 * Splits a long replay of the history among concurrent watches, each reading a "stretch" of revisions. For every 1000
 * revisions that etcd sends to a lagging watch, it decodes all the remaining history while blocking writes: 20 s of CPU
 * for 100,000 revisions (bench/tool-cost.ts). One such pass serves all lagging watches, so each round doubles the
 * number of watches, and gives each about 1000 revisions that have events.
 *
 *   round      1    2         3
 *   stretches  [a]  [b] [c]   [d] [e] [f] [g]
 */
import type { WatchEvent } from "./watch-types.ts";

export interface Stretch {
  readonly from: number;
  readonly to: number;
  /** The stretch ends early after this many revisions that have events. */
  readonly revisionsMax: number;
  readonly visit: (event: WatchEvent) => void;
}

/** Reads a stretch, and resolves to the last revision that it covered. */
export type StretchReader = (stretch: Stretch) => Promise<number>;

const BATCH_REVISIONS = 1000;
const WATCHES_MAX = 128;
/**
 * Limits the memory of a round, whose events are buffered until the earlier stretches finish. A round's size is
 * estimated from the previous round.
 */
const ROUND_BYTES_MAX = 64 << 20;
const EVENT_OVERHEAD_BYTES = 400;

/** Visits the events up to a revision, in order. */
export async function replayInRounds(
  read: StretchReader,
  { from: first = 1, to, visit }: Pick<Stretch, "to" | "visit"> & { readonly from?: number | undefined },
): Promise<void> {
  let watches = 1;
  let stride = to;
  for (let from = first; from <= to;) {
    const seen = { first: 0, last: 0, revisions: 0, bytes: 0 };
    const end = Math.min(to, from + watches * stride - 1);
    const count = (event: WatchEvent): void => {
      const { modRevision, keyBytes, valueBytes } = event.kv;
      if (modRevision !== seen.last) seen.revisions++;
      seen.first ||= modRevision;
      seen.last = modRevision;
      seen.bytes += keyBytes.length + valueBytes.length + (event.prevKv?.valueBytes.length ?? 0) + EVENT_OVERHEAD_BYTES;
      visit(event);
    };
    const revisionsMax = watches === 1 ? BATCH_REVISIONS : 2 * BATCH_REVISIONS;
    const reached = await readRound(read, { from, to: end, revisionsMax, visit: count }, stride);
    const batches = seen.revisions / BATCH_REVISIONS;
    watches = Math.max(1, Math.round(Math.min(WATCHES_MAX, batches * Math.min(2, ROUND_BYTES_MAX / seen.bytes))));
    stride = watches === 1 ? to : Math.round((seen.last - seen.first + 1) / batches);
    from = reached + 1;
  }
}

/**
 * Reads a round's stretches concurrently, and returns the last revision covered. If a stretch ends early, the round
 * ends there, and the next round reads the later events again.
 */
async function readRound(read: StretchReader, round: Stretch, stride: number): Promise<number> {
  const parts = Array.from({ length: Math.ceil((round.to - round.from + 1) / stride) }, async (_, i) => {
    const from = round.from + i * stride;
    const to = Math.min(round.to, from + stride - 1);
    const events: WatchEvent[] = [];
    const visit = i === 0 ? round.visit : (event: WatchEvent): void => void events.push(event);
    return { to, events, reached: await read({ ...round, from, to, visit }) };
  });
  for (const { to, events, reached } of await Promise.all(parts)) {
    for (const event of events) round.visit(event);
    if (reached < to) return reached;
  }
  return round.to;
}
