/**
 * Builds the requests and results of `get`, `put` and `delete`, both for direct calls and for the branches of a
 * transaction. Each operation carries its result type, so a transaction's results are typed.
 */

import { EMPTY_BYTES } from "../../base/bytes.ts";
import {
  type DeleteRangeRequest,
  type DeleteRangeResponse,
  type PutRequest,
  type PutResponse,
  type RangeRequest,
  type RangeResponse,
  type RequestOp,
  type ResponseOp,
  SortOrder,
  SortTarget,
} from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import { lookUpOption } from "../argument-checks.ts";
import { copiedSelector, type KeyPrefix, type KeySelector } from "./key-range.ts";
import { type Bytes, copied, type Header, headerOf, KeyValue, toBytes } from "./key-value.ts";

/** Options for reading a range: revision, filters, order and limit. */
export interface RangeOptions {
  /** The maximum number of keys to return. 0 or absent means no limit. */
  readonly limit?: number | undefined;
  /** The revision to read at. Defaults to the latest. */
  readonly revision?: number | undefined;
  readonly sort?: { readonly by: SortKey; readonly order?: "ascend" | "descend" } | undefined;
  /**
   * If true, the member responds from its local data without confirming with a quorum. This is faster, but may be
   * stale.
   */
  readonly serializable?: boolean | undefined;
  /** If true, returns keys with empty values. */
  readonly keysOnly?: boolean | undefined;
  readonly minModRevision?: number | undefined;
  readonly maxModRevision?: number | undefined;
  readonly minCreateRevision?: number | undefined;
  readonly maxCreateRevision?: number | undefined;
}

/** The fields that a range can be sorted by. */
export type SortKey = "key" | "version" | "createRevision" | "modRevision" | "value";

/** The result of a range read, at a single revision. */
export interface RangeResult {
  readonly header: Header;
  readonly kvs: readonly KeyValue[];
  /** The total number of keys in the range, regardless of `limit`. */
  readonly count: number;
  /** True if `limit` left keys out. */
  readonly more: boolean;
}

/** Options for writing a key. */
export interface PutOptions {
  /** Attaches the key to this lease. The key is deleted when the lease expires or is revoked. */
  readonly lease?: bigint | { readonly id: bigint } | undefined;
  /** If true, the result includes the previous key-value pair. */
  readonly prevKv?: boolean | undefined;
  /** Keeps the key's current value and changes only its lease. */
  readonly ignoreValue?: boolean | undefined;
  /** Keeps the key's current lease and changes only its value. */
  readonly ignoreLease?: boolean | undefined;
}

/** The result of a put. */
export interface PutResult {
  readonly header: Header;
  /** The previous key-value pair, if the option `prevKv` was set and the key existed. */
  readonly prevKv: KeyValue | undefined;
}

/** Options for deleting keys. */
export interface DeleteOptions {
  /** If true, the result includes the deleted key-value pairs. */
  readonly prevKv?: boolean | undefined;
}

/** The result of a delete. */
export interface DeleteResult {
  readonly header: Header;
  /** The number of deleted keys. */
  readonly deleted: number;
  readonly prevKvs: readonly KeyValue[];
}

/** One operation of a transaction, with the type of its result. Made by {@link op}. */
export interface Operation<R> {
  /** @hidden */
  readonly request: (prefix: KeyPrefix) => Init<RequestOp>;
  /** @hidden */
  readonly result: (prefix: KeyPrefix, response: ResponseOp | undefined) => R;
}

const SORT_ORDERS = { ascend: SortOrder.ASCEND, descend: SortOrder.DESCEND } as const;
const SORT_TARGETS: Readonly<Record<SortKey, SortTarget>> = {
  key: SortTarget.KEY,
  version: SortTarget.VERSION,
  createRevision: SortTarget.CREATE,
  modRevision: SortTarget.MOD,
  value: SortTarget.VALUE,
};

export function rangeRequest(prefix: KeyPrefix, selector: KeySelector, options: RangeOptions = {}): Init<RangeRequest> {
  const { sort } = options;
  const { key, rangeEnd } = prefix.range(selector);
  return {
    key,
    rangeEnd,
    limit: options.limit,
    revision: options.revision,
    sortOrder: sort === undefined ? SortOrder.NONE : lookUpOption("sort.order", sort.order ?? "ascend", SORT_ORDERS),
    sortTarget: sort === undefined ? SortTarget.KEY : lookUpOption("sort.by", sort.by ?? "key", SORT_TARGETS),
    serializable: options.serializable,
    keysOnly: options.keysOnly,
    minModRevision: options.minModRevision,
    maxModRevision: options.maxModRevision,
    minCreateRevision: options.minCreateRevision,
    maxCreateRevision: options.maxCreateRevision,
  };
}

export function rangeResult(prefix: KeyPrefix, response: RangeResponse): RangeResult {
  return {
    header: headerOf(response),
    kvs: response.kvs.map((kv) => new KeyValue(prefix.strip(kv.key), kv)),
    count: response.count,
    more: response.more,
  };
}

export function putRequest(prefix: KeyPrefix, key: Bytes, value: Bytes, options: PutOptions = {}): Init<PutRequest> {
  const { lease } = options;
  return {
    key: prefix.key(key),
    value: options.ignoreValue === true ? EMPTY_BYTES : toBytes(value),
    // `BigInt()` throws if `lease` is a promise that was not awaited. Otherwise the key would get no lease and never
    // expire.
    lease: typeof lease === "object" ? BigInt(lease.id) : (lease ?? 0n),
    prevKv: options.prevKv,
    ignoreValue: options.ignoreValue,
    ignoreLease: options.ignoreLease,
  };
}

export function putResult(prefix: KeyPrefix, response: PutResponse): PutResult {
  const { prevKv } = response;
  return {
    header: headerOf(response),
    prevKv: prevKv === undefined ? undefined : new KeyValue(prefix.strip(prevKv.key), prevKv),
  };
}

export function deleteRequest(
  prefix: KeyPrefix,
  selector: KeySelector,
  options: DeleteOptions = {},
): Init<DeleteRangeRequest> {
  const { key, rangeEnd } = prefix.range(selector);
  return { key, rangeEnd, prevKv: options.prevKv };
}

export function deleteResult(prefix: KeyPrefix, response: DeleteRangeResponse): DeleteResult {
  return {
    header: headerOf(response),
    deleted: response.deleted,
    prevKvs: response.prevKvs.map((kv) => new KeyValue(prefix.strip(kv.key), kv)),
  };
}

/** Throws if a transaction's response does not match its operations, which only a broken server causes. */
export function requireResponse<T>(part: T | undefined): T {
  if (part === undefined) throw new TypeError("the answer to a transaction does not fit its operations");
  return part;
}

/**
 * Operations for transactions: `op.get("a")`, `op.range({ prefix: "a/" })`, `op.put("a", "1")`, `op.delete("a")`. They
 * copy their arguments.
 */
export const op = {
  /** Reads one key. The result is undefined if the key does not exist. */
  get(key: Bytes, options: RangeOptions = {}): Operation<KeyValue | undefined> {
    const name = copiedSelector(key);
    const optionsCopy = { ...options };
    return {
      request: (prefix) => ({ requestRange: rangeRequest(prefix, name, optionsCopy) }),
      result: (prefix, response) => rangeResult(prefix, requireResponse(response?.responseRange)).kvs[0],
    };
  },
  /** Reads a range of keys. */
  range(selector: KeySelector, options: RangeOptions = {}): Operation<RangeResult> {
    const keys = copiedSelector(selector);
    const optionsCopy = { ...options };
    return {
      request: (prefix) => ({ requestRange: rangeRequest(prefix, keys, optionsCopy) }),
      result: (prefix, response) => rangeResult(prefix, requireResponse(response?.responseRange)),
    };
  },
  /** Writes one key. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Operation<PutResult> {
    const name = copied(key);
    const data = copied(value);
    const optionsCopy = { ...options };
    return {
      request: (prefix) => ({ requestPut: putRequest(prefix, name, data, optionsCopy) }),
      result: (prefix, response) => putResult(prefix, requireResponse(response?.responsePut)),
    };
  },
  /** Deletes a key or a range. */
  delete(selector: KeySelector, options: DeleteOptions = {}): Operation<DeleteResult> {
    const keys = copiedSelector(selector);
    const optionsCopy = { ...options };
    return {
      request: (prefix) => ({ requestDeleteRange: deleteRequest(prefix, keys, optionsCopy) }),
      result: (prefix, response) => deleteResult(prefix, requireResponse(response?.responseDeleteRange)),
    };
  },
} as const;
