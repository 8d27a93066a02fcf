/**
 * Keeps serializable reads from going back in time (etcd client/v3/ordering; --experimental-serializable-ordering). If
 * a response is older than an earlier one, the read is retried on the next endpoint. After five rounds over the
 * endpoints, the read fails. The exception is a cluster that is itself at an earlier revision: it was restored from a
 * snapshot, so the ordering restarts from its revision.
 */
import { textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  type CompactionRequest,
  type CompactionResponse,
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { CallScope } from "../call-scope.ts";
import type { KvLayer } from "./kv-layer.ts";
import { writesOf } from "./txn-writes.ts";

const ROUNDS_MAX = 5;

export class OrderingKv implements KvLayer {
  readonly #below: KvLayer;
  readonly #endpointCount: () => number;
  #revision = 0;

  constructor(below: KvLayer, endpointCount: () => number) {
    this.#below = below;
    this.#endpointCount = endpointCount;
  }

  range(request: RangeRequest, scope: CallScope): Promise<RangeResponse> {
    return this.#inOrder(() => this.#below.range(request, scope), request.key, scope);
  }

  async put(request: PutRequest, scope: CallScope): Promise<PutResponse> {
    return this.#recordRevision(await this.#below.put(request, scope));
  }

  async deleteRange(request: DeleteRangeRequest, scope: CallScope): Promise<DeleteRangeResponse> {
    return this.#recordRevision(await this.#below.deleteRange(request, scope));
  }

  /**
   * Any member may serve a read-only transaction, so it is retried like a read. A transaction that writes is never
   * retried, even if a restored cluster responds with an older revision.
   */
  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    const operations = [...request.success, ...request.failure];
    if (writesOf(operations).length > 0) return this.#recordRevision(await this.#below.txn(request, scope));
    const key = request.compare[0]?.key ?? operations[0]?.requestRange?.key;
    return await this.#inOrder(() => this.#below.txn(request, scope), key, scope);
  }

  compact(request: CompactionRequest, scope: CallScope): Promise<CompactionResponse> {
    return this.#below.compact(request, scope);
  }

  /**
   * Repeats a read until its response is recent enough. `key` is a key that the client may read, used to query the
   * cluster's revision.
   */
  async #inOrder<R extends { readonly header: ResponseHeader | undefined }>(
    read: () => Promise<R>,
    key: Uint8Array | undefined,
    scope: CallScope,
  ): Promise<R> {
    const least = this.#revision;
    for (let left = ROUNDS_MAX * this.#endpointCount(); ; left--) {
      const reply = await read();
      if ((reply.header?.revision ?? 0) >= least) return this.#recordRevision(reply);
      if (left <= 0 || scope.cancelled) break;
    }
    const revision = key === undefined || scope.cancelled ? undefined : await this.#clusterRevision(key, scope);
    if (revision === undefined || revision >= least)
      throw textError(
        GrpcCode.Unknown,
        "etcdclient: no cluster members have a revision higher than the previously received revision",
      );
    // Reset the revision only once per restore. Another read may have detected the restore first, and newer responses
    // may have been returned since.
    if (this.#revision >= least) this.#revision = revision;
    return await this.#inOrder(read, key, scope);
  }

  /**
   * Returns the cluster's revision from a linearizable read, or undefined if the read fails. It requires a leader, so
   * that a member without one fails at once.
   */
  async #clusterRevision(key: Uint8Array, { token, deadlineMs }: CallScope): Promise<number | undefined> {
    const scope = new CallScope({ token, deadlineMs, requireLeader: true });
    const reply = await this.#below.range(RangeRequest.create({ key, countOnly: true }), scope).catch(() => undefined);
    return reply?.header?.revision;
  }

  #recordRevision<R extends { readonly header: ResponseHeader | undefined }>(reply: R): R {
    this.#revision = Math.max(this.#revision, reply.header?.revision ?? 0);
    return reply;
  }
}
