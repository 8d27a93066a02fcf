/** Streams live key changes to one page in bounded batches. Values are never sent. */
import { rawText } from "../../base/text/raw-text.ts";
import type { WatchEvent } from "../../client/watch/watch-types.ts";
import { ActivityMeter, followChanges } from "../../inspect/activity.ts";
import { byPrefix } from "../../inspect/grouping.ts";
import type { ClusterSource } from "../../inspect/source/cluster-source.ts";
import { ALL_KEYS } from "../../inspect/source/key-span.ts";
import type { CallContext } from "../http/http-server.ts";
import { keyMatcher } from "../key-names.ts";
import { type ActivityBatch, CHANGES_MAX, type Change } from "../protocol.ts";

const BATCH_MS = 500;
const RATE_SECONDS = 3;
const RATES_MAX = 8;

/** Streams the changes of matching keys. Resolves when the signal aborts. */
export async function streamActivity(
  source: ClusterSource,
  query: string,
  { signal, emit }: CallContext<ActivityBatch>,
): Promise<null> {
  const view = await source.view(ALL_KEYS, { signal });
  const matches = keyMatcher(query);
  const meter = new ActivityMeter(byPrefix({}));
  const changes: Change[] = [];
  let intervalStartMs = performance.now();
  const onEvent = (event: WatchEvent): void => {
    const change = changeOf(event);
    if (!matches(change.key)) return;
    meter.add(event);
    if (changes.push(change) === 2 * CHANGES_MAX) changes.splice(0, CHANGES_MAX);
  };
  const flush = (): void => {
    const seconds = (performance.now() - intervalStartMs) / 1000;
    const rates = seconds < RATE_SECONDS ? undefined : meter.take({ seconds, limit: RATES_MAX });
    if (rates !== undefined) intervalStartMs = performance.now();
    emit({ changes: changes.splice(0).slice(-CHANGES_MAX), isPartial: view.isPartial, rates });
  };
  flush();
  const timer = setInterval(flush, BATCH_MS);
  await followChanges(source, view, { signal, onEvent }).finally(() => clearInterval(timer));
  return null;
}

function changeOf({ type, kv }: WatchEvent): Change {
  return {
    key: rawText(kv.keyBytes),
    type: type === "delete" ? "deleted" : kv.version === 1 ? "created" : "changed",
    revision: kv.modRevision,
    bytes: kv.valueBytes.length,
    timeMs: Date.now(),
  };
}
