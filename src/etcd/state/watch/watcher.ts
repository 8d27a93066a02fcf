/**
 * A client's watch stream and its watchers. A watcher is one watch on one stream, and has these states:
 *
 * ```
 *                 create (start > current, or 0)
 *        +------------------------------------------> synced <-----------+
 *        |                                              | stream full,   | reached the
 *        | create (start <= current)                    | large write,   | current revision
 *        +------------------------------> waiting <-----+ or restore     |
 *                                           |  ^ stream full, or restore |
 *                              stream has   |  |                         |
 *                              space        v  |                         |
 *                                         catching up -------------------+
 *                                           |  history compacted
 *                                           v
 *                                        compacted            (any state) -- cancel --> gone
 * ```
 */
import { isLongKey } from "../mvcc/long-keys.ts";
import { type QueueOptions, ResponseQueue } from "./response-queue.ts";
import { optionBits, WatchOptions } from "./watch-options.ts";
import type { WatchResponse } from "./watch-response.ts";

export const WatcherState = {
  Synced: 0,
  Waiting: 1,
  CatchingUp: 2,
  /**
   * The client was notified that the history it needs is compacted. The watcher keeps its ID until cancelled, as in
   * etcd.
   */
  Compacted: 3,
  Gone: 4,
} as const;
export type WatcherState = (typeof WatcherState)[keyof typeof WatcherState];

/** What to watch. Keys are latin1 strings. */
export interface WatchSpec {
  readonly key: string;
  /** The range is [key, end). Undefined means the single key, and {@link END_OF_KEYS} means all keys from `key` on. */
  readonly end: string | undefined;
  /** The first revision to deliver, or 0 for the next revision. A negative value is rejected. */
  readonly startRevision: number;
  /** The requested watch ID, or 0 to let the stream assign one. */
  readonly watchId: number;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
}

/** What the responses so far have told a watcher's client. */
export interface ResumePoint {
  /** The first revision that the client knows nothing about. */
  readonly nextRevision: number;
  /** The last response. A start revision counts as an event, because every client resumes exactly at it. */
  readonly after: "event" | "creation" | "progress";
}

/** Creates a spec. Omitted fields get the defaults of a request that has only a key. */
export function watchSpec(given: Pick<WatchSpec, "key"> & Partial<WatchSpec>): WatchSpec {
  return {
    end: undefined,
    startRevision: 0,
    watchId: 0,
    progressNotify: false,
    noPut: false,
    noDelete: false,
    prevKv: false,
    fragment: false,
    ...given,
  };
}

/**
 * Heap size of a watcher, including its bundle (`watcher-group.ts`) and its map entries
 * (`test/etcd/memory/client-memory.test.ts`).
 */
const WATCHER_BYTES = 400;
/** Heap size of the group object for the watchers of a single key, excluding the key string. */
const KEY_GROUP_BYTES = 160;
/** Heap size of the group object for a range, with its interval tree node and without its key strings. */
const RANGE_GROUP_BYTES = 240;
/**
 * Strings longer than this pack poorly into V8's heap pages and leave up to a third of them unused, so they are charged
 * extra.
 */
const PACKED_BYTES_MAX = 16 << 10;

/** A watcher's booleans, in the bits of `flags` above those of the {@link WatchOptions}. */
const Flag = {
  ProgressNotify: 16,
  ProgressDue: 32,
  OpenCarried: 64,
  Gathering: 128,
  Interrupted: 256,
  SharesKey: 512,
  AfterCreation: 1024,
  AfterProgress: 2048,
} as const;

function withFlag(flags: number, flag: number, isSet: boolean): number {
  return isSet ? flags | flag : flags & ~flag;
}

/** What a watcher and the hub need of the watcher's bundle (`watcher-group.ts`). */
interface Bundle {
  leaving: boolean;
  readonly sharedRange: Pick<WatchSpec, "key" | "end"> | undefined;
}

export class Watcher extends WatchOptions {
  readonly stream: WatchStream;
  readonly id: number;
  key: string;
  end: string | undefined;
  readonly startRevision: number;
  state: WatcherState = WatcherState.Waiting;
  /**
   * Changes below this revision are already delivered or not wanted. While the watcher is synced, the value is not
   * updated and only marks a future start revision.
   */
  minRevision: number;
  /**
   * The bundle that holds the watcher while it is in an index: the watchers with the same stream, range and options.
   */
  bundle: Bundle | undefined;
  /** The watcher's position in `bundle`. The bundle sets both fields. */
  slot = -1;
  /** The "open" response, which a catch-up is building for this watcher. It is not queued yet. */
  open: WatchResponse | undefined;
  openLastRevision = 0;
  /** The batch in which the watcher is catching up (`catch-up-batch.ts`). */
  batch: { remove(watcher: Watcher): void } | undefined;
  #nextRevision: number;
  /** The stream's `progressCount` when `#nextRevision` was set. */
  #progressCount: number;

  constructor(stream: WatchStream, id: number, spec: WatchSpec, minRevision: number) {
    super(optionBits(spec) | Flag.ProgressDue | (spec.progressNotify ? Flag.ProgressNotify : 0));
    this.stream = stream;
    this.id = id;
    this.key = spec.key;
    this.end = spec.end;
    this.startRevision = spec.startRevision;
    this.minRevision = minRevision;
    this.#nextRevision = minRevision;
    this.#progressCount = stream.progressCount;
    if (spec.startRevision === 0) this.flags |= Flag.AfterCreation;
  }

  get resumePoint(): ResumePoint {
    const { stream, flags } = this;
    if (stream.progressCount > this.#progressCount)
      return { nextRevision: stream.progressRevision + 1, after: "progress" };
    const after = flags & Flag.AfterCreation ? "creation" : flags & Flag.AfterProgress ? "progress" : "event";
    return { nextRevision: this.#nextRevision, after };
  }

  /** Records a response to this watcher, as it is taken from the queue. */
  resumeAt(nextRevision: number, after: ResumePoint["after"]): void {
    const flag = after === "event" ? 0 : after === "creation" ? Flag.AfterCreation : Flag.AfterProgress;
    this.flags = (this.flags & ~(Flag.AfterCreation | Flag.AfterProgress)) | flag;
    this.#nextRevision = nextRevision;
    this.#progressCount = this.stream.progressCount;
  }

  get progressNotify(): boolean {
    return (this.flags & Flag.ProgressNotify) !== 0;
  }
  /** True if nothing was sent to the watcher since the last progress tick. */
  get progressDue(): boolean {
    return (this.flags & Flag.ProgressDue) !== 0;
  }
  set progressDue(isSet: boolean) {
    this.flags = withFlag(this.flags, Flag.ProgressDue, isSet);
  }
  /** True if the open response was carried over from the previous step of the catch-up scan (`catch-up-batch.ts`). */
  get openCarried(): boolean {
    return (this.flags & Flag.OpenCarried) !== 0;
  }
  set openCarried(isSet: boolean) {
    this.flags = withFlag(this.flags, Flag.OpenCarried, isSet);
  }
  /** True if the watcher is in its catch-up batch's list of watchers with an open response. */
  get gathering(): boolean {
    return (this.flags & Flag.Gathering) !== 0;
  }
  set gathering(isSet: boolean) {
    this.flags = withFlag(this.flags, Flag.Gathering, isSet);
  }
  /**
   * True if the watcher has had to leave a catch-up batch because its stream was full, since it last became unsynced.
   */
  get interrupted(): boolean {
    return (this.flags & Flag.Interrupted) !== 0;
  }
  set interrupted(isSet: boolean) {
    this.flags = withFlag(this.flags, Flag.Interrupted, isSet);
  }

  /**
   * Saves memory by reusing the group's key strings if other watchers have the same range. Call once, before reading
   * {@link heldBytes}.
   */
  shareKey(): void {
    const range = this.bundle?.sharedRange;
    if (range === undefined) return;
    // Do not share a long key, so that every watcher is charged for it. Otherwise no one would be charged once the
    // first watcher is cancelled.
    if (this.key.length + (this.end?.length ?? 0) > KEY_GROUP_BYTES) return;
    this.key = range.key;
    this.end = range.end;
    this.flags = withFlag(this.flags, Flag.SharesKey, true);
  }

  /**
   * Approximate memory used by the watcher. A very long single key counts as a range, because the index stores it as
   * one.
   */
  get heldBytes(): number {
    const { key, end } = this;
    if ((this.flags & Flag.SharesKey) !== 0) return WATCHER_BYTES;
    const endBytes = end?.length ?? (isLongKey(key) ? key.length : 0);
    const textBytes = key.length + endBytes;
    const gapBytes = textBytes > PACKED_BYTES_MAX ? textBytes >> 1 : 0;
    return WATCHER_BYTES + (endBytes > 0 ? RANGE_GROUP_BYTES : KEY_GROUP_BYTES) + textBytes + gapBytes;
  }
}

/**
 * Callbacks from the hub to the server. Both are edge-triggered: they do not fire again until the announced work is
 * done.
 */
export interface WatchSignals {
  /** The stream has responses to take. */
  streamReady(stream: WatchStream): void;
  /** `WatchHub.catchUp()` has work; call it in slices until it returns false. */
  catchUpReady(): void;
}

export class WatchStream extends ResponseQueue {
  /** A number that is unique among the hub's streams. */
  readonly serial: number;
  /** This stream's watchers by ID, including compacted ones. Only the hub changes it. */
  readonly watchers: Map<number, Watcher> = new Map();
  /** Approximate memory used by `watchers`. Only the hub changes it. */
  watcherBytes = 0;
  /** Unsynced watchers that are waiting for queue space or a catch-up batch. Only the hub changes it. */
  readonly waiting: Set<Watcher> = new Set();
  /** Watchers that are unsynced, or that were created with a future start revision. Only the hub changes it. */
  readonly notCurrent: Set<Watcher> = new Set();
  readonly signals: WatchSignals;
  /** How many progress notifications for the whole stream were taken, and the last one's revision. */
  progressCount: number = 0;
  progressRevision: number = 0;
  /** True if its queue was full when its watchers were to be told their progress. */
  owesProgress: boolean = false;
  #nextId = 0;

  constructor(serial: number, signals: WatchSignals, options: QueueOptions) {
    super(options);
    this.serial = serial;
    this.signals = signals;
  }

  /** Returns the next unused watch ID, counting up from the last one assigned. */
  pickId(): number {
    while (this.watchers.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  protected onReady(): void {
    this.signals.streamReady(this);
  }

  /** Drops the queue and all watchers. No signal fires afterwards. */
  override close(): void {
    super.close();
    this.watchers.clear();
    this.waiting.clear();
    this.notCurrent.clear();
  }
}
