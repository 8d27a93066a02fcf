/**
 * A client of the etcd cluster at --discovery-endpoints. It reads, writes and watches the discovery registry. It keeps
 * one connection, to the first endpoint that accepts it, and moves to the next endpoint after a failure.
 */

import { prefixRangeEnd, utf8, utf8Text } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock } from "../../base/io/clock.ts";
import {
  KVService,
  PutRequest,
  RangeRequest,
  RangeResponse,
  WatchRequest,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { DiscoveryConfig } from "../../etcd/member/config/config.ts";
import { DISCOVERY_PROBLEM } from "../../etcd/member/config/member-place.ts";
import { memberAsClient } from "../../wire/client/connection-advice.ts";
import { GRPC_DIAL_TIMEOUT_MS } from "../../wire/client/dialling.ts";
import { endpointAddress } from "../../wire/client/endpoint-address.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener } from "../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { proxyFromEnvironment, proxyOf } from "../../wire/client/proxy-from-environment.ts";
import { clientIntervalMs } from "../../wire/http2/keepalive.ts";
import type { SecondOpinionPolicy } from "../../wire/tls/second-opinion-policy.ts";
import { dialCluster, logIn } from "../listeners/cluster-channel.ts";

export interface RegistryEntry {
  readonly key: string;
  readonly value: string;
  readonly createRevision: number;
}

const PORT_DEFAULT = 2379;

export class DiscoveryService {
  readonly #config: DiscoveryConfig;
  readonly #clock: Clock;
  readonly #secondOpinions: SecondOpinionPolicy | undefined;
  #channel: GrpcChannel | undefined;
  #next = 0;
  /**
   * The dial timeout is raised only after all endpoints have failed. Endpoints are dialed in sequence, so a long
   * timeout would let a powered-off host delay the next endpoint.
   */
  #dialTimeoutMs: number;

  constructor(config: DiscoveryConfig, clock: Clock, secondOpinions?: SecondOpinionPolicy) {
    this.#config = config;
    this.#clock = clock;
    this.#secondOpinions = secondOpinions;
    this.#dialTimeoutMs = config.dialTimeoutMs;
  }

  /** Reads one key. Rejects with GrpcError. */
  async get(key: string): Promise<RegistryEntry | undefined> {
    return (await this.#range({ key: utf8(key) })).entries[0];
  }

  /** Returns all entries with a prefix, and the revision at which they were read. Rejects with GrpcError. */
  list(prefix: string): Promise<{ entries: readonly RegistryEntry[]; revision: number }> {
    const key = utf8(prefix);
    return this.#range({ key, rangeEnd: prefixRangeEnd(key) });
  }

  /** Writes one key. Rejects with GrpcError. */
  async put(key: string, value: string): Promise<void> {
    const channel = await this.#connected();
    const request = PutRequest.encode({ key: utf8(key), value: utf8(value) });
    await this.#closeOnFailure(
      channel.unary(KVService.put.path, request, { timeoutMs: this.#config.requestTimeoutMs }),
    );
  }

  /**
   * Watches a prefix from `startRevision` and passes each entry to the callback, until the callback returns true.
   * Rejects with GrpcError if the stream closes first.
   */
  async watch(prefix: string, startRevision: number, onEntry: (entry: RegistryEntry) => boolean): Promise<void> {
    const channel = await this.#connected();
    const key = utf8(prefix);
    const ended = new Promise<void>((resolve, reject) => {
      let isDone = false;
      const listener: CallListener = {
        onMessage: (bytes) => {
          if (isDone) return;
          const response = WatchResponse.decode(bytes);
          if (response.canceled) {
            isDone = true;
            call.cancel();
            reject(unavailable(`the watch was canceled: ${response.cancelReason}`));
            return;
          }
          for (const { kv } of response.events) {
            if (kv === undefined || !onEntry(entryOf(kv))) continue;
            isDone = true;
            call.cancel();
            resolve();
            return;
          }
        },
        onEnd: (status) => {
          if (!isDone) reject(status.code === GrpcCode.OK ? unavailable("the watch ended") : new GrpcError(status));
          isDone = true;
        },
      };
      // DIVERGES: the watch requires a leader. etcd keeps waiting on a partitioned member for as long as the partition
      // lasts.
      const call = channel.open(WatchService.watch.path, listener, { metadata: { hasleader: "true" } });
      const createRequest = { key, rangeEnd: prefixRangeEnd(key), startRevision };
      call.send(WatchRequest.encode({ createRequest }));
    });
    await this.#closeOnFailure(ended);
  }

  close(): void {
    this.#channel?.close();
    this.#channel = undefined;
  }

  async #range(request: Partial<RangeRequest>): Promise<{ entries: RegistryEntry[]; revision: number }> {
    const channel = await this.#connected();
    const bytes = RangeRequest.encode(RangeRequest.create(request));
    const { requestTimeoutMs: timeoutMs } = this.#config;
    const reply = RangeResponse.decode(
      await this.#closeOnFailure(channel.unary(KVService.range.path, bytes, { timeoutMs })),
    );
    return { entries: reply.kvs.map(entryOf), revision: reply.header?.revision ?? 0 };
  }

  /** Awaits a call, and closes the connection if the call fails. */
  async #closeOnFailure<T>(work: Promise<T>): Promise<T> {
    try {
      return await work;
    } catch (error) {
      this.close();
      throw error;
    }
  }

  async #connected(): Promise<GrpcChannel> {
    if (this.#channel?.usable === true) return this.#channel;
    const { endpoints } = this.#config;
    let failure: unknown;
    for (let tried = 0; tried < endpoints.length; tried++) {
      const endpoint = endpoints[this.#next++ % endpoints.length]!;
      try {
        this.#channel = await this.#dial(endpoint);
        return this.#channel;
      } catch (error) {
        if (!(error instanceof GrpcError)) throw error;
        failure = error;
      }
    }
    // etcd's client allows this long for a connection, regardless of --discovery-dial-timeout.
    this.#dialTimeoutMs = Math.max(this.#dialTimeoutMs, GRPC_DIAL_TIMEOUT_MS);
    throw failure;
  }

  async #dial(endpoint: string): Promise<GrpcChannel> {
    const { keepaliveTimeMs, keepaliveTimeoutMs, requestTimeoutMs, user, password } = this.#config;
    const { target, tls: use } = endpointAddress(endpoint, PORT_DEFAULT);
    if (target === undefined) throw unavailable(`not a host and a port: ${endpoint}`);
    const channel = await dialCluster(
      {
        clock: this.#clock,
        address: target,
        proxy: proxyOf(target, proxyFromEnvironment(process.env)),
        dialTimeoutMs: this.#dialTimeoutMs,
        keepalive: { intervalMs: clientIntervalMs(keepaliveTimeMs), timeoutMs: keepaliveTimeoutMs },
      },
      {
        use,
        isPreferred: prefersTls(this.#config),
        flags: { ...this.#config, insecureSkipVerify: this.#config.insecureSkipTlsVerify },
        secondOpinions: this.#secondOpinions,
        refusal: (reason) => `failed to join discovery cluster (${reason})`,
        problem: DISCOVERY_PROBLEM,
        hop: memberAsClient({ address: "--discovery-endpoints", prefix: "--discovery-" }),
      },
    );
    if (user === "" || password === "") return channel;
    try {
      await logIn(channel, { name: user, password }, requestTimeoutMs);
      return channel;
    } catch (error) {
      const code = error instanceof GrpcError ? error.code : undefined;
      // The endpoint cannot log users in. Later calls show whether the endpoint works without a
      // token.
      if (code === GrpcCode.FailedPrecondition) return channel;
      channel.close();
      // A retry cannot fix a wrong password, so fail the start.
      if (code === GrpcCode.InvalidArgument)
        throw new BootstrapError(`failed to join discovery cluster (${(error as GrpcError).details})`, {
          problem: DISCOVERY_PROBLEM,
          cause: error,
        });
      throw error;
    }
  }
}

function entryOf(kv: { key: Uint8Array; value: Uint8Array; createRevision: number }): RegistryEntry {
  return { key: utf8Text(kv.key).trim(), value: utf8Text(kv.value).trim(), createRevision: kv.createRevision };
}

function unavailable(message: string): GrpcError {
  return new GrpcError({ code: GrpcCode.Unavailable, message, trailers: [], unprocessed: false });
}

function prefersTls({ cert, key, cacert, insecureTransport, insecureSkipTlsVerify }: DiscoveryConfig): boolean {
  return cert !== "" || key !== "" || cacert !== "" || !insecureTransport || insecureSkipTlsVerify;
}
