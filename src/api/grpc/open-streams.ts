/**
 * Streams that only their clients end: watches, leases kept alive. A member that stops ends them itself: it would wait
 * for them until its grace period is over.
 */

import { TransientSet } from "../../base/collections/transient-set.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";

export interface OpenStream {
  fail(error: EtcdError): void;
}

export class OpenStreams<Stream extends OpenStream = OpenStream> implements Iterable<Stream> {
  readonly #streams: TransientSet<Stream>;
  #stopped: EtcdError | undefined;

  constructor() {
    this.#streams = new TransientSet();
    this.#stopped = undefined;
  }

  /** After {@link close} the stream fails at once. */
  add(stream: Stream): void {
    if (this.#stopped === undefined) this.#streams.add(stream);
    else stream.fail(this.#stopped);
  }

  /** The stream has ended. */
  delete(stream: Stream): void {
    this.#streams.delete(stream);
  }

  [Symbol.iterator](): IterableIterator<Stream> {
    return this.#streams[Symbol.iterator]();
  }

  /** Ends every stream, and those that are opened later. */
  close(error: EtcdError): void {
    this.#stopped = error;
    for (const stream of this.#streams.takeAll()) stream.fail(error);
  }
}
