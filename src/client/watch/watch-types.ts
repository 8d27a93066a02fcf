/** The options and events of a watch. */
import type { EtcdError } from "../errors.ts";
import type { Header, KeyValue } from "../kv/key-value.ts";

/** Options for a watch: where it starts and what it reports. */
export interface WatchOptions {
  /** The first revision to report. If absent, the watch reports changes made after it is established. */
  readonly startRevision?: number | undefined;
  /** If true, events include the previous key-value pair. */
  readonly prevKv?: boolean | undefined;
  /** Filters out put events or delete events. */
  readonly ignore?: "put" | "delete" | undefined;
  /**
   * If true, the server periodically reports its revision while there are no events. After a reconnect, the watch
   * resumes from that revision.
   */
  readonly progressNotify?: boolean | undefined;
  /**
   * What to do if the revision to resume from has been compacted, or the cluster's revision went back. The default,
   * `fail`, ends the watch with WatchCompactedError. `skip` continues from the oldest available revision, or from the
   * one to which the cluster went back, and emits `compacted`.
   */
  readonly onCompaction?: "fail" | "skip" | undefined;
  /**
   * How many unread events are buffered. Above this limit, the watch pauses until half of them are read. Default 10000.
   */
  readonly queueMax?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** One change of one key. */
export interface WatchEvent {
  readonly type: "put" | "delete";
  /** The key-value pair after the change. For a delete, only the key and `modRevision` are set. */
  readonly kv: KeyValue;
  /** The previous key-value pair, if the option `prevKv` is set and the pair existed and is not compacted. */
  readonly prevKv: KeyValue | undefined;
  /** True for a put that created the key. */
  readonly isCreate: boolean;
}

/** The events of one watch response, in order. A revision is never split across batches. */
export interface WatchBatch {
  readonly header: Header;
  readonly events: readonly WatchEvent[];
}

/** The events that a watcher emits, with their arguments. */
export interface WatcherEventMap {
  event: [event: WatchEvent];
  put: [event: WatchEvent];
  delete: [event: WatchEvent];
  batch: [batch: WatchBatch];
  /** All events up to this revision have been delivered. */
  progress: [revision: number];
  /** Revisions below this one were compacted and have been skipped. */
  compacted: [compactRevision: number];
  /** The connection broke. The watch resumes automatically. */
  disconnected: [error: EtcdError];
  /** The server has created the watch, for the first time or after a reconnect. Events continue from this revision. */
  connected: [revision: number];
  error: [error: EtcdError];
  end: [];
}
