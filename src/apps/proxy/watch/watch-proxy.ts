/**
 * The proxy's Watch service (etcd server/proxy/grpcproxy/watch.go). It serves each client's stream, and the client
 * watches share watches on the cluster. A client that reads too slowly has its stream closed, so it delays no other
 * client.
 */

import { utf8Text } from "../../../base/bytes.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import { GRPC_CODE_NAMES, GrpcCode } from "../../../base/errors/grpc-code.ts";
import { NO_MEMORY } from "../../../base/errors/memory-refusal.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import {
  FilterType,
  RangeRequest,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import { malformedMessage } from "../../../etcd/api/grpc/malformed-message.ts";
import { decoded } from "../../../etcd/api/grpc/received-message.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { CallScope } from "../call-scope.ts";
import { watchBytes, watchRequestBytes } from "../held-bytes.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import type { ProxyCounters } from "../proxy-counters.ts";
import { UnansweredRequests } from "../unanswered-requests.ts";
import { statusOf } from "../upstream.ts";
import { type ClientStream, ClientWatch } from "./client-watch.ts";
import type { StartWatch } from "./watch-broadcast.ts";
import { WatchRanges } from "./watch-ranges.ts";

export interface WatchProxyOptions {
  readonly start: StartWatch;
  /** Used to check that a client may read the keys that it wants to watch. */
  readonly kv: KvLayer;
  readonly counters: ProxyCounters;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** The watch ID in the response to a rejected create request. */
const NO_WATCH_ID = -1;
const DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";
/** The maximum number of response bytes buffered for one client. */
const BUFFERED_BYTES_MAX = 64 * 1024 * 1024;
/**
 * DIVERGES from etcd, whose code Canceled ends the client's watches permanently. With Unavailable, the client resumes
 * them after the last event that it received (ADR 0040).
 */
const TOO_FAR_BEHIND = {
  code: GrpcCode.Unavailable,
  message: "grpcproxy: too many watch responses wait for this client",
};
/**
 * The limit on a watch's key and range end together. Members accept messages of at least 512 KiB. A message above their
 * limit would close the stream that all watches with that token share.
 */
const KEY_BYTES_MAX = 256 * 1024;
/** The delay between retries while the cluster is unavailable or memory is short. */
const RETRY_MS = 100;
const KNOWN_FILTERS: readonly FilterType[] = [FilterType.NOPUT, FilterType.NODELETE];
const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, revision: 0, raftTerm: 0 };

export function watchProxy(options: WatchProxyOptions): Map<string, GrpcMethod> {
  const ranges = new WatchRanges(options.start, options.counters);
  return new Map<string, GrpcMethod>([
    [
      WatchService.watch.path,
      {
        kind: "stream",
        clientStreams: true,
        open: (call) => {
          new WatchProxyStream(call, ranges, options).start();
        },
      },
    ],
  ]);
}

class WatchProxyStream implements ClientStream {
  readonly #call: ServerCall;
  readonly #scope: CallScope;
  readonly #ranges: WatchRanges;
  readonly #kv: KvLayer;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #watches = new Map<number, ClientWatch>();
  /** Serializes the stream's requests, because a create request must wait for a permission check. */
  #queue = Promise.resolve();
  /**
   * Resolves when the newest watch has its create response. Later requests wait for it, because a rejection has no
   * watch ID, and clients match it to their oldest pending request.
   */
  #creation: PromiseWithResolvers<void> | undefined;
  /** The memory charged for this stream's watches. */
  #heldBytes = 0;
  #nextId = 0;
  /** True while a create request waits for memory. */
  #awaitsMemory = false;
  #closed = false;

  constructor(call: ServerCall, ranges: WatchRanges, { kv, clock, logger }: WatchProxyOptions) {
    this.#call = call;
    this.#scope = CallScope.of(call);
    this.#ranges = ranges;
    this.#kv = kv;
    this.#clock = clock;
    this.#logger = logger;
  }

  start(): void {
    const unanswered = new UnansweredRequests(this.#call);
    this.#scope.onCancel(() => this.#close());
    setCallbacks(this.#call, {
      onMessage: (message) => {
        if (this.#awaitsMemory && this.#cancelsAtOnce(message)) return;
        const request = message.slice();
        const bytes = watchRequestBytes(request);
        unanswered.add(bytes);
        this.#queue = this.#queue.then(() => this.#handle(request)).then(() => unanswered.answered(bytes));
      },
      onHalfClose: () => {
        this.#queue = this.#queue.then(() => this.fail({ code: GrpcCode.Canceled, message: "context canceled" }));
      },
    });
  }

  onCreated(): void {
    this.#creation?.resolve();
  }

  onEnded(watch: ClientWatch, isCompacted: boolean): void {
    // As on a member, a compacted watch stays until the client cancels it, because the client may wait for the cancel
    // response.
    if (!isCompacted) this.#forget(watch);
  }

  #forget(watch: ClientWatch): void {
    if (this.#watches.delete(watch.id)) this.#hold(-watchBytes(watch));
  }

  #hold(moreBytes: number): void {
    this.#heldBytes += moreBytes;
    this.#call.charge.set("watches", this.#heldBytes);
  }

  fail(status: { readonly code: GrpcCode; readonly message: string }): void {
    if (this.#closed) return;
    this.#close();
    this.#call.fail(status);
  }

  async #handle(message: Uint8Array): Promise<void> {
    const request = this.#closed ? undefined : decoded(this, decodeDetached, message, malformedMessage);
    if (request === undefined) return;
    const { createRequest, cancelRequest, progressRequest } = request;
    if (createRequest !== undefined && !this.#call.charge.admits()) await this.#awaitMemory();
    const refusal = createRequest === undefined ? undefined : await this.#refusal(createRequest);
    await this.#creation?.promise;
    if (this.#closed) return;
    if (refusal !== undefined) this.#refuse(refusal, NO_HEADER);
    else if (createRequest !== undefined) this.#create(createRequest);
    else if (cancelRequest !== undefined) this.#cancel(cancelRequest.watchId);
    else {
      const text = progressRequest === undefined ? "" : "progress_request:{}";
      this.#logger.error("not supported request type by gRPC proxy", { request: text });
    }
  }

  /**
   * Waits until the proxy's memory budget for all clients admits a new watch. As on a member, a stream without watches
   * is rejected instead, and a stream with watches keeps them while it waits.
   */
  async #awaitMemory(): Promise<void> {
    this.#awaitsMemory = true;
    while (!this.#closed && !this.#call.charge.admits()) {
      if (this.#watches.size === 0) this.fail(NO_MEMORY);
      else await sleep(this.#clock, RETRY_MS);
    }
    this.#awaitsMemory = false;
  }

  /**
   * Handles a cancel request for a running watch immediately, and returns true if it did. Canceling frees memory, so it
   * must not queue after a create request that is waiting for memory.
   */
  #cancelsAtOnce(message: Uint8Array): boolean {
    const id = decoded(this, WatchRequest.decode, message, malformedMessage)?.cancelRequest?.watchId;
    if (id === undefined || !this.#watches.has(id)) return false;
    this.#cancel(id);
    return true;
  }

  #create(request: WatchCreateRequest): void {
    if (!isRange(request)) {
      this.#refuse("", undefined);
      return;
    }
    if (request.watchId !== 0 && this.#watches.has(request.watchId)) {
      this.#refuse(DUPLICATE_ID, NO_HEADER);
      return;
    }
    const { token, requireLeader } = this.#scope;
    // DIVERGES from etcd, whose proxy assigns its own ID even if the client chose one (ADR 0040).
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    const watch = new ClientWatch({ id, request, token, requireLeader, stream: this });
    this.#watches.set(watch.id, watch);
    this.#hold(watchBytes(watch));
    this.#creation = Promise.withResolvers<void>();
    this.#ranges.add(watch);
    this.#logger.debug("create watcher", {
      key: utf8Text(request.key),
      end: utf8Text(request.rangeEnd),
      watcherId: watch.id,
    });
  }

  #freeId(): number {
    while (this.#watches.has(this.#nextId)) this.#nextId++;
    return this.#nextId++;
  }

  #cancel(id: number): void {
    this.#logger.debug("cancel watcher", { watcherId: id });
    const watch = this.#watches.get(id);
    if (watch === undefined) return;
    this.#ranges.remove(watch);
    this.#forget(watch);
    this.#send({ header: watch.lastHeader, watchId: id, canceled: true });
  }

  /**
   * Returns why the client may not watch the range, or undefined if it may. While the cluster is unavailable, the
   * permission check is retried.
   */
  async #refusal({ key, rangeEnd, startRevision }: WatchCreateRequest): Promise<string | undefined> {
    if (startRevision < 0) return ETCD_ERRORS.Compacted.message;
    if (key.length + rangeEnd.length > KEY_BYTES_MAX) return ETCD_ERRORS.RequestTooLarge.message;
    const all = key.length === 0;
    const request = RangeRequest.create({
      key: all ? Uint8Array.of(0) : key,
      rangeEnd: all ? Uint8Array.of(0) : rangeEnd,
      serializable: true,
      countOnly: true,
      limit: 1,
    });
    while (!this.#closed) {
      try {
        await this.#kv.range(request, this.#scope);
        return undefined;
      } catch (error) {
        const { code, message } = statusOf(error);
        const isKnown = Object.values(ETCD_ERRORS).some((row) => row.message === message);
        if (code !== GrpcCode.Unavailable)
          return isKnown ? message : `rpc error: code = ${GRPC_CODE_NAMES[code]} desc = ${message}`;
        if (!this.#scope.requireLeader || message !== ETCD_ERRORS.NoLeader.message) await sleep(this.#clock, RETRY_MS);
        // The read has tried every endpoint. A client that requires a leader must get NoLeader, so that it can try
        // another route to the cluster.
        else this.fail({ code, message });
      }
    }
    return undefined;
  }

  #refuse(cancelReason: string, header: ResponseHeader | undefined): void {
    this.#send({ header, watchId: NO_WATCH_ID, created: true, canceled: true, cancelReason });
  }

  #send(response: Parameters<typeof WatchResponse.encode>[0]): void {
    this.send(WatchResponse.encode(response));
  }

  send(...parts: Uint8Array[]): void {
    if (this.#closed) return;
    this.#call.send(...parts);
    if (this.#call.bufferedBytes <= BUFFERED_BYTES_MAX) return;
    this.#logger.error("failed to put a watch response on the watcher's proxy stream channel,err is timeout");
    this.fail(TOO_FAR_BEHIND);
  }

  #close(): void {
    if (this.#closed) return;
    this.#closed = true;
    for (const watch of this.#watches.values()) this.#ranges.remove(watch);
    this.#watches.clear();
  }
}

/**
 * Decodes a request without retaining the message, which may hold megabytes of unknown fields or filters around a short
 * key.
 */
function decodeDetached(message: Uint8Array): WatchRequest {
  const request = WatchRequest.decode(message);
  const create = request.createRequest;
  if (create === undefined) return request;
  create.key = new Uint8Array(create.key);
  create.rangeEnd = new Uint8Array(create.rangeEnd);
  create.filters = KNOWN_FILTERS.filter((filter) => create.filters.includes(filter));
  return request;
}

/** True if the range is valid: a single key, no upper bound, or an end that is greater than the start. */
function isRange({ key, rangeEnd }: WatchCreateRequest): boolean {
  if (rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0)) return true;
  return Buffer.compare(rangeEnd, key) > 0;
}
