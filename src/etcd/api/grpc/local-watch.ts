/**
 * An in-process watch on one range. It owns a stream of the member's `WatchHub` (watch-hub.ts), which queues the
 * events. That stream is read only when `next()` is called.
 */

import { concatBytes, endOfRange, latin1 } from "../../../base/bytes.ts";
import { type EtcdError, etcdError, textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { EventType, type KeyValue } from "../../../base/proto/generated/kv.ts";
import { ResponseHeader, WatchResponse as WatchResponseMessage } from "../../../base/proto/generated/rpc.ts";
import { responseParts } from "../../state/watch/response-bytes.ts";
import type { WatchResponse } from "../../state/watch/watch-response.ts";
import { type WatchSignals, type WatchStream, watchSpec } from "../../state/watch/watcher.ts";
import type { LocalEvents, LocalWatch, LocalWatchRange } from "./local-kv.ts";
import type { OpenStream } from "./open-streams.ts";
import type { WatchService } from "./watch.ts";

export class HubWatch implements LocalWatch, OpenStream, WatchSignals {
  readonly #service: WatchService;
  readonly #check: () => EtcdError | undefined;
  readonly #stream: WatchStream;
  #waiting:
    | { readonly resolve: (events: LocalEvents) => void; readonly reject: (error: EtcdError) => void }
    | undefined;
  #scheduled = false;
  #ended: EtcdError | undefined;

  /**
   * `check` returns an error if the caller may not read the range. It has passed once already, and runs again whenever
   * users or roles change.
   */
  constructor(
    service: WatchService,
    { key, rangeEnd, startRevision }: LocalWatchRange,
    check: () => EtcdError | undefined,
  ) {
    this.#service = service;
    this.#check = check;
    const { hub } = service.server;
    this.#stream = hub.openStream(this);
    hub.create(this.#stream, watchSpec({ key: latin1(key), end: endOfRange(rangeEnd), startRevision }));
    service.localOpened(this);
  }

  next(): Promise<LocalEvents> {
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#read();
    });
  }

  close(): void {
    this.fail(etcdError("Canceled"));
  }

  fail(error: EtcdError): void {
    this.#end(error);
    this.#read();
  }

  recheckPermissions(): void {
    const refusal = this.#check();
    if (refusal !== undefined) this.fail(refusal);
  }

  streamReady(): void {
    if (this.#scheduled) return;
    this.#scheduled = true;
    this.#service.server.clock.nextTurn(() => {
      this.#scheduled = false;
      this.#read();
    });
  }

  catchUpReady(): void {
    this.#service.scheduleCatchUp();
  }

  #end(error: EtcdError): void {
    if (this.#ended !== undefined) return;
    this.#ended = error;
    this.#service.server.hub.closeStream(this.#stream);
    this.#service.localEnded(this);
  }

  /** Settles the pending `next()` call, if there are events or the watch has ended. */
  #read(): void {
    while (this.#waiting !== undefined) {
      const { resolve, reject } = this.#waiting;
      if (this.#ended !== undefined) {
        this.#waiting = undefined;
        reject(this.#ended);
        return;
      }
      const response = this.#service.server.hub.take(this.#stream);
      if (response === undefined) return;
      if (response.canceled) {
        this.#end(
          response.compactRevision > 0 ? etcdError("Compacted") : textError(GrpcCode.Unknown, response.cancelReason),
        );
      } else if (response.events.length > 0) {
        this.#waiting = undefined;
        resolve(this.#decode(response));
        return;
      }
    }
  }

  #decode(response: WatchResponse): LocalEvents {
    const bytes = concatBytes(responseParts(response, this.#service.headerField(response.headerRevision)));
    const message = WatchResponseMessage.decode(bytes);
    return {
      header: message.header ?? ResponseHeader.create(),
      events: message.events.map(({ type, kv }) => ({ isDelete: type === EventType.DELETE, kv: kv as KeyValue })),
    };
  }
}
