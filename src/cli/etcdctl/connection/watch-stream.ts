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
import { sleep } from "../../../base/io/clock.ts";
import {
  KVService,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import { ROLLBACK_READ_MS, type Rollback, RollbackCheck, rollbackText } from "../../../client/watch/rollback-check.ts";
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
  nextRevision: number;
  /** The highest revision in the header of any response. */
  knownRevision: number;
  id: number | undefined;
  over: boolean;
}

const RETRY_MS = 100;
const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export class WatchStream {
  readonly #connection: Connection;
  readonly #endsWithoutLeader: boolean;
  readonly #watches: Set<Watch>;
  /** The created watches, by their ID on the current stream. */
  readonly #byId: Map<number, Watch>;
  readonly #rollbacks: RollbackCheck<Watch>;
  /** The watches that await their create response, in the order of their requests. */
  #creating: Fifo<Watch>;
  #call: GrpcClientCall | undefined;
  #opening: boolean;
  #closed: boolean;
  #wantsProgress: boolean;
  #isPaused: boolean;
  /** Set when the stream is canceled because the server rejected its token. */
  #staleToken: ClientError | undefined;

  /**
   * With `endsWithoutLeader`, the watches end when the cluster has had no leader for a while. Otherwise they wait for a
   * new leader.
   */
  constructor(connection: Connection, options: { readonly endsWithoutLeader?: boolean } = {}) {
    this.#connection = connection;
    this.#endsWithoutLeader = options.endsWithoutLeader === true;
    this.#watches = new Set();
    this.#byId = new Map();
    this.#rollbacks = new RollbackCheck({
      clock: connection.clock,
      range: (request) => connection.call(KVService.range, request, connection.clock.now() + ROLLBACK_READ_MS),
      onRollback: (watch, rollback) => this.#rolledBack(watch, rollback),
    });
    this.#creating = new Fifo();
    this.#call = undefined;
    this.#opening = false;
    this.#closed = false;
    this.#wantsProgress = false;
    this.#isPaused = false;
    this.#staleToken = undefined;
  }

  /** Starts a watch. Returns a function that cancels it without notifying the listener. */
  watch(request: Init<WatchCreateRequest>, listener: WatchListener): () => void {
    const nextRevision = request.startRevision ?? 0;
    const watch: Watch = { request, listener, nextRevision, knownRevision: 0, id: undefined, over: false };
    this.#watches.add(watch);
    if (this.#call === undefined) void this.#open();
    else this.#create(watch);
    return () => this.#forget(watch);
  }

  /** Requests a progress notification for all watches. */
  requestProgress(): void {
    if (this.#call === undefined) {
      this.#wantsProgress = true;
      void this.#open();
    } else this.#call.send(WatchRequest.encode({ progressRequest: {} }));
  }

  /** Applies back-pressure. The server stops sending, apart from a few megabytes already in flight. */
  pause(): void {
    this.#isPaused = true;
    this.#call?.pauseReceiving();
  }

  resume(): void {
    this.#isPaused = false;
    this.#call?.resumeReceiving();
  }

  close(): void {
    this.#closed = true;
    for (const watch of this.#watches) this.#rollbacks.forget(watch);
    this.#call?.cancel();
  }

  async #open(): Promise<void> {
    // A new watch may have opened the stream during the retry delay.
    if (this.#opening || this.#closed || this.#call !== undefined) return;
    this.#opening = true;
    try {
      const call = await this.#connection.open(
        WatchService.watch.path,
        {
          onMessage: (bytes) => this.#onMessage(WatchResponse.decode(bytes)),
          onEnd: (status) => this.#onStreamEnd(status),
        },
        undefined,
        { hasleader: "true" },
      );
      this.#opening = false;
      this.#call = call;
      this.#byId.clear();
      this.#creating = new Fifo();
      if (this.#isPaused) call.pauseReceiving();
      for (const watch of this.#watches) this.#create(watch);
      if (this.#wantsProgress) this.requestProgress();
      this.#wantsProgress = false;
    } catch (error) {
      this.#opening = false;
      if (!(error instanceof ClientError)) throw error;
      this.#endAll(error.message);
    }
  }

  #create(watch: Watch): void {
    watch.id = undefined;
    if (watch.listener.onCreated !== undefined) watch.nextRevision = watch.request.startRevision ?? 0;
    this.#creating.push(watch);
    this.#call!.send(WatchRequest.encode({ createRequest: { ...watch.request, startRevision: watch.nextRevision } }));
  }

  #onMessage(reply: WatchResponse): void {
    const header = reply.header ?? NO_HEADER;
    if (reply.created) {
      const watch = this.#creating.shift();
      if (watch === undefined) return;
      if (reply.canceled) this.#refused(watch, reply.cancelReason);
      else {
        watch.id = reply.watchId;
        this.#byId.set(watch.id, watch);
        if (!watch.over) this.#rollbacks.onCreated(watch, { ...watch, key: watch.request.key! }, header.revision);
        watch.knownRevision = Math.max(watch.knownRevision, header.revision);
        if (watch.nextRevision === 0) watch.nextRevision = header.revision + 1;
        if (!watch.over) watch.listener.onCreated?.();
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
      const last = reply.events.at(-1)?.kv?.modRevision;
      watch.nextRevision = Math.max(watch.nextRevision, (last ?? header.revision) + 1);
      watch.knownRevision = Math.max(watch.knownRevision, header.revision);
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
      this.#staleToken = new ClientError(reason, GrpcCode.Unauthenticated, kind);
      this.#call?.cancel();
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

  #onStreamEnd(status: CallStatus): void {
    this.#call = undefined;
    this.#creating = new Fifo();
    const failure = this.#staleToken ?? clientError(new GrpcError(status), false);
    this.#staleToken = undefined;
    if (!this.#closed) void this.#recover(failure);
  }

  async #recover(failure: ClientError): Promise<void> {
    try {
      if (this.#endsWithoutLeader && failure.kind === "NoLeader") {
        this.#endAll(failure.message);
        return;
      }
      if (!isTransient(failure) && !(await this.#connection.renewToken(failure, undefined))) {
        this.#endAll(failure.message);
        return;
      }
    } catch (error) {
      if (!(error instanceof ClientError)) throw error;
      this.#endAll(error.message);
      return;
    }
    await sleep(this.#connection.clock, RETRY_MS);
    await this.#open();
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
    if (watch.id !== undefined) this.#call?.send(WatchRequest.encode({ cancelRequest: { watchId: watch.id } }));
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
