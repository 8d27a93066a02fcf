/**
 * One watch of one stream.
 *
 * ```
 *                 create (start > current, or 0)
 *        +------------------------------------------> synced <-----------+
 *        |                                              | stream full,   | reached the
 *        | create (start <= current)                    | heavy write,   | current revision
 *        +------------------------------> waiting <-----+ or restore     |
 *                                           |  ^ stream full, or restore |
 *                              stream has   |  |                         |
 *                              room         v  |                         |
 *                                         catching up -------------------+
 *                                           |  history gone
 *                                           v
 *                                        compacted            (any state) -- cancel --> gone
 * ```
 */
import { isLongKey } from "../mvcc/long-keys.ts";
import type { CatchUpBatch } from "./catch-up-batch.ts";
import type { WatchResponse } from "./watch-response.ts";
import type { WatchStream } from "./watch-stream.ts";
import type { WatcherBundle } from "./watcher-group.ts";

export const WatcherState = {
  Synced: 0,
  Waiting: 1,
  CatchingUp: 2,
  /** Told that its history is gone. Keeps its id until cancelled, as in etcd. */
  Compacted: 3,
  Gone: 4,
} as const;
export type WatcherState = (typeof WatcherState)[keyof typeof WatcherState];

/** What to watch. Keys are latin1 strings. */
export interface WatchSpec {
  readonly key: string;
  /** Undefined: the single key. {@link END_OF_KEYS}: all keys from `key` on. Otherwise the range [key, end). */
  readonly end: string | undefined;
  /** First revision wanted; 0: from the next one on. Negative: refused. */
  readonly startRevision: number;
  /** 0: the stream picks one. */
  readonly watchId: number;
  readonly progressNotify: boolean;
  readonly noPut: boolean;
  readonly noDelete: boolean;
  readonly prevKv: boolean;
  readonly fragment: boolean;
}

/** What is not given is as in a request that has only a key. */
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

/** A watcher with its bundle and its places in the maps (`test/memory/client-memory.test.ts`). */
const WATCHER_BYTES = 384;
/** The group of a key that nobody else watches, without that key; and that of a range, with its node in the tree. */
const KEY_GROUP_BYTES = 160;
const RANGE_GROUP_BYTES = 240;
/** Longer strings leave up to a third of V8's pages empty. */
const PACKED_BYTES_MAX = 16 << 10;

/** One field for all: a member may have millions of watchers, and each field takes 8 bytes. */
const Flag = {
  NoPut: 1,
  NoDelete: 2,
  PrevKv: 4,
  Fragment: 8,
  ProgressNotify: 16,
  ProgressDue: 32,
  OpenCarried: 64,
  Gathering: 128,
  Interrupted: 256,
  SharesKey: 512,
} as const;

function withFlag(flags: number, flag: number, isSet: boolean): number {
  return isSet ? flags | flag : flags & ~flag;
}

export class Watcher {
  readonly stream: WatchStream;
  readonly id: number;
  key: string;
  end: string | undefined;
  readonly startRevision: number;
  state: WatcherState;
  /**
   * Changes below this revision are delivered (or not wanted). Kept exact except while synced, where it only bounds a
   * future start.
   */
  minRevision: number;
  /** Its place in an index; set by the bundle. */
  bundle: WatcherBundle | undefined;
  slot: number;
  /** Response that grows while catching up. */
  open: WatchResponse | undefined;
  openLastRevision: number;
  batch: CatchUpBatch | undefined;
  #flags: number;

  constructor(stream: WatchStream, id: number, spec: WatchSpec, minRevision: number) {
    this.stream = stream;
    this.id = id;
    this.key = spec.key;
    this.end = spec.end;
    this.startRevision = spec.startRevision;
    this.state = WatcherState.Waiting;
    this.minRevision = minRevision;
    this.bundle = undefined;
    this.slot = -1;
    this.open = undefined;
    this.openLastRevision = 0;
    this.batch = undefined;
    this.#flags =
      Flag.ProgressDue |
      (spec.noPut ? Flag.NoPut : 0) |
      (spec.noDelete ? Flag.NoDelete : 0) |
      (spec.prevKv ? Flag.PrevKv : 0) |
      (spec.fragment ? Flag.Fragment : 0) |
      (spec.progressNotify ? Flag.ProgressNotify : 0);
  }

  get noPut(): boolean {
    return (this.#flags & Flag.NoPut) !== 0;
  }
  get noDelete(): boolean {
    return (this.#flags & Flag.NoDelete) !== 0;
  }
  get prevKv(): boolean {
    return (this.#flags & Flag.PrevKv) !== 0;
  }
  get fragment(): boolean {
    return (this.#flags & Flag.Fragment) !== 0;
  }
  get progressNotify(): boolean {
    return (this.#flags & Flag.ProgressNotify) !== 0;
  }
  /** Nothing was sent since the last progress tick. */
  get progressDue(): boolean {
    return (this.#flags & Flag.ProgressDue) !== 0;
  }
  set progressDue(isSet: boolean) {
    this.#flags = withFlag(this.#flags, Flag.ProgressDue, isSet);
  }
  /** The open response comes from the slice before. */
  get openCarried(): boolean {
    return (this.#flags & Flag.OpenCarried) !== 0;
  }
  set openCarried(isSet: boolean) {
    this.#flags = withFlag(this.#flags, Flag.OpenCarried, isSet);
  }
  /** Listed by its batch as having an open response. */
  get gathering(): boolean {
    return (this.#flags & Flag.Gathering) !== 0;
  }
  set gathering(isSet: boolean) {
    this.#flags = withFlag(this.#flags, Flag.Gathering, isSet);
  }
  /** Since it fell behind, it has left a batch because its stream was full. */
  get interrupted(): boolean {
    return (this.#flags & Flag.Interrupted) !== 0;
  }
  set interrupted(isSet: boolean) {
    this.#flags = withFlag(this.#flags, Flag.Interrupted, isSet);
  }

  /** Once, before {@link heldBytes} is counted. If others watch the same, it keeps their strings, not its own. */
  shareKey(): void {
    const { bundle } = this;
    if (bundle === undefined || bundle.group.bundles.length + bundle.watchers.length === 2) return;
    // A long one counts for each watcher: the first, which paid for it, may leave.
    if (this.key.length + (this.end?.length ?? 0) > KEY_GROUP_BYTES) return;
    this.key = bundle.group.key;
    this.end = bundle.group.end;
    this.#flags = withFlag(this.#flags, Flag.SharesKey, true);
  }

  /** Its memory, about. The index makes a range of a single key that is very long. */
  get heldBytes(): number {
    const { key, end } = this;
    if ((this.#flags & Flag.SharesKey) !== 0) return WATCHER_BYTES;
    const endBytes = end?.length ?? (isLongKey(key) ? key.length : 0);
    const textBytes = key.length + endBytes;
    const gapBytes = textBytes > PACKED_BYTES_MAX ? textBytes >> 1 : 0;
    return WATCHER_BYTES + (endBytes > 0 ? RANGE_GROUP_BYTES : KEY_GROUP_BYTES) + textBytes + gapBytes;
  }
}
