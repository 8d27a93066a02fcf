/**
 * The proxy's connection to the cluster, which spreads calls round-robin over the endpoints. A call is retried on
 * another endpoint if it certainly did not reach a server, if it reached a learner, or if it is a Range that failed
 * with Unavailable. Any other failure goes to the client with the server's status.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { ClusterService, KVService } from "../../base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import { ConnectionPool, type PoolOptions } from "../../client/connection/connection-pool.ts";
import { parseEndpoint } from "../../client/connection/endpoint.ts";
import type { CallOpener } from "../../client/connection/reopening-stream.ts";
import { type EtcdError, errorOfText } from "../../client/errors.ts";
import { dialStep } from "../../wire/client/connection-advice.ts";
import { GRPC_DIAL_TIMEOUT_MS } from "../../wire/client/dialling.ts";
import { withProxy } from "../../wire/client/failure-evidence.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { type CallScope, ownScope } from "./call-scope.ts";
import { dialErrorText } from "./dial-error-text.ts";

export interface UpstreamOptions {
  readonly clock: Clock;
  readonly logger: Logger;
  /** The cluster's endpoints, in any form that clients accept. */
  readonly endpoints: readonly string[];
  readonly tls: PoolOptions["tls"];
  readonly machine?: PoolOptions["machine"];
  readonly keepalive: PoolOptions["keepalive"];
  /** The maximum request size in bytes. */
  readonly sendBytesMax: number;
  /** The maximum response size in bytes. */
  readonly receiveBytesMax: number;
  /** The interval at which the endpoints are replaced by the members' client URLs. 0 means never. */
  readonly syncIntervalMs: number;
  /** Called with the new endpoints when a sync has changed them. */
  readonly onEndpoints?: (endpoints: readonly string[]) => void;
}

export class Upstream {
  readonly clock: Clock;
  readonly #logger: Logger;
  readonly #pool: ConnectionPool;
  readonly #sendBytesMax: number;
  readonly #tlsGiven: boolean;
  readonly #sync: Timer | undefined;

  /** Throws TypeError for an invalid endpoint. */
  constructor(options: UpstreamOptions) {
    this.clock = options.clock;
    this.#logger = options.logger;
    this.#sendBytesMax = options.sendBytesMax;
    this.#tlsGiven = options.tls !== undefined;
    this.#pool = new ConnectionPool(
      {
        clock: options.clock,
        tls: options.tls,
        machine: options.machine,
        dialTimeoutMs: GRPC_DIAL_TIMEOUT_MS,
        keepalive: options.keepalive,
        userAgent: "etcd-ts-proxy",
        repeatsCalls: true,
        messageBytesMax: options.receiveBytesMax,
        onDialFailure: ({ text, tls }, reason) => {
          const failure = withProxy({ endpoint: text, reason, usesTls: tls }, options.machine?.proxyFor);
          this.#logger.warn("cannot connect to an endpoint", { error: reason, "next-step": dialStep(failure) });
        },
      },
      options.endpoints.map((text) => parseEndpoint(text, this.#tlsGiven)),
    );
    this.#sync =
      options.syncIntervalMs <= 0
        ? undefined
        : options.clock.setRepeating(options.syncIntervalMs, () => {
            this.#syncEndpoints(options.onEndpoints).catch((error: unknown) =>
              this.#logger.info("Auto sync endpoints failed.", { error: reasonOf(error) }),
            );
          });
  }

  get endpoints(): readonly string[] {
    return this.#pool.endpoints.map(({ text }) => text);
  }

  /** Makes a unary call with an encoded request, which must not be modified during the call. Rejects with GrpcError. */
  async unary(path: string, request: Uint8Array, scope: CallScope): Promise<Uint8Array> {
    const { length } = request;
    if (length > this.#sendBytesMax)
      throw localError(
        GrpcCode.ResourceExhausted,
        `trying to send message larger than max (${length} vs. ${this.#sendBytesMax})`,
      );
    for (let attempt = 1; ; attempt++) {
      const channel = await this.#channel(scope);
      scope.lastChannel = channel;
      try {
        return await unaryOn(channel, path, request, scope, this.clock);
      } catch (error) {
        if (!(error instanceof GrpcError) || !this.shouldRetry(path, error, attempt, scope)) throw error;
      }
    }
  }

  /** True if a call that failed with this error should be retried on the next endpoint. Attempts count from 1. */
  shouldRetry(path: string, error: GrpcError, attempt: number, scope: CallScope): boolean {
    const { length } = this.#pool.endpoints;
    if (attempt > length || scope.cancelled) return false;
    // Retry a Range that failed with Unavailable. DIVERGES from etcd, where a member that is stopping or partitioned
    // fails its share of the reads (ADR 0040).
    if (path === KVService.range.path && error.code === GrpcCode.Unavailable && attempt < length) return true;
    return error.unprocessed || this.hasOtherFor(errorOfText(error.details));
  }

  /** Like {@link unary}, but encodes the request and decodes the response. */
  async call<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Q | Init<Q>,
    scope: CallScope,
  ): Promise<R> {
    return method.response.decode(await this.unary(method.path, method.request.encode(request), scope));
  }

  /** See {@link ConnectionPool.hasOtherFor}. */
  hasOtherFor(error: EtcdError): boolean {
    return this.#pool.hasOtherFor(error);
  }

  /** Opens a stream. Rejects with GrpcError if no endpoint is reachable or the client's call was canceled. */
  async open(path: string, listener: CallListener, scope: CallScope): Promise<GrpcClientCall> {
    return (await this.connect(path, scope, scope.metadata))(listener);
  }

  /** Like {@link open}, but only waits for a connection, and leaves it to the caller to open the stream. */
  async connect(path: string, scope: CallScope, metadata: CallScope["metadata"]): Promise<CallOpener> {
    const channel = await this.#channel(scope);
    scope.lastChannel = channel;
    return (listener) => channel.open(path, listener, { metadata, timeoutMs: scope.timeLeftMs(this.clock) });
  }

  /** Returns a connection that is up. The scope's last connection is reused only if no other is up. */
  #channel(scope: CallScope): Promise<GrpcChannel> {
    const ready = scope.cancelled ? undefined : this.#pool.readyAfter(scope.lastChannel);
    if (ready !== undefined) return Promise.resolve(ready);
    return new Promise((resolve, reject) => {
      let cancelWait: (() => void) | undefined;
      const forget = scope.onCancel(() => {
        cancelWait?.();
        reject(localError(GrpcCode.Canceled, "context canceled"));
      });
      if (scope.cancelled) return;
      cancelWait = this.#pool.whenReady((channel, error) => {
        forget();
        if (channel !== undefined) resolve(channel);
        else reject(connectionError(error!));
      });
    });
  }

  async #syncEndpoints(onEndpoints: UpstreamOptions["onEndpoints"]): Promise<void> {
    const { members } = await this.call(ClusterService.memberList, {}, ownScope());
    const urls = members.filter(({ name, isLearner }) => name !== "" && !isLearner).flatMap((m) => m.clientURLs);
    if (urls.length === 0 || urls.join() === this.endpoints.join()) return;
    this.#logger.info("endpoints of the cluster have changed", { endpoints: urls });
    this.#pool.setEndpoints(urls.map((url) => parseEndpoint(url, this.#tlsGiven)));
    onEndpoints?.(urls);
  }

  close(): void {
    this.#sync?.cancel();
    this.#pool.close();
  }
}

function unaryOn(
  channel: GrpcChannel,
  path: string,
  request: Uint8Array,
  scope: CallScope,
  clock: Clock,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    let forget: (() => void) | undefined;
    const call = channel.unaryWith(
      path,
      request,
      (reply) => {
        forget?.();
        resolve(reply);
      },
      (error) => {
        forget?.();
        reject(error);
      },
      { metadata: scope.metadata, timeoutMs: scope.timeLeftMs(clock) },
    );
    forget = scope.onCancel(() => call.cancel());
  });
}

/** Creates an error that originates in the proxy rather than in the cluster. */
export function localError(code: GrpcCode, message: string): GrpcError {
  return new GrpcError({ code, message, trailers: [], unprocessed: false });
}

/** Converts a dial failure to an error with grpc-go's wording. */
function connectionError(error: EtcdError): GrpcError {
  const { cause } = error;
  const system = cause instanceof Error ? cause.cause : undefined;
  const address = error.message.replace(/^cannot connect to ([^ ]+): .*$/, "$1").replace(/^https?:\/\//, "");
  const why =
    system instanceof Error
      ? dialErrorText(address, system)
      : cause instanceof Error
        ? cause.message.replace(/^rpc error: code = \w+ desc = /, "")
        : error.message;
  return localError(GrpcCode.Unavailable, `connection error: desc = "transport: Error while dialing: ${why}"`);
}

/** Returns the status to send to the client for an error. A status from the server is passed on unchanged. */
export function statusOf(error: unknown): { readonly code: GrpcCode; readonly message: string } {
  if (error instanceof GrpcError) return { code: error.code, message: error.details };
  const { code, message } = error as { readonly code?: unknown; readonly message: string };
  return { code: typeof code === "number" ? (code as GrpcCode) : GrpcCode.Unknown, message };
}
