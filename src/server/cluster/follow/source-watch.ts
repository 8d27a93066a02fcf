/**
 * The changes of all keys of the source, for `Source`. A watch without a deadline would outlast a frozen standby, and
 * catch up at any cost when that wakes. So this is a series of watches, each of which is admitted and confirmed.
 * None is renewed while it delivers a backlog: the source would send all that was on its way again.
 */
import { utf8Text } from "../../../base/bytes.ts";
import { FieldStream, MESSAGE_END } from "../../../codec/grpc/field-stream.ts";
import type { Clock } from "../../../io/clock.ts";
import { StreamEnded } from "../../../net/transport/client/response-body.ts";
import { Event } from "../../../proto/generated/kv.ts";
import { ResponseHeader, WatchRequest, WatchService } from "../../../proto/generated/rpc.ts";
import { SnapshotNeeded } from "./follow-errors.ts";
import { READ_TIMEOUT_MS, type SourceCalls } from "./source-calls.ts";

/** `undefined` marks the end of a response, and so of a revision. */
export type EventGroup = (Event | undefined)[];

/** A chunk holds 20,000 deletions. Decoded at once, they would outlive the young generation (`bench/follow.ts`). */
const GROUP_EVENTS_MAX = 1024;
const LIFETIME_MS = 30_000;
const TIMEOUT_MS = 45_000;
/** For a watch that begins far behind, or after one that did not catch up. A watch pins no transaction. */
const CATCH_UP_TIMEOUT_MS = 900_000;
const FAR_BEHIND_REVISIONS = 100;
/** The standby ends a watch before its deadline, which etcd's usual alerts would count as a failed request. */
const GRACE_MS = 5000;
/** A watch that falls so many revisions further behind than it began must be admitted again. */
const DRIFT_REVISIONS_MAX = 5000;
const LOWEST_KEY = Uint8Array.of(0);
const FIELDS = { header: 1, canceled: 4, compactRevision: 5, cancelReason: 6, event: 11 } as const;
const WATCH = { path: WatchService.watch.path, isBidirectional: true };

export interface WatchParts {
  readonly clock: Clock;
  readonly calls: SourceCalls;
  readonly signal: AbortSignal | undefined;
  /** A new watch begins after this revision at the earliest. */
  copiedRevision(): number;
  /** Resolves when the source may be asked for the revisions after this one. */
  admit(afterRevision: number, revisionBytes: number | undefined): Promise<void>;
  confirm(): Promise<unknown>;
  readRevision(): Promise<unknown>;
}

export class SourceWatch {
  readonly #parts: WatchParts;
  /** The first revision that is not known to be complete, and how many of its events were passed on. */
  #revision: number;
  #passed = 0;
  /** Of the last watch, without the chunk that announces it. */
  #bytes = 0;
  #revisionBytes: number | undefined = undefined;

  constructor(startRevision: number, parts: WatchParts) {
    this.#revision = startRevision;
    this.#parts = parts;
  }

  async *events(): AsyncGenerator<EventGroup> {
    const { calls, signal, admit, copiedRevision } = this.#parts;
    for (let silences = 0, wasCutShort = false; ; ) {
      if (this.#revision <= copiedRevision()) [this.#revision, this.#passed] = [copiedRevision() + 1, 0];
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
      // One silence may be a pause of this process.
      silences = isBehind && revisions === 0 && this.#bytes === 0 ? silences + 1 : 0;
      if (silences > 1) throw new Error(`${calls.endpoint} has revision ${first}, but its watch does not send it`);
      // After a pause, only a new read shows the backlog.
      await this.#parts.readRevision();
    }
  }

  /** Never ends without an error. */
  async *#watch(timeoutMs: number): AsyncGenerator<EventGroup> {
    const { clock, calls, signal, confirm } = this.#parts;
    const createRequest = { key: LOWEST_KEY, rangeEnd: LOWEST_KEY, startRevision: this.#revision };
    const backlog = (): number => calls.revision - this.#revision;
    const [startMs, backlogMax] = [clock.now(), backlog() + DRIFT_REVISIONS_MAX];
    let movedMs = startMs;
    const isDue = (): boolean => {
      const nowMs = clock.now();
      // The copy may need a response that queues behind this watch, which is no stall.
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
    let [repeated, isConfirmed] = [this.#passed, false];
    for await (const chunk of chunks) {
      movedMs = clock.now();
      // From its first response on, a stream stays with one member.
      if (isConfirmed) this.#bytes += chunk.length;
      else await confirm();
      isConfirmed = true;
      const events: EventGroup = [];
      for (const field of fields.push(chunk)) {
        if (field.number === FIELDS.event) {
          if (repeated-- <= 0) events.push(this.#pass(Event.decode(field.bytes)));
        } else if (field.number === FIELDS.header) calls.observe(ResponseHeader.decode(field.bytes));
        else if (field.number === FIELDS.canceled) end.isCanceled = true;
        else if (field.number === FIELDS.compactRevision) end.reason = `it has compacted at ${field.value}`;
        else if (field.number === FIELDS.cancelReason) end.reason ||= utf8Text(field.bytes);
        else if (field === MESSAGE_END && end.isCanceled) end.isComplete = true;
        else if (field === MESSAGE_END && this.#passed > 0 && repeated <= 0) {
          [this.#revision, this.#passed] = [this.#revision + 1, 0];
          events.push(undefined);
        }
        if (events.length >= GROUP_EVENTS_MAX) yield events.splice(0);
      }
      yield events;
      if (end.isComplete) break;
    }
    const message = `${calls.endpoint} has ended the watch${end.reason === "" ? "" : `: ${end.reason}`}`;
    // etcd-ts says so when one revision exceeds its memory, and would say so again.
    throw end.reason.includes("read the keys again") ? new SnapshotNeeded(message) : new Error(message);
  }

  #pass(event: Event): Event {
    const revision = event.kv?.modRevision ?? this.#revision;
    if (revision !== this.#revision) [this.#revision, this.#passed] = [revision, 0];
    this.#passed++;
    return event;
  }
}

/**
 * A gRPC proxy of etcd serves watches itself, and silently resumes them on whatever cluster it finds next. It shows
 * when it refuses a watch of an empty range: a member's refusal names the cluster, and a proxy's does not.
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
