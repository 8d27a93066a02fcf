/**
 * etcdctl's watches, on one gRPC stream that is reopened when it breaks. Each watch resumes after the last revision it
 * saw, so no event is lost or repeated. Follows etcd's client/v3/watch.go.
 *
 * This does not use the client's watch-multiplexer.ts, whose job is to choose watch IDs and pace create requests:
 * etcdctl lets the server choose the IDs and sends every request at once.
 */

import { Fifo } from "../../../base/collections/fifo.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  KVService,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import { type CallOpener, ReopeningStream, type StreamPolicy } from "../../../client/connection/reopening-stream.ts";
import { ROLLBACK_READ_MS, RollbackCheck, rollbackText } from "../../../client/watch/rollback-check.ts";
import { type Rollback, WatchPosition } from "../../../client/watch/watch-position.ts";
import type { CallStatus, GrpcClientCall } from "../../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../../wire/client/grpc-error.ts";
import type { WatchResult } from "../../print/results.ts";
import { ClientError, clientError, isTransient } from "./client-error.ts";
import type { Connection } from "./connection.ts";

export interface WatchListener {
  /**
   * Called when the server has created the watch, for the first time or on a new stream. If this callback is set, the
   * watch does not resume after the last revision it saw. It restarts as originally requested, and the listener must
   * read the state that it missed.
   */
  onCreated?(): void;
  /** Receives events, progress notifications, and the server's cancellation of the watch. */
  onResult(result: WatchResult): void;
  /** Called when the watch has ended, with the reason if there is one. */
  onEnd(reason: string | undefined): void;
}

interface Watch {
  readonly request: Init<WatchCreateRequest>;
  readonly listener: WatchListener;
  readonly position: WatchPosition;
  id: number | undefined;
  over: boolean;
}

const BACKOFF = { minMs: 100, maxMs: 100 };
const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export class WatchStream implements StreamPolicy {
  readonly #connection: Connection;
  readonly #endsWithoutLeader: boolean;
  readonly #watches = new Set<Watch>();
  /** The created watches, by their ID on the current stream. */
  readonly #byId = new Map<number, Watch>();
  readonly #rollbacks: RollbackCheck<Watch>;
  readonly #stream: ReopeningStream;
  /** The watches that await their create response, in the order of their requests. */
  #creating = new Fifo<Watch>();
  #wantsProgress = false;
  #isPaused = false;

  /**
   * With `endsWithoutLeader`, the watches end when the cluster has had no leader for a while. Otherwise they wait for a
   * new leader.
   */
  constructor(connection: Connection, options: { readonly endsWithoutLeader?: boolean } = {}) {
    this.#connection = connection;
    this.#endsWithoutLeader = options.endsWithoutLeader === true;
    this.#rollbacks = new RollbackCheck({
      clock: connection.clock,
      range: (request) => connection.call(KVService.range, request, connection.clock.now() + ROLLBACK_READ_MS),
      onRollback: (watch, rollback) => this.#rolledBack(watch, rollback),
    });
    this.#stream = new ReopeningStream(connection.clock, this);
  }

  /** Starts a watch. Returns a function that cancels it without notifying the listener. */
  watch(request: Init<WatchCreateRequest>, listener: WatchListener): () => void {
    const position = new WatchPosition(request.key!, request.startRevision ?? 0);
    const watch: Watch = { request, listener, position, id: undefined, over: false };
    this.#watches.add(watch);
    if (this.#stream.call === undefined) this.#stream.reopen();
    else this.#create(watch);
    return () => this.#forget(watch);
  }

  /** Requests a progress notification for all watches. */
  requestProgress(): void {
    if (this.#stream.call === undefined) {
      this.#wantsProgress = true;
      this.#stream.reopen();
    } else this.#stream.call.send(WatchRequest.encode({ progressRequest: {} }));
  }

  /** Applies back-pressure. The server stops sending, apart from a few megabytes already in flight. */
  pause(): void {
    this.#isPaused = true;
    this.#stream.call?.pauseReceiving();
  }

  resume(): void {
    this.#isPaused = false;
    this.#stream.call?.resumeReceiving();
  }

  close(): void {
    for (const watch of this.#watches) this.#rollbacks.forget(watch);
    this.#stream.close();
  }

  /** The stream stays open without watches, since `watch -i` may request progress at any time. */
  needsStream(): boolean {
    return true;
  }

  connect(): Promise<CallOpener> {
    return this.#connection.connect(WatchService.watch.path, undefined, { hasleader: "true" });
  }

  onOpen(call: GrpcClientCall): void {
    this.#byId.clear();
    this.#creating = new Fifo();
    if (this.#isPaused) call.pauseReceiving();
    for (const watch of this.#watches) this.#create(watch);
    if (this.#wantsProgress) this.requestProgress();
    this.#wantsProgress = false;
  }

  onOpenFailure(error: unknown): void {
    if (!(error instanceof ClientError)) throw error;
    this.#endAll(error.message);
  }

  #create(watch: Watch): void {
    watch.id = undefined;
    const { request, listener, position } = watch;
    if (listener.onCreated !== undefined) position.restartAt(request.startRevision ?? 0);
    this.#creating.push(watch);
    this.#stream.call!.send(
      WatchRequest.encode({ createRequest: { ...request, startRevision: position.nextRevision } }),
    );
  }

  onMessage(message: Uint8Array): void {
    const reply = WatchResponse.decode(message);
    const header = reply.header ?? NO_HEADER;
    if (reply.created) {
      const watch = this.#creating.shift();
      if (watch === undefined) return;
      if (reply.canceled) this.#refused(watch, reply.cancelReason);
      else {
        watch.id = reply.watchId;
        this.#byId.set(watch.id, watch);
        if (watch.over) return;
        this.#rollbacks.onCreated(watch, header.revision);
        watch.listener.onCreated?.();
      }
      return;
    }
    const isBroadcast = reply.events.length === 0 && reply.watchId === -1;
    for (const watch of isBroadcast ? this.#byId.values() : [this.#byId.get(reply.watchId)]) {
      if (watch === undefined || watch.over) continue;
      if (reply.canceled) {
        this.#cancelled(watch, header, reply.cancelReason, reply.compactRevision);
        continue;
      }
      watch.position.onResponse(reply);
      const { events } = reply;
      watch.listener.onResult({
        header,
        events,
        compactRevision: 0,
        canceled: false,
        created: false,
        cancelReason: "",
      });
    }
  }

  #refused(watch: Watch, reason: string): void {
    const { kind } = refusal(reason.replace(/^rpc error: code = \w+ desc = /, ""));
    if (kind === "InvalidAuthToken" || kind === "AuthOldRevision" || kind === "UserEmpty") {
      // Cancel the stream, so that all watches are recreated on a new one with a new token.
      this.#stream.stop();
      void this.#recover(new ClientError(reason, GrpcCode.Unauthenticated, kind));
      return;
    }
    this.#remove(watch);
    watch.listener.onEnd(reason);
  }

  #cancelled(watch: Watch, header: ResponseHeader, reason: string, compactRevision: number): void {
    this.#remove(watch);
    watch.listener.onResult({
      header,
      events: [],
      compactRevision,
      canceled: true,
      created: false,
      cancelReason: reason,
    });
    watch.listener.onEnd(reasonText(reason, compactRevision));
  }

  #rolledBack(watch: Watch, rollback: Rollback): void {
    this.#forget(watch);
    watch.listener.onEnd(rollbackText(rollback));
  }

  onEnd(status: CallStatus): void {
    void this.#recover(clientError(new GrpcError(status), false));
  }

  async #recover(failure: ClientError): Promise<void> {
    try {
      if (this.#endsWithoutLeader && failure.kind === "NoLeader") this.#endAll(failure.message);
      else if (isTransient(failure) || (await this.#connection.renewToken(failure, undefined)))
        this.#stream.retry(BACKOFF);
      else this.#endAll(failure.message);
    } catch (error) {
      this.onOpenFailure(error);
    }
  }

  #endAll(reason: string): void {
    for (const watch of this.#watches) {
      this.#remove(watch);
      watch.listener.onEnd(reason);
    }
  }

  #remove(watch: Watch): void {
    watch.over = true;
    this.#rollbacks.forget(watch);
    this.#watches.delete(watch);
    if (watch.id !== undefined) this.#byId.delete(watch.id);
  }

  #forget(watch: Watch): void {
    if (watch.over) return;
    this.#remove(watch);
    if (watch.id !== undefined) this.#stream.call?.send(WatchRequest.encode({ cancelRequest: { watchId: watch.id } }));
  }
}

function reasonText(reason: string, compactRevision: number): string {
  if (compactRevision !== 0) return etcdError("Compacted").message;
  if (reason === "") return etcdError("FutureRev").message;
  const { message, kind } = refusal(reason);
  return kind === undefined ? message : reason;
}

function refusal(message: string): ClientError {
  const status = { code: GrpcCode.FailedPrecondition, message, trailers: [], unprocessed: false };
  return clientError(new GrpcError(status), false);
}
