/**
 * The proxy's KV service (etcd server/proxy/grpcproxy/kv.go). Serializable reads are served from the cache when
 * possible, and everything else goes to the layers below (see kv-layer.ts). If there are no layers, requests and
 * responses are forwarded as raw bytes.
 *
 * DIVERGES from etcd (ADR 0040): reads with an auth token bypass the cache, because only the cluster knows whether the
 * token still has its permission. Other callers get a cached response only while the cluster serves anonymous reads.
 */

import { etcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { fieldEnd } from "../../../base/proto/field.ts";
import {
  CompactionRequest,
  DeleteRangeRequest,
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  RequestOp,
  type ResponseOp,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import type { MessageCodec, MethodInfo } from "../../../base/proto/message-codec.ts";
import { malformedRequest } from "../../../etcd/api/grpc/malformed-message.ts";
import { decodedTxnBytes, operationCount } from "../../../etcd/state/kv/txn-size.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import { CallScope } from "../call-scope.ts";
import { chargeRequest, UPSTREAM_CALL_BYTES } from "../held-bytes.ts";
import type { ProxyCounters } from "../proxy-counters.ts";
import { statusOf, type Upstream } from "../upstream.ts";
import { AnonymousAccess } from "./anonymous-access.ts";
import type { KvLayer } from "./kv-layer.ts";
import { RangeCache } from "./range-cache.ts";
import { writesOf } from "./txn-writes.ts";

export interface KvProxyOptions {
  readonly clock: Clock;
  readonly upstream: Upstream;
  /** If undefined, requests go to the cluster unchanged. */
  readonly layers: KvLayer | undefined;
  /** If true, no response may be older than an earlier one (ordering-kv.ts). That applies to cached responses too. */
  readonly keepsOrder: boolean;
  readonly counters: ProxyCounters;
  /** The memory limit of the response cache. */
  readonly cacheBytesMax?: number;
}

const NO_KEYS = new Uint8Array(0);
/** Used as both key and range end, this selects all keys. */
const FIRST_KEY = new Uint8Array(1);
/**
 * A transaction with more operations than this invalidates the whole cache instead of key by key. The number is the
 * most that etcd allows by default without nesting. Each operation may scan all cached and pending reads: 190,000
 * deletes, which any client can send, took 12 s.
 */
const TRACKED_OPERATIONS_MAX = 3 * 128;

export function kvProxy(options: KvProxyOptions): Map<string, GrpcMethod> {
  const proxy = new KvProxy(options);
  const method = options.layers === undefined ? unaryMethod : layeredMethod;
  return new Map<string, GrpcMethod>([
    [KVService.range.path, method(RangeRequest, (request, bytes, scope) => proxy.range(request, bytes, scope))],
    [KVService.put.path, method(PutRequest, (request, bytes, scope) => proxy.put(request, bytes, scope))],
    [
      KVService.deleteRange.path,
      method(DeleteRangeRequest, (request, bytes, scope) => proxy.deleteRange(request, bytes, scope)),
    ],
    [
      KVService.txn.path,
      method(TxnRequest, (request, bytes, scope) => proxy.txn(request, bytes, scope), decodedTxnBytes),
    ],
    [
      KVService.compact.path,
      method(CompactionRequest, (request, bytes, scope) => proxy.compact(request, bytes, scope)),
    ],
    [
      KVService.rangeStream.path,
      {
        kind: "stream",
        open: (call) =>
          call.fail({ code: GrpcCode.Unimplemented, message: "RangeStream is not supported by the gRPC proxy" }),
      },
    ],
  ]);
}

/** Like {@link unaryMethod}, but charges more memory, because layers copy the request and create their own promises. */
const layeredMethod: typeof unaryMethod = (codec, respond, decodedBytes) =>
  unaryMethod(codec, respond, (request) => UPSTREAM_CALL_BYTES + 2 * (decodedBytes?.(request) ?? 0));

function unaryMethod<Q extends object>(
  codec: MessageCodec<Q>,
  respond: (request: Q, bytes: Uint8Array, scope: CallScope) => Promise<Uint8Array>,
  decodedBytes?: (request: Q) => number,
): GrpcMethod {
  return {
    kind: "unary",
    handle(call, message) {
      const bytes = message.slice();
      let request: Q;
      try {
        request = codec.decode(bytes);
      } catch (error) {
        call.fail(malformedRequest(error));
        return;
      }
      chargeRequest(call, bytes, decodedBytes?.(request));
      void reply(call, respond(request, bytes, CallScope.of(call)));
    },
  };
}

async function reply(call: ServerCall, response: Promise<Uint8Array>): Promise<void> {
  try {
    call.reply(await response);
  } catch (error) {
    call.fail(statusOf(error));
  }
}

class KvProxy {
  readonly #upstream: Upstream;
  readonly #layers: KvLayer | undefined;
  readonly #keepsOrder: boolean;
  readonly #counters: ProxyCounters;
  readonly #cache: RangeCache;
  readonly #anonymous: AnonymousAccess;
  /** The highest revision returned to any client. It stays 0 unless `keepsOrder` is set. */
  #highestRevision = 0;

  constructor({ clock, upstream, layers, keepsOrder, counters, cacheBytesMax }: KvProxyOptions) {
    this.#upstream = upstream;
    this.#layers = layers;
    this.#keepsOrder = keepsOrder;
    this.#counters = counters;
    this.#cache = new RangeCache(clock, undefined, cacheBytesMax);
    this.#anonymous = new AnonymousAccess(clock, upstream);
  }

  async range(request: RangeRequest, bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    const forward = (): Promise<Uint8Array> =>
      this.#forward(KVService.range, bytes, scope, (layers) => layers.range(request, scope));
    if (scope.token !== "") return forward();
    if (request.serializable) {
      const kept = this.#cache.get(request);
      const allowed = kept !== undefined && (await this.#anonymous.isOpen()) ? kept : undefined;
      const cached = typeof allowed === "object" && revisionOf(allowed) < this.#highestRevision ? undefined : allowed;
      if (cached !== undefined) this.#counters.cacheHits++;
      else this.#counters.cacheMisses++;
      if (cached === "compacted") throw etcdError("Compacted");
      if (cached !== undefined) return cached;
    }
    return this.#cache.reading(request.key, request.rangeEnd, async (read) => {
      const response = await forward();
      if (!read.isOld) this.#cache.add(request, response, revisionOf(response));
      this.#updateKeyCount();
      return response;
    });
  }

  put(request: PutRequest, bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    return this.#write(RequestOp.create({ requestPut: request }), () =>
      this.#forward(KVService.put, bytes, scope, (layers) => layers.put(request, scope)),
    );
  }

  deleteRange(request: DeleteRangeRequest, bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    return this.#write(RequestOp.create({ requestDeleteRange: request }), () =>
      this.#forward(KVService.deleteRange, bytes, scope, (layers) => layers.deleteRange(request, scope)),
    );
  }

  async #write(write: RequestOp, send: () => Promise<Uint8Array>): Promise<Uint8Array> {
    let revision = 0;
    try {
      const response = await send();
      revision = revisionOf(response);
      return response;
    } finally {
      // Invalidate after a failure too, because the write may have taken effect.
      this.#drop([write], revision);
    }
  }

  txn(request: TxnRequest, bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    if (operationCount(request) > TRACKED_OPERATIONS_MAX) {
      const everything = DeleteRangeRequest.create({ key: FIRST_KEY, rangeEnd: FIRST_KEY });
      return this.#write(RequestOp.create({ requestDeleteRange: everything }), () =>
        this.#forward(KVService.txn, bytes, scope, (layers) => layers.txn(request, scope)),
      );
    }
    return this.#cache.reading(FIRST_KEY, FIRST_KEY, async (read) => {
      let response: Uint8Array;
      try {
        response = await this.#forward(KVService.txn, bytes, scope, (layers) => layers.txn(request, scope));
      } catch (error) {
        this.#drop(writesOf([...request.success, ...request.failure]), 0);
        throw error;
      }
      const isCacheable = !read.isOld && scope.token === "";
      const { header, succeeded, responses } = TxnResponse.decode(response);
      // Invalidate the compared keys, because the result of a comparison may show the client that a cached key has
      // changed.
      for (const { key, rangeEnd } of request.compare) this.#cache.invalidate(key, rangeEnd);
      const done = succeeded ? request.success : request.failure;
      this.#applyTxnResults(done, responses, isCacheable, header?.revision ?? 0);
      this.#updateKeyCount();
      return response;
    });
  }

  async compact(request: CompactionRequest, bytes: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    const response = await this.#forward(KVService.compact, bytes, scope, (layers) => layers.compact(request, scope));
    this.#cache.compact(request.revision);
    return response;
  }

  async #forward<Q extends object, R extends object>(
    info: MethodInfo<Q, R>,
    bytes: Uint8Array,
    scope: CallScope,
    throughLayers: (layers: KvLayer) => Promise<R>,
  ): Promise<Uint8Array> {
    if (this.#layers === undefined) return this.#upstream.unary(info.path, bytes, scope);
    const response = info.response.encode(await throughLayers(this.#layers));
    if (this.#keepsOrder) this.#highestRevision = Math.max(this.#highestRevision, revisionOf(response));
    return response;
  }

  /** Invalidates the cached reads that overlap these writes. `revision` is the writes' revision, or 0 if unknown. */
  #drop(writes: readonly RequestOp[], revision: number): void {
    for (const { requestPut, requestDeleteRange } of writes) {
      if (requestPut !== undefined) this.#cache.invalidate(requestPut.key, NO_KEYS, revision);
      if (requestDeleteRange !== undefined)
        this.#cache.invalidate(requestDeleteRange.key, requestDeleteRange.rangeEnd, revision);
    }
    this.#updateKeyCount();
  }

  /**
   * Applies a transaction's results to the cache. Writes invalidate what they overlap. Reads are cached if
   * `isCacheable`.
   */
  #applyTxnResults(
    requests: readonly RequestOp[],
    responses: readonly ResponseOp[],
    isCacheable: boolean,
    revision: number,
  ): void {
    for (const [at, response] of responses.entries()) {
      const request = requests[at];
      if (request === undefined) continue;
      const { requestRange, requestTxn } = request;
      this.#drop([request], revision);
      if (isCacheable && requestRange !== undefined && response.responseRange !== undefined)
        this.#cache.add(requestRange, RangeResponse.encode(response.responseRange), revision);
      if (requestTxn !== undefined && response.responseTxn !== undefined) {
        const { succeeded, responses: inner } = response.responseTxn;
        this.#applyTxnResults(succeeded ? requestTxn.success : requestTxn.failure, inner, isCacheable, revision);
      }
    }
  }

  #updateKeyCount(): void {
    this.#counters.cacheKeys = this.#cache.size;
  }
}

/** Returns the revision in an encoded response's header, which is the first field of every response. */
function revisionOf(response: Uint8Array): number {
  if (response.length === 0) return 0;
  return PutResponse.decode(response, 0, fieldEnd(response, 0, response.length)).header?.revision ?? 0;
}
