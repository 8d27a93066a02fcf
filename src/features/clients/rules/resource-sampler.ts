/** Decides which requests are examined for their resource, which costs several times as much as counting them. */
import { latin1 } from "../../../base/bytes.ts";
import { DeleteRangeRequest, PutRequest, type RangeRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { ProtoError } from "../../../base/proto/proto-error.ts";
import { RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { prefixText, resourcePrefixLength } from "../../../etcd/state/usage/resource-prefix.ts";

/** The first requests of each period are all examined, so that a quiet member's figures are complete. */
const UNSAMPLED_MAX = 100;
/** A prime, so that the samples do not fall in step with a client's cycle of requests. */
const SAMPLE_INTERVAL = 251;
/** Work that takes this long is always examined. */
const SLOW_MS = 0.25;
/** No resource prefix is longer. */
const KEY_BYTES_MAX = 1024;

export class ResourceSampler {
  readonly #resourceOf: (key: string) => string | undefined;
  #unsampled = UNSAMPLED_MAX;
  #skipped = 0;

  /** `resourceOf` returns the prefix of a key's resource, if the store has that resource. */
  constructor(resourceOf: (key: string) => string | undefined) {
    this.#resourceOf = resourceOf;
  }

  beginPeriod(): void {
    this.#unsampled = UNSAMPLED_MAX;
  }

  /** Returns the number of requests for which this one stands, or 0 if it is not to be examined. */
  weigh(ms: number): number {
    if (ms >= SLOW_MS) return 1;
    if (this.#unsampled > 0) {
      this.#unsampled--;
      return 1;
    }
    if (++this.#skipped < SAMPLE_INTERVAL) return 0;
    this.#skipped = 0;
    return SAMPLE_INTERVAL;
  }

  /** `key` has one character per byte. */
  nameOf(key: string, isRange: boolean): string {
    if (isRange && (key === "" || key === "\0")) return "(all keys)";
    return prefixText(this.#resourceOf(key) ?? key.slice(0, resourcePrefixLength(key)));
  }

  /** A transaction counts towards its first key. */
  nameOfRequest(request: RangeRequest | DeleteRangeRequest | PutRequest | TxnRequest): string | undefined {
    if ("key" in request)
      return this.nameOf(
        latin1(request.key.subarray(0, KEY_BYTES_MAX)),
        "rangeEnd" in request && request.rangeEnd.length > 0,
      );
    const op = request.success[0] ?? request.failure[0];
    const first = op?.requestPut ?? op?.requestRange ?? op?.requestDeleteRange;
    if (first !== undefined) return this.nameOfRequest(first);
    const compared = request.compare[0]?.key;
    return compared && this.nameOf(latin1(compared.subarray(0, KEY_BYTES_MAX)), false);
  }

  /** Returns undefined for a write that names no key. */
  nameOfWrite(field: number, request: Uint8Array): string | undefined {
    try {
      if (field === RequestField.Put) return this.nameOfRequest(PutRequest.decode(request));
      if (field === RequestField.Txn) return this.nameOfRequest(TxnRequest.decode(request));
      return field === RequestField.DeleteRange ? this.nameOfRequest(DeleteRangeRequest.decode(request)) : undefined;
    } catch (error) {
      if (error instanceof ProtoError) return undefined;
      throw error;
    }
  }
}
