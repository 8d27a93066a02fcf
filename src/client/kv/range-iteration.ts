/**
 * Iterates over a key range of any size at a single revision. Uses RangeStream if the server supports it (etcd 3.7),
 * and paged Range calls otherwise. If a connection breaks, the scan resumes after the last key on another connection.
 */
import { keyAfter } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { RangeResponse } from "../../base/proto/generated/rpc.ts";
import { KVService, type RangeRequest } from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { checkedNumber } from "../argument-checks.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { channelFor, prepareWithTimeout, replies } from "../connection/reply-stream.ts";
import { isRetryable } from "../connection/retry.ts";
import { isStaleToken } from "../connection/token-keeper.ts";
import { asEtcdError, EtcdError } from "../errors.ts";
import type { KeyPrefix, KeySelector } from "./key-range.ts";
import { KeyValue } from "./key-value.ts";
import { type RangeOptions, rangeRequest } from "./operation.ts";
import { PageWindow } from "./page-window.ts";

export interface EntriesOptions extends Omit<RangeOptions, "sort">, CallOptions {
  /** The number of keys per page. Default 1000. */
  readonly pageSize?: number | undefined;
  /**
   * `stream` forces RangeStream and `page` forces paged Range calls. The default, `auto`, streams if the server
   * supports it.
   */
  readonly by?: "auto" | "stream" | "page" | undefined;
}

const PAGE_SIZE = 1000;
const ATTEMPTS_MAX = 10;

/** Remembers that a server rejected RangeStream as unimplemented, so that a client tries it only once. */
export class StreamSupport {
  isMissing = false;
}

export async function* rangeEntries(
  caller: Caller,
  prefix: KeyPrefix,
  selector: KeySelector,
  options: EntriesOptions,
  support: StreamSupport,
): AsyncGenerator<KeyValue, void, void> {
  const base = rangeRequest(prefix, selector, options);
  const limit = options.limit ?? 0;
  const isOneKey = base.rangeEnd!.length === 0;
  const timeoutMs = options.timeoutMs ?? caller.timeoutMs;
  const startDeadlineMs =
    timeoutMs === undefined ? undefined : caller.clock.now() + checkedNumber("timeoutMs", timeoutMs);
  let from = base.key!;
  let revision = options.revision ?? 0;
  let yieldedCount = 0;
  let attempts = 0;
  let streams = options.by === "stream" || (options.by !== "page" && !support.isMissing && !isOneKey);
  /** The channel of the last stream. */
  let channel: GrpcChannel | undefined;
  for (;;) {
    const rest = limit === 0 ? 0 : limit - yieldedCount;
    const request: Init<RangeRequest> = { ...base, key: from, revision, limit: rest };
    try {
      if (streams) channel = await prepareWithTimeout(caller, options, (signal) => channelFor(caller, signal, channel));
      const responses = streams
        ? streamed(caller, channel!, request, options, startDeadlineMs)
        : paged(caller, request, options.pageSize ?? PAGE_SIZE, options);
      for await (const response of responses) {
        attempts = 0;
        // Read everything else at the revision of the first response.
        if (revision === 0) revision = response.header?.revision ?? 0;
        for (const kv of response.kvs) {
          yieldedCount++;
          // Advance before yielding, so that a retry never returns this key twice, however long the reader takes.
          from = keyAfter(kv.key);
          yield new KeyValue(prefix.strip(kv.key), kv);
        }
      }
      return;
    } catch (thrown) {
      const error = asEtcdError(thrown);
      if (streams && options.by !== "stream" && error.code === GrpcCode.Unimplemented) {
        support.isMissing = true;
        streams = false;
        continue;
      }
      // With `serializable`, a retry may reach a member that has not yet applied the scan's revision.
      const isBehind = error.kind === "FutureRev" && revision !== (options.revision ?? 0);
      // When a stream's token is rejected, the stream retries on the same member. If that member is partitioned, it
      // knows no new token either, so try another member.
      const isTokenUnknown = streams && caller.tokens !== undefined && isStaleToken(error);
      const isTransient = isBehind || isTokenUnknown || isRetryable(error, caller.pool);
      const again = isTransient && !caller.isClosed && ++attempts < ATTEMPTS_MAX;
      if (!again) throw error;
      if (isOneKey && yieldedCount > 0) return;
      await caller.pause(attempts);
    }
    if (limit !== 0 && yieldedCount >= limit) return;
  }
}

/**
 * Reads the range through RangeStream. If the request has no revision, a preliminary read determines it.
 * `startDeadlineMs` is the deadline for that read across all retries, on the monotonic clock.
 */
async function* streamed(
  caller: Caller,
  channel: GrpcChannel,
  request: Init<RangeRequest>,
  options: CallOptions,
  startDeadlineMs: number | undefined,
): AsyncGenerator<RangeResponse, void, void> {
  let { revision } = request;
  if (revision === 0) {
    // A stream reports its revision only in its last message, too late to resume on another member, so read the
    // revision first. Use the same connection: with `serializable`, other members may not have that revision yet.
    const { key, serializable } = request;
    const left = {
      ...options,
      timeoutMs: startDeadlineMs === undefined ? undefined : startDeadlineMs - caller.clock.now(),
    };
    // The retry policy "probe" disables retries on this connection. The member may be partitioned, so the next attempt
    // uses another one.
    const now = await caller.unary(KVService.range, { key, serializable, countOnly: true }, "probe", left, channel);
    yield now;
    revision = now.header?.revision;
  }
  const pinned = { ...request, revision };
  for await (const { rangeResponse } of replies(caller, KVService.rangeStream, pinned, options, channel)) {
    if (rangeResponse === undefined) throw new EtcdError("Other", GrpcCode.Internal, "a range stream without a range");
    yield rangeResponse;
  }
}

async function* paged(
  caller: Caller,
  request: Init<RangeRequest>,
  pageSize: number,
  options: CallOptions,
): AsyncGenerator<RangeResponse, void, void> {
  const window = new PageWindow({ key: request.key!, rangeEnd: request.rangeEnd! });
  let { revision, limit: rest = 0 } = request;
  const isLimited = rest !== 0;
  for (;;) {
    const limit = isLimited ? Math.min(pageSize, rest) : pageSize;
    const { key, rangeEnd } = window;
    const response = await caller.unary(
      KVService.range,
      { ...request, key, rangeEnd, revision, limit },
      "read",
      options,
    );
    yield response;
    rest -= response.kvs.length;
    if ((isLimited && rest <= 0) || !window.advance(response)) return;
    if (revision === undefined || revision === 0) revision = response.header?.revision ?? 0;
  }
}
