/**
 * The Watch service of the proxy (etcd server/proxy/grpcproxy/watch.go): each client's stream with its watches, which
 * share watches at the cluster. A client that reads too slowly loses its stream, and holds up nobody.
 */
import { malformedMessage } from "../../api/grpc/malformed-message.ts";
import { decoded } from "../../api/grpc/received-message.ts";
import { utf8Text } from "../../base/bytes.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import { GRPC_CODE_NAMES, GrpcCode } from "../../base/errors/grpc-code.ts";
import { NO_MEMORY } from "../../base/errors/memory-refusal.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import { type Settlement, settlement } from "../../base/settlement.ts";
import { type Clock, sleep } from "../../io/clock.ts";
import type { Logger } from "../../io/logger.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import {
  FilterType,
  RangeRequest,
  type ResponseHeader,
  type WatchCreateRequest,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../proto/generated/rpc.ts";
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
  /** Asked whether a client may read what it wants to watch. */
  readonly kv: KvLayer;
  readonly counters: ProxyCounters;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Of refusals that no watch has a number for. */
const NO_WATCH_ID = -1;
const DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";
/** What may wait for one client. */
const BUFFERED_BYTES_MAX = 64 * 1024 * 1024;
/**
 * DIVERGES from etcd, whose Canceled ends the client's watches for good. With this code they go on behind what was sent
 * (ADR 0040).
 */
const TOO_FAR_BEHIND = {
  code: GrpcCode.Unavailable,
  message: "grpcproxy: too many watch responses wait for this client",
};
/**
 * Of both ends of a range. Members take messages of 512 KiB at least, and end the stream that all watches of a token
 * share at one that is too large.
 */
const KEY_BYTES_MAX = 256 * 1024;
/** Between two attempts to ask a cluster that is away. */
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
  readonly #watches: Map<number, ClientWatch>;
  /** Requests are taken one after the other: a permission may have to be asked for. */
  #queue: Promise<void>;
  /**
   * Of the newest watch. Nothing later is answered before it: a refusal names no watch, and clients take it for that of
   * their oldest request.
   */
  #creation: Settlement<void> | undefined;
  /** Of the watches. */
  #heldBytes: number;
  #nextId: number;
  /** A request for a watch waits for memory. */
  #awaitsMemory: boolean;
  #closed: boolean;

  constructor(call: ServerCall, ranges: WatchRanges, { kv, clock, logger }: WatchProxyOptions) {
    this.#call = call;
    this.#scope = CallScope.of(call);
    this.#ranges = ranges;
    this.#kv = kv;
    this.#clock = clock;
    this.#logger = logger;
    this.#watches = new Map();
    this.#queue = Promise.resolve();
    this.#creation = undefined;
    this.#heldBytes = 0;
    this.#nextId = 0;
    this.#awaitsMemory = false;
    this.#closed = false;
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
    // As at a member, a compacted watch stays until it is cancelled: its client may wait for the answer to that.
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

  /** As at a member: a stream without watches is refused, and one with watches keeps them while the new one waits. */
  async #awaitMemory(): Promise<void> {
    this.#awaitsMemory = true;
    while (!this.#closed && !this.#call.charge.admits()) {
      if (this.#watches.size === 0) this.fail(NO_MEMORY);
      else await sleep(this.#clock, RETRY_MS);
    }
    this.#awaitsMemory = false;
  }

  /** The cancellation of a watch that runs frees memory, so it does not wait behind one that needs some. */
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
    // DIVERGES from etcd, which gives numbers of its own to watches whose clients chose theirs (ADR 0040).
    const id = request.watchId === 0 ? this.#freeId() : request.watchId;
    const watch = new ClientWatch({ id, request, token, requireLeader, stream: this });
    this.#watches.set(watch.id, watch);
    this.#hold(watchBytes(watch));
    this.#creation = settlement();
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
   * Why the client may not watch the range; undefined when it may. A cluster that is away refuses nothing: it is asked
   * again.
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
        // The read has been at every endpoint. The client wants to hear of this one: it looks for another way to the
        // cluster.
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

/** Keeps nothing of the message, which may be megabytes of unknown fields, or of filters, around a short key. */
function decodeDetached(message: Uint8Array): WatchRequest {
  const request = WatchRequest.decode(message);
  const create = request.createRequest;
  if (create === undefined) return request;
  create.key = new Uint8Array(create.key);
  create.rangeEnd = new Uint8Array(create.rangeEnd);
  create.filters = KNOWN_FILTERS.filter((filter) => create.filters.includes(filter));
  return request;
}

/** Without an end, up to the end of all keys, or an end behind the beginning. */
function isRange({ key, rangeEnd }: WatchCreateRequest): boolean {
  if (rangeEnd.length === 0 || (rangeEnd.length === 1 && rangeEnd[0] === 0)) return true;
  return Buffer.compare(rangeEnd, key) > 0;
}
