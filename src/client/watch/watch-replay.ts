/**
 * Reads past events and then ends. etcd does not announce that a watch has caught up, but it responds to a progress
 * request only when all watches of the stream have. So a replay has its own stream, and asks until it gets a response.
 */
import type { Caller } from "../connection/caller.ts";
import { timeoutError } from "../errors.ts";
import type { KeyPrefix, KeySelector } from "../kv/key-range.ts";
import { WatchStream } from "./watch-stream.ts";
import type { WatchEvent } from "./watch-types.ts";
import { Watcher } from "./watcher.ts";

/** etcd serves lagging watches every 100 ms. */
const PROGRESS_INTERVAL_MS = 150;
const SILENCE_MAX_MS = 120_000;

export interface ReplayOptions {
  /** The last revision to report. The cluster must have reached it. */
  readonly revision: number;
  readonly signal?: AbortSignal | undefined;
  readonly visit: (event: WatchEvent) => void;
}

/** Alone on its stream, it cannot get a progress response that was meant for another watch. */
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
  const { revision, signal, visit } = options;
  const { clock } = caller;
  const stream = new WatchStream(caller, { requireLeader: false });
  // The visitor is synchronous, so the queue drains after each response and the watch need never pause.
  const watcher = new SoleWatcher(stream, prefix, selector, {
    startRevision: 1,
    onCompaction: "skip",
    queueMax: Number.MAX_SAFE_INTEGER,
    signal,
  });
  let compactRevision = 0;
  let heardAtMs = clock.now();
  const endIfComplete = (): void => {
    heardAtMs = clock.now();
    if (watcher.nextRevision > revision) void watcher.cancel();
  };
  watcher.on("progress", endIfComplete).on("compacted", (at) => {
    compactRevision = at;
    endIfComplete();
  });
  const timer = clock.setRepeating(PROGRESS_INTERVAL_MS, () => {
    if (clock.now() - heardAtMs > SILENCE_MAX_MS) watcher.fail(timeoutError());
    else stream.requestProgress();
  });
  try {
    if (!watcher.isEnded) stream.add(watcher);
    for await (const event of watcher) {
      if (event.kv.modRevision <= revision) visit(event);
      endIfComplete();
    }
    return compactRevision;
  } finally {
    timer.cancel();
    caller.unregister(stream);
  }
}
