/** What a watch asks of the server each time that it is created there. */
import { FilterType, type WatchCreateRequest } from "../../proto/generated/rpc.ts";
import type { Init } from "../../proto/message-codec.ts";
import { chosen } from "../argument-checks.ts";
import type { KeyPrefix, KeySelector } from "../kv/key-range.ts";
import { keptBytes } from "../kv/key-value.ts";
import type { WatchOptions } from "./watch-types.ts";

const FILTERS = { put: FilterType.NOPUT, delete: FilterType.NODELETE } as const;

/**
 * Without the revision, which moves on. Throws TypeError for options that cannot be sent: later that would end the
 * other watches of the stream too.
 */
export function watchRequest(
  prefix: KeyPrefix,
  selector: KeySelector,
  options: WatchOptions,
): Init<WatchCreateRequest> {
  // No event is at or above NaN.
  if (!Number.isInteger(options.startRevision ?? 0))
    throw new TypeError(`startRevision is no whole number: ${typeof options.startRevision} ${options.startRevision}`);
  const { key, rangeEnd } = prefix.range(selector);
  return {
    key: keptBytes(key),
    rangeEnd: keptBytes(rangeEnd),
    progressNotify: options.progressNotify,
    prevKv: options.prevKv,
    filters: options.ignore === undefined ? [] : [chosen("ignore", options.ignore, FILTERS)],
  };
}
