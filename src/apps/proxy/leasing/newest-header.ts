/**
 * The KV layer below leasing, which tracks the newest response header. Leasing serves the keys that this proxy owns
 * from memory (see leasing-kv.ts). An owned key cannot change without the proxy's knowledge, so a read from memory can
 * report the newest known revision.
 *
 * DIVERGES from etcd, which reports the revision of the key's last read or write. Clients start watches and reads from
 * that revision, and after a compaction they would fail on every retry (ADR 0040).
 */
import {
  type CompactionRequest,
  type CompactionResponse,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { type CallScope, ownScope } from "../call-scope.ts";
import type { KvLayer } from "../kv/kv-layer.ts";

/** Has no put or deleteRange, because the leasing layer sends all writes as transactions. */
export class NewestHeader implements Omit<KvLayer, "put" | "deleteRange"> {
  readonly #below: KvLayer;
  #header: ResponseHeader | undefined;

  constructor(below: KvLayer) {
    this.#below = below;
  }

  /** Returns the given header, or the newest known header if that is newer. */
  atLeast(header: ResponseHeader): ResponseHeader {
    return this.#header !== undefined && this.#header.revision > header.revision ? this.#header : header;
  }

  /**
   * Fetches a fresh header with a linearizable read of `key`, since other clients also write and compact. If the read
   * fails, the known header stays. Calls `onRestored` if the cluster's revision has gone backwards.
   */
  async refresh(key: Uint8Array, onRestored: () => void): Promise<void> {
    const known = this.#header?.revision ?? 0;
    const reply = await this.range(RangeRequest.create({ key, countOnly: true }), ownScope()).catch(() => undefined);
    if ((reply?.header?.revision ?? known) < known) onRestored();
  }

  /** Drops the known header, because the cluster may have been restored to an earlier revision. */
  forget(): void {
    this.#header = undefined;
  }

  async range(request: RangeRequest, scope: CallScope): Promise<RangeResponse> {
    return this.#recordHeader(await this.#below.range(request, scope));
  }

  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    return this.#recordHeader(await this.#below.txn(request, scope));
  }

  async compact(request: CompactionRequest, scope: CallScope): Promise<CompactionResponse> {
    return this.#recordHeader(await this.#below.compact(request, scope));
  }

  #recordHeader<R extends { readonly header: ResponseHeader | undefined }>(reply: R): R {
    if (reply.header !== undefined) this.#header = this.atLeast(reply.header);
    return reply;
  }
}
