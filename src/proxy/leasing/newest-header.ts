/**
 * The layer below the leasing, which notes how far the cluster is. An owned key is at every later revision as it is in
 * memory, so reads from there tell the newest one that is known.
 *
 * DIVERGES from etcd, which tells the revision of the key's last read or write. Clients watch and read on from that,
 * and after a compaction they would fail however often they began again (ADR 0040).
 */
import {
  type CompactionRequest,
  type CompactionResponse,
  RangeRequest,
  type RangeResponse,
  type ResponseHeader,
  type TxnRequest,
  type TxnResponse,
} from "../../proto/generated/rpc.ts";
import { type CallScope, ownScope } from "../call-scope.ts";
import type { KvLayer } from "../kv/kv-layer.ts";

/** Writes come here as transactions. */
export class NewestHeader implements Omit<KvLayer, "put" | "deleteRange"> {
  readonly #below: KvLayer;
  #header: ResponseHeader | undefined;

  constructor(below: KvLayer) {
    this.#below = below;
    this.#header = undefined;
  }

  /** This header, or a newer one that an answer had. */
  atLeast(header: ResponseHeader): ResponseHeader {
    return this.#header !== undefined && this.#header.revision > header.revision ? this.#header : header;
  }

  /**
   * Asks for a header, with a linearizable read of any key: others write and compact too. After a failure the one that
   * is known stays. `onRestored`: the cluster is at an earlier revision than it has been.
   */
  async refresh(key: Uint8Array, onRestored: () => void): Promise<void> {
    const known = this.#header?.revision ?? 0;
    const reply = await this.range(RangeRequest.create({ key, countOnly: true }), ownScope()).catch(() => undefined);
    if ((reply?.header?.revision ?? known) < known) onRestored();
  }

  /** The cluster may have been restored to an earlier revision. */
  forget(): void {
    this.#header = undefined;
  }

  async range(request: RangeRequest, scope: CallScope): Promise<RangeResponse> {
    return this.#noted(await this.#below.range(request, scope));
  }

  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    return this.#noted(await this.#below.txn(request, scope));
  }

  async compact(request: CompactionRequest, scope: CallScope): Promise<CompactionResponse> {
    return this.#noted(await this.#below.compact(request, scope));
  }

  #noted<R extends { readonly header: ResponseHeader | undefined }>(reply: R): R {
    if (reply.header !== undefined) this.#header = this.atLeast(reply.header);
    return reply;
  }
}
