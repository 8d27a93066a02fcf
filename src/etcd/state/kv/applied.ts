/** The result of executing a write. */
import type { Sequence } from "../../../base/collections/sequence.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EncodedResponse } from "./encoded-chunks.ts";
import type { ResponseHeaderEncoder } from "./response-header.ts";

export class Applied {
  /** The encoded response, or undefined if no caller is waiting for one. */
  readonly response: EncodedResponse | undefined;
  /** The changes in order, for delivery to watchers. */
  readonly events: Sequence<WatchEvent>;
  /** Revision in the response header. */
  readonly revision: number;
  /** Set if the response could not be built for a waiting caller. The changes were still applied. */
  readonly error: EtcdError | undefined;

  constructor(
    response: EncodedResponse | undefined,
    events: Sequence<WatchEvent>,
    revision: number,
    error?: EtcdError,
  ) {
    this.response = response;
    this.events = events;
    this.revision = revision;
    this.error = error;
  }
}

/** A write that may take several turns, during which no other write is applied. */
export interface WriteInSteps {
  /** Call after each step. Returns the changes that the step added to the transaction. */
  takeNewEvents(): readonly WatchEvent[];
  /** Runs one step, and returns true when `finish` may be called. Readers see none of the changes before `finish`. */
  step(): boolean;
  /** Makes the changes visible. A response is built only if `header` is given. */
  finish(header: ResponseHeaderEncoder | undefined): Applied;
}
