/**
 * Streams the changes to all keys of the source cluster, for `Source`.
 *
 * A watch without a deadline would stay open while the standby is frozen, and then catch up at any cost to the source.
 * So this uses a series of watches with deadlines. Each one is first charged to the read budget, and checked to reach
 * the same cluster, not wiped or restored. A watch is not renewed while it delivers a backlog, because the source would
 * have to resend all events in flight.
 */
import { utf8Text } from "../../base/bytes.ts";
import type { Clock } from "../../base/io/clock.ts";
import { Event } from "../../base/proto/generated/kv.ts";
import { ResponseHeader, WatchRequest, WatchService } from "../../base/proto/generated/rpc.ts";
import { StreamEnded } from "../../wire/client/response-body.ts";
import { FieldStream, MESSAGE_END } from "../../wire/grpc/format/field-stream.ts";
import { SnapshotNeeded } from "./follow-errors.ts";
import { READ_TIMEOUT_MS, type SourceCalls } from "./source-calls.ts";

/** A batch of events. An `undefined` element marks the end of a watch response, and thus the end of a revision. */
export type EventGroup = (Event | undefined)[];

/**
 * One network chunk can hold 20,000 delete events. Decoded all at once, they would outlive the garbage collector's
 * young generation (`bench/follow.ts`).
 */
const GROUP_EVENTS_MAX = 1024;
const LIFETIME_MS = 30_000;
const TIMEOUT_MS = 45_000;
/**
 * The deadline of a watch that starts far behind, or that follows one that did not catch up. A long deadline is safe,
 * because a watch holds no database transaction open at the source.
 */
const CATCH_UP_TIMEOUT_MS = 900_000;
const FAR_BEHIND_REVISIONS = 100;
/**
 * The standby cancels a watch this long before its deadline. etcd's usual alerts would count an exceeded deadline as a
 * failed request.
 */
const GRACE_MS = 5000;
/** If a watch's backlog grows by this many revisions, the watch is renewed, which checks the read budget again. */
const DRIFT_REVISIONS_MAX = 5000;
const LOWEST_KEY = Uint8Array.of(0);
const FIELDS = { header: 1, canceled: 4, compactRevision: 5, cancelReason: 6, event: 11 } as const;
const WATCH = { path: WatchService.watch.path, isBidirectional: true };

export interface WatchParts {
  readonly clock: Clock;
  readonly calls: SourceCalls;
  readonly signal: AbortSignal | undefined;
  /** Returns the copy's revision. A new watch never starts at or before it. */
  copiedRevision(): number;
  /** Resolves when the read budget allows watching the revisions after `afterRevision`. */
  admit(afterRevision: number, revisionBytes: number | undefined): Promise<void>;
  confirm(): Promise<unknown>;
  readRevision(): Promise<unknown>;
}

export class SourceWatch {
  readonly #parts: WatchParts;
  /** The first revision that is not known to be complete, and the number of its events that were already yielded. */
  #revision: number;
  #yieldedEvents = 0;
  /** The bytes that the latest watch has received, excluding the first chunk, which confirms the watch's creation. */
  #bytes = 0;
  #revisionBytes: number | undefined = undefined;

  constructor(startRevision: number, parts: WatchParts) {
    this.#revision = startRevision;
    this.#parts = parts;
  }

  async *events(): AsyncGenerator<EventGroup> {
    const { calls, signal, admit, copiedRevision } = this.#parts;
    for (let silences = 0, wasCutShort = false; ;) {
      if (this.#revision <= copiedRevision()) [this.#revision, this.#yieldedEvents] = [copiedRevision() + 1, 0];
      await admit(this.#revision - 1, this.#revisionBytes);
      signal?.throwIfAborted();
      const [first, isBehind] = [this.#revision, calls.revision >= this.#revision];
      const isCatchingUp = wasCutShort || calls.revision - first >= FAR_BEHIND_REVISIONS;
      this.#bytes = 0;
      try {
        yield* this.#watch(isCatchingUp ? CATCH_UP_TIMEOUT_MS : TIMEOUT_MS);
      } catch (error) {
        if (!(error instanceof StreamEnded)) throw error;
      }
      signal?.throwIfAborted();
      const revisions = this.#revision - first;
      if (revisions > 0) this.#revisionBytes = this.#bytes / revisions;
      wasCutShort = this.#bytes > 0 && calls.revision >= this.#revision;
      // Tolerate one watch that delivers nothing: this process may have been paused.
      silences = isBehind && revisions === 0 && this.#bytes === 0 ? silences + 1 : 0;
      if (silences > 1) throw new Error(`${calls.endpoint} has revision ${first}, but its watch does not send it`);
      // Refresh the source's revision. After a pause of this process, only a new read reveals the backlog.
      await this.#parts.readRevision();
    }
  }

  /** Runs one watch. It always finishes by throwing, with StreamEnded if it is due for renewal. */
  async *#watch(timeoutMs: number): AsyncGenerator<EventGroup> {
    const { clock, calls, signal, confirm } = this.#parts;
    const createRequest = { key: LOWEST_KEY, rangeEnd: LOWEST_KEY, startRevision: this.#revision };
    const backlog = (): number => calls.revision - this.#revision;
    const [startMs, backlogMax] = [clock.now(), backlog() + DRIFT_REVISIONS_MAX];
    let movedMs = startMs;
    const isDue = (): boolean => {
      const nowMs = clock.now();
      // Events are not consumed while the standby waits for the response to another call, which may be queued behind
      // this watch's data. That does not count as a stall of the watch.
      if (calls.isCongested) movedMs = nowMs;
      const isDelivering = backlog() >= 0 && nowMs - movedMs < LIFETIME_MS;
      return nowMs - startMs >= (isDelivering ? timeoutMs - GRACE_MS : LIFETIME_MS) || backlog() > backlogMax;
    };
    const chunks = calls.body({
      ...WATCH,
      request: WatchRequest.encode({ createRequest }),
      timeoutMs,
      stallMs: Infinity,
      reasonToEnd: () => (isDue() ? "it is due for renewal" : undefined),
      signal,
    });
    const fields = new FieldStream();
    const end = { isCanceled: false, reason: "", isComplete: false };
    let [repeated, isConfirmed] = [this.#yieldedEvents, false];
    for await (const chunk of chunks) {
      movedMs = clock.now();
      // Confirm the source's identity once: after its first response, a stream stays with the same member.
      if (isConfirmed) this.#bytes += chunk.length;
      else await confirm();
      isConfirmed = true;
      const events: EventGroup = [];
      for (const field of fields.push(chunk)) {
        if (field.number === FIELDS.event) {
          if (repeated-- <= 0) events.push(this.#countEvent(Event.decode(field.bytes)));
        } else if (field.number === FIELDS.header) calls.observe(ResponseHeader.decode(field.bytes));
        else if (field.number === FIELDS.canceled) end.isCanceled = true;
        else if (field.number === FIELDS.compactRevision) end.reason = `it has compacted at ${field.value}`;
        else if (field.number === FIELDS.cancelReason) end.reason ||= utf8Text(field.bytes);
        else if (field === MESSAGE_END && end.isCanceled) end.isComplete = true;
        else if (field === MESSAGE_END && this.#yieldedEvents > 0 && repeated <= 0) {
          [this.#revision, this.#yieldedEvents] = [this.#revision + 1, 0];
          events.push(undefined);
        }
        if (events.length >= GROUP_EVENTS_MAX) yield events.splice(0);
      }
      yield events;
      if (end.isComplete) break;
    }
    const message = `${calls.endpoint} has ended the watch${end.reason === "" ? "" : `: ${end.reason}`}`;
    // etcd-ts gives this reason if one revision exceeds its memory limit. A new watch would fail in the same way.
    throw end.reason.includes("read the keys again") ? new SnapshotNeeded(message) : new Error(message);
  }

  #countEvent(event: Event): Event {
    const revision = event.kv?.modRevision ?? this.#revision;
    if (revision !== this.#revision) [this.#revision, this.#yieldedEvents] = [revision, 0];
    this.#yieldedEvents++;
    return event;
  }
}

/**
 * Detects etcd's gRPC proxy, which serves watches itself and silently resumes them on whichever cluster it finds next.
 * The test is a watch on an empty range: a member's rejection carries the cluster ID, and a proxy's does not.
 */
export async function isWatchProxied(calls: SourceCalls): Promise<boolean> {
  const request = WatchRequest.encode({ createRequest: { key: Uint8Array.of(2), rangeEnd: Uint8Array.of(1) } });
  const fields = new FieldStream();
  for await (const chunk of calls.body({ ...WATCH, request, timeoutMs: READ_TIMEOUT_MS }))
    for (const field of fields.push(chunk)) {
      if (field.number === FIELDS.header) return ResponseHeader.decode(field.bytes).clusterId === 0n;
      if (field === MESSAGE_END) return true;
    }
  throw new Error(`${calls.endpoint} has ended a watch without a response`);
}
