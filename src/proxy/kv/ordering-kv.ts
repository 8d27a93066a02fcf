/**
 * Serializable reads that never go back in time: a reply older than one that was given before is asked for again, of
 * the next endpoint (etcd client/v3/ordering; --experimental-serializable-ordering). After five rounds without a member
 * that is up to date the read is refused, unless the cluster itself is at an earlier revision: it was restored from a
 * snapshot, and the order begins anew.
 */
import { textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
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
} from "../../proto/generated/rpc.ts";
import { CallScope } from "../call-scope.ts";
import type { KvLayer } from "./kv-layer.ts";
import { writesOf } from "./txn-writes.ts";

const ROUNDS_MAX = 5;

export class OrderingKv implements KvLayer {
  readonly #below: KvLayer;
  readonly #endpointCount: () => number;
  #revision: number;

  constructor(below: KvLayer, endpointCount: () => number) {
    this.#below = below;
    this.#endpointCount = endpointCount;
    this.#revision = 0;
  }

  range(request: RangeRequest, scope: CallScope): Promise<RangeResponse> {
    return this.#inOrder(() => this.#below.range(request, scope), request.key, scope);
  }

  async put(request: PutRequest, scope: CallScope): Promise<PutResponse> {
    return this.#noted(await this.#below.put(request, scope));
  }

  async deleteRange(request: DeleteRangeRequest, scope: CallScope): Promise<DeleteRangeResponse> {
    return this.#noted(await this.#below.deleteRange(request, scope));
  }

  /**
   * A transaction that only reads may be answered by any member: it is repeated like a read. One that writes never is,
   * whatever revision a restored cluster has.
   */
  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    const operations = [...request.success, ...request.failure];
    if (writesOf(operations).length > 0) return this.#noted(await this.#below.txn(request, scope));
    const key = request.compare[0]?.key ?? operations[0]?.requestRange?.key;
    return await this.#inOrder(() => this.#below.txn(request, scope), key, scope);
  }

  compact(request: CompactionRequest, scope: CallScope): Promise<CompactionResponse> {
    return this.#below.compact(request, scope);
  }

  /** `key`: one that the client may read. */
  async #inOrder<R extends { readonly header: ResponseHeader | undefined }>(
    ask: () => Promise<R>,
    key: Uint8Array | undefined,
    scope: CallScope,
  ): Promise<R> {
    const least = this.#revision;
    for (let left = ROUNDS_MAX * this.#endpointCount(); ; left--) {
      const reply = await ask();
      if ((reply.header?.revision ?? 0) >= least) return this.#noted(reply);
      if (left <= 0 || scope.cancelled) break;
    }
    const revision = key === undefined || scope.cancelled ? undefined : await this.#clusterRevision(key, scope);
    if (revision === undefined || revision >= least)
      throw textError(
        GrpcCode.Unknown,
        "etcdclient: no cluster members have a revision higher than the previously received revision",
      );
    // Another read may have found it out first, and later ones may have been answered since.
    if (this.#revision >= least) this.#revision = revision;
    return await this.#inOrder(ask, key, scope);
  }

  /** By a linearizable read; undefined when there is no answer. A member without a leader says so at once. */
  async #clusterRevision(key: Uint8Array, { token, deadlineMs }: CallScope): Promise<number | undefined> {
    const scope = new CallScope({ token, deadlineMs, requireLeader: true });
    const reply = await this.#below.range(RangeRequest.create({ key, countOnly: true }), scope).catch(() => undefined);
    return reply?.header?.revision;
  }

  #noted<R extends { readonly header: ResponseHeader | undefined }>(reply: R): R {
    this.#revision = Math.max(this.#revision, reply.header?.revision ?? 0);
    return reply;
  }
}
