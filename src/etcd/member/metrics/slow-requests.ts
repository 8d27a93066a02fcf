/**
 * Logs slow requests, and entries that were rejected when applied. The messages for slow requests are `apply request
 * took too long` (--warning-apply-duration; etcd server/etcdserver/txn/util.go) and `request stats`
 * (--warning-unary-request-duration; etcd server/etcdserver/api/v3rpc/interceptor.go). Callers compare the duration
 * with the limits first, so fast requests are never summarized.
 */

import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { LogFields, Logger } from "../../../base/io/logger.ts";
import {
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { Reader } from "../../../base/proto/reader.ts";
import { EncodedChunks, type EncodedResponse } from "../../state/kv/encoded-chunks.ts";
import { FAILURE_TAG, SUCCESS_TAG } from "../../state/kv/txn-size.ts";
import type { MemberConfig } from "../config/member-config.ts";
import type { MemberMetrics } from "./member-metrics.ts";
import { encodedSummary, raftRequestSummary, requestSummary } from "./request-summary.ts";
import type { SlownessLog } from "./slowness-log.ts";

/**
 * A finished read, which did not go through the Raft log. `response` is the encoded response, or undefined after an
 * error or if the response was streamed.
 */
export interface FinishedRead {
  readonly type: "Range" | "ReadonlyTxn";
  readonly request: RangeRequest | TxnRequest;
  readonly response: Uint8Array | undefined;
  readonly error: EtcdError | undefined;
  readonly tookMs: number;
  readonly remoteAddress: string;
}

export class SlowRequests {
  readonly limits: { readonly applyMs: number; readonly unaryMs: number };
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #metrics: MemberMetrics;
  readonly #slowness: Pick<SlownessLog, "warn">;

  constructor(options: {
    clock: Clock;
    logger: Logger;
    metrics: MemberMetrics;
    slowness: Pick<SlownessLog, "warn">;
    config: Pick<MemberConfig, "warningApplyDurationMs" | "warningUnaryRequestDurationMs">;
  }) {
    const { warningApplyDurationMs: applyMs, warningUnaryRequestDurationMs: unaryMs } = options.config;
    this.#clock = options.clock;
    this.#logger = options.logger;
    this.#metrics = options.metrics;
    this.#slowness = options.slowness;
    this.limits = { applyMs, unaryMs };
  }

  /** Logs an entry that took longer than `limits.applyMs` to apply. `payload` is the entry's data. */
  applied(
    payload: Uint8Array,
    tookMs: number,
    response: EncodedResponse | undefined,
    error: EtcdError | undefined,
  ): void {
    const summary = (): LogFields => ({
      prefix: "",
      request: raftRequestSummary(payload),
      response: response === undefined ? "" : `size:${response.length}`,
    });
    this.#tookTooLong(summary, { tookMs, error, needsPeers: false });
  }

  /** Logs an entry that was rejected when it was applied. */
  failed(payload: Uint8Array, tookMs: number, error: EtcdError): void {
    this.#logger.warn("failed to apply request", {
      took: goDurationTextMs(tookMs),
      request: raftRequestSummary(payload),
      response: "",
      error: error.message,
    });
  }

  /** Logs a read that took longer than `limits.applyMs` or `limits.unaryMs`. */
  read(read: FinishedRead): void {
    const { type, request, response, error, tookMs } = read;
    const codec = type === "Range" ? RangeRequest : TxnRequest;
    if (tookMs > this.limits.applyMs) {
      const prefix = type === "Range" ? "read-only range " : "read-only txn ";
      const summary = (): LogFields => ({
        prefix,
        request: requestSummary(codec, request),
        response: responseSummary(type, response),
      });
      this.#tookTooLong(summary, { tookMs, error, needsPeers: true });
    }
    if (tookMs <= this.limits.unaryMs) return;
    const path = type === "Range" ? "/etcdserverpb.KV/Range" : "/etcdserverpb.KV/Txn";
    this.unary(
      path,
      type === "Range" ? RangeRequest.encode(request as RangeRequest) : TxnRequest.encode(request as TxnRequest),
      {
        response,
        tookMs,
        remoteAddress: read.remoteAddress,
      },
    );
  }

  /** Logs a unary call that took longer than `limits.unaryMs`. `path` is the gRPC method's path. */
  unary(
    path: string,
    request: Uint8Array,
    outcome: {
      readonly response: EncodedResponse | undefined;
      readonly tookMs: number;
      readonly remoteAddress: string;
    },
  ): void {
    const { response, tookMs } = outcome;
    const fields = (): LogFields => {
      const stats = statsOf(path, request, response);
      return {
        "start time": new Date(this.#clock.wallNow() - tookMs).toISOString(),
        "time spent": goDurationTextMs(tookMs),
        remote: outcome.remoteAddress,
        "response type": path,
        "request count": stats.requestCount,
        "request size": stats.requestBytes,
        "response count": stats.responseCount,
        "response size": stats.responseBytes,
        "request content": stats.content,
      };
    };
    this.#slowness.warn("request stats", { tookMs, needsPeers: true, fields });
  }

  #tookTooLong(
    summary: () => LogFields,
    outcome: { readonly tookMs: number; readonly error: EtcdError | undefined; readonly needsPeers: boolean },
  ): void {
    this.#metrics.slowApplies++;
    const fields = (): LogFields => ({
      took: goDurationTextMs(outcome.tookMs),
      "expected-duration": goDurationTextMs(this.limits.applyMs),
      ...summary(),
      ...(outcome.error === undefined ? {} : { error: outcome.error.message }),
    });
    this.#slowness.warn("apply request took too long", { ...outcome, fields });
  }
}

function responseSummary(type: "Range" | "ReadonlyTxn", response: Uint8Array | undefined): string {
  if (response === undefined) return "";
  if (type === "Range")
    return `range_response_count:${RangeResponse.decode(response).kvs.length} size:${response.length}`;
  const parts = TxnResponse.decode(response).responses.flatMap((each) =>
    each.responseRange === undefined ? [] : [`range_response_count:${each.responseRange.kvs.length}`],
  );
  return `responses:<${parts.join(" ")}> size:${response.length}`;
}

/** Field numbers in RangeResponse, DeleteRangeResponse and TxnResponse. */
const RANGE_COUNT = 4;
const DELETED = 2;
const SUCCEEDED = 2;

/**
 * Reads one integer or boolean field of an encoded response, or returns 0 if it is absent. Other fields are skipped,
 * because decoding 150,000 previous values took a tenth of a second.
 */
function scalarOf(response: EncodedResponse | undefined, field: number): number {
  if (response === undefined) return 0;
  const head = response instanceof EncodedChunks ? (response.chunks[0] as Uint8Array) : response;
  const reader = new Reader(head, 0, head.length);
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === field << 3) return reader.int64();
    reader.skip(tag);
  }
  return 0;
}

function countOf(message: Uint8Array, countedTag: number): number {
  const reader = new Reader(message, 0, message.length);
  let count = 0;
  while (reader.at < reader.end) {
    const tag = reader.tag();
    if (tag === countedTag) count++;
    reader.skip(tag);
  }
  return count;
}

interface RequestStats {
  readonly requestCount: number;
  readonly requestBytes: number;
  readonly responseCount: number;
  readonly responseBytes: number;
  readonly content: string;
}

/** Only Range, Put, DeleteRange and Txn are summarized. For other methods the counts are -1, as in etcd. */
function statsOf(path: string, request: Uint8Array, response: EncodedResponse | undefined): RequestStats {
  const requestBytes = request.length;
  const responseBytes = response?.length ?? 0;
  switch (path) {
    case "/etcdserverpb.KV/Range":
      return {
        requestCount: 0,
        requestBytes,
        responseCount: scalarOf(response, RANGE_COUNT),
        responseBytes,
        content: encodedSummary(RangeRequest, request),
      };
    case "/etcdserverpb.KV/Put":
      return {
        requestCount: 1,
        requestBytes,
        responseCount: 0,
        responseBytes,
        content: encodedSummary(PutRequest, request),
      };
    case "/etcdserverpb.KV/DeleteRange":
      return {
        requestCount: 0,
        requestBytes,
        responseCount: scalarOf(response, DELETED),
        responseBytes,
        content: encodedSummary(DeleteRangeRequest, request),
      };
    case "/etcdserverpb.KV/Txn": {
      const isSuccess = scalarOf(response, SUCCEEDED) !== 0;
      return {
        requestCount: countOf(request, isSuccess ? SUCCESS_TAG : FAILURE_TAG),
        requestBytes,
        responseCount: 0,
        responseBytes,
        content: encodedSummary(TxnRequest, request),
      };
    }
    default:
      return { requestCount: -1, requestBytes: -1, responseCount: -1, responseBytes: -1, content: "" };
  }
}
