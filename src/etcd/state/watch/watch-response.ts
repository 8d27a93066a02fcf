/**
 * A response in a watch stream's queue. `response-bytes.ts` encodes it.
 *
 * A response stands for one message, or for one message per recipient (a watcher of the stream), with the same events
 * and different watch IDs. In that case the stream returns the same object once per recipient, with `watchId` and
 * `watcher` updated each time.
 */
import type { EncodedEvent } from "./event-bytes.ts";

/** What a response needs of a watcher (`watcher.ts`). */
export interface Recipient {
  readonly id: number;
  readonly fragment: boolean;
  progressDue: boolean;
  resumeAt(nextRevision: number, after: "event"): void;
}

/** What a response needs of a bundle of watchers (`watcher-group.ts`). */
export interface RecipientBundle {
  tail: WatchResponse | undefined;
  lend(): readonly Recipient[];
}

/**
 * The watch_id of responses that belong to no watch: rejected creates and requested progress (clientv3 InvalidWatchID).
 */
export const INVALID_WATCH_ID = -1;

const NO_RECIPIENTS: readonly Recipient[] = [];

export class WatchResponse {
  watchId: number;
  /** Revision in the response header. It is 0 in a response that reports a compaction, as in etcd. */
  headerRevision: number;
  /** The revision of the last event in a catch-up response. It is 0 in the others, where the header has it. */
  lastEventRevision = 0;
  /** True for a progress notification that is dropped if the responses before it have told its watcher as much. */
  isDroppable = false;
  created = false;
  canceled = false;
  compactRevision = 0;
  cancelReason = "";
  /** The watcher that receives the events. Undefined in control responses, which have no events. */
  watcher: Recipient | undefined;
  /** Each element is one encoded event or a buffer of several. */
  readonly events: EncodedEvent[];
  eventCount = 0;
  /** Bytes of all encoded events. */
  eventsBytes = 0;
  /** What this response counts against the stream's queue limits. */
  chargedBytes = 0;
  chargedEvents = 0;
  /**
   * The bundle (watchers with the same stream, range and options) that this response was queued for, until its first
   * message is taken.
   */
  bundle: RecipientBundle | undefined;
  /** The watchers that receive this response, one after another. Empty if only `watcher` receives it. */
  recipients: readonly Recipient[] = NO_RECIPIENTS;
  /** Number of recipients that have received this response. */
  deliveredCount = 0;
  /**
   * The stream's barrier count when this response was queued. A barrier is a control or catch-up response, which later
   * events must not overtake. Later revisions are merged into this response only while the count is unchanged (see
   * `response-queue.ts`).
   */
  barriers = 0;
  /** All events in one buffer. `response-bytes.ts` builds it for the first recipient, and reuses it for the others. */
  body: Uint8Array | undefined;

  constructor(watchId: number, headerRevision: number, watcher: Recipient | undefined, events: EncodedEvent[]) {
    this.watchId = watchId;
    this.headerRevision = headerRevision;
    this.watcher = watcher;
    this.events = events;
  }
}

/** Creates a response without events. */
export function controlResponse(
  watchId: number,
  headerRevision: number,
  what: { created?: boolean; canceled?: boolean; compactRevision?: number; reason?: string | undefined } = {},
): WatchResponse {
  const response = new WatchResponse(watchId, headerRevision, undefined, []);
  response.created = what.created ?? false;
  response.canceled = what.canceled ?? false;
  response.compactRevision = what.compactRevision ?? 0;
  response.cancelReason = what.reason ?? "";
  return response;
}
