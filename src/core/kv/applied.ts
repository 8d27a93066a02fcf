/** What the execution of a write gives its caller. */
import type { Sequence } from "../../base/collections/sequence.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EncodedResponse } from "./encoded-pieces.ts";
import type { ResponseHeaderEncoder } from "./response-header.ts";

export class Applied {
  /** The encoded response, undefined when nobody waits for one. */
  readonly response: EncodedResponse | undefined;
  /** Changes in order, for the watch hub. */
  readonly events: Sequence<WatchEvent>;
  /** Revision in the response header. */
  readonly revision: number;
  /** Why there is no response although someone waits for it: the changes were made all the same. */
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

/** A write that may take several turns of the event loop, during which no other one is applied. */
export interface WriteInSteps {
  /** To be called after each step: what it added to the changes of the transaction. */
  takeComing(): readonly WatchEvent[];
  /** True when it can be finished. Readers see nothing of it before. */
  step(): boolean;
  /** Without a header no response is made. */
  finish(header: ResponseHeaderEncoder | undefined): Applied;
}
