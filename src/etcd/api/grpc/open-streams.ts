/**
 * Tracks streams that normally only the client closes, such as watches and lease keep-alives. A stopping member fails
 * them. Otherwise it would wait for them until its grace period expires.
 */

import { TransientSet } from "../../../base/collections/transient-set.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";

export interface OpenStream {
  fail(error: EtcdError): void;
}

export class OpenStreams<Stream extends OpenStream = OpenStream> implements Iterable<Stream> {
  readonly #streams = new TransientSet<Stream>();
  #stopped: EtcdError | undefined;

  /** Registers a stream. After {@link close}, the stream is failed immediately instead. */
  add(stream: Stream): void {
    if (this.#stopped === undefined) this.#streams.add(stream);
    else stream.fail(this.#stopped);
  }

  /** Unregisters a stream that has finished. */
  delete(stream: Stream): void {
    this.#streams.delete(stream);
  }

  [Symbol.iterator](): IterableIterator<Stream> {
    return this.#streams[Symbol.iterator]();
  }

  /** Fails all current and future streams. */
  close(error: EtcdError): void {
    this.#stopped = error;
    for (const stream of this.#streams.takeAll()) stream.fail(error);
  }
}
