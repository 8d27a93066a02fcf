/**
 * Replays past events through watches, and then stops. etcd does not announce that a watch has caught up, but it
 * responds to a progress request only when all watches on the stream have. So each watch gets its own stream, and
 * requests progress until it gets a response.
 */
import type { Caller } from "../connection/caller.ts";
import { abortedError, closedError, timeoutError } from "../errors.ts";
import type { KeyPrefix, KeySelector } from "../kv/key-range.ts";
import { replayInRounds, type Stretch } from "./replay-rounds.ts";
import { WatchStream } from "./watch-stream.ts";
import type { WatchEvent } from "./watch-types.ts";
import { Watcher } from "./watcher.ts";

/** How often to request progress. etcd serves lagging watches every 100 ms. */
const PROGRESS_INTERVAL_MS = 150;
const SILENCE_MAX_MS = 120_000;

export interface ReplayOptions {
  /** The first revision to report. If it is set, the replay rejects with `Compacted` instead of skipping events. */
  readonly from?: number | undefined;
  readonly prevKv?: boolean | undefined;
  /** The last revision to report. The cluster must have reached it. */
  readonly revision: number;
  /** Requests no progress, and waits for an event of `revision`. The selector must cover all keys. */
  readonly endsAtEvent?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
  readonly visit: (event: WatchEvent) => void;
}

/** A watcher that is alone on its stream, so it can trust every progress response. */
class SoleWatcher extends Watcher {
  override onProgressOfAll(revision: number): void {
    this.onProgress(revision);
  }
}

/** Visits the events since the last compaction. Resolves to the revision of that compaction, or to 0. */
export async function replayEvents(
  caller: Caller,
  prefix: KeyPrefix,
  selector: KeySelector,
  options: ReplayOptions,
): Promise<number> {
  const { from, prevKv, revision, endsAtEvent, signal, visit } = options;
  const watchers = new Set<Watcher>();
  let compactRevision = 0;
  const read = async (stretch: Stretch): Promise<number> => {
    if (signal?.aborted) throw abortedError(signal);
    const stream = new WatchStream(caller, { requireLeader: false });
    // The visitor is synchronous, so the queue drains after each response and the watch never needs to pause.
    const watcher = new SoleWatcher(stream, prefix, selector, {
      startRevision: stretch.from,
      ...(from === undefined && { onCompaction: "skip" }),
      prevKv,
      queueMax: Number.MAX_SAFE_INTEGER,
    });
    watchers.add(watcher.on("compacted", (at) => (compactRevision = Math.max(compactRevision, at))));
    const poll = (): void => (endsAtEvent ? undefined : stream.requestProgress());
    return await readStretch(caller, { stream, watcher, poll }, stretch).finally(() => watchers.delete(watcher));
  };
  // Use one listener for all watches, because Node warns of more than ten on a signal.
  const abort = (): void => {
    for (const watcher of watchers) watcher.fail(abortedError(signal!));
  };
  signal?.addEventListener("abort", abort);
  try {
    await replayInRounds(read, { from, to: revision, visit });
    return compactRevision;
  } finally {
    signal?.removeEventListener("abort", abort);
    for (const watcher of watchers) void watcher.return();
  }
}

async function readStretch(
  caller: Caller,
  { stream, watcher, poll }: { readonly stream: WatchStream; readonly watcher: Watcher; readonly poll: () => void },
  stretch: Stretch,
): Promise<number> {
  const { clock } = caller;
  let { to } = stretch;
  let revisions = 0;
  let lastRevision = 0;
  let lastActivityMs = clock.now();
  const endIfComplete = (): void => {
    lastActivityMs = clock.now();
    if (watcher.nextRevision > to) void watcher.cancel();
  };
  watcher.on("progress", endIfComplete).on("compacted", endIfComplete);
  const timer = clock.setRepeating(PROGRESS_INTERVAL_MS, () => {
    if (clock.now() - lastActivityMs > SILENCE_MAX_MS) watcher.fail(timeoutError());
    else poll();
  });
  try {
    stream.add(watcher);
    for await (const event of watcher) {
      const { modRevision } = event.kv;
      if (modRevision > to) break;
      if (modRevision !== lastRevision && ++revisions === stretch.revisionsMax) to = modRevision;
      lastRevision = modRevision;
      stretch.visit(event);
      endIfComplete();
    }
    // Closing the client ends a watch without an error.
    if (watcher.nextRevision <= to) throw closedError();
    return to;
  } finally {
    timer.cancel();
    caller.unregister(stream);
  }
}
