/**
 * The proxy's watches on the cluster. Watches with the same auth token share one stream. When the stream breaks, it is
 * reopened and each watch resumes at its next revision (etcd client/v3/watch.go). Every watch requests progress
 * notifications and previous values, and listeners drop what they do not need.
 *
 * Watch IDs are tracked by the client's {@link WatchMultiplexer}. The client logs in again when a token expires, but
 * the proxy only forwards its callers' tokens, and must pass a rejection on.
 */
import type { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { KVService, WatchRequest, WatchResponse, WatchService } from "../../../base/proto/generated/rpc.ts";
import { ROLLBACK_READ_MS, RollbackCheck, rollbackText } from "../../../client/watch/rollback-check.ts";
import { WatchMultiplexer } from "../../../client/watch/watch-multiplexer.ts";
import { type Rollback, WatchPosition } from "../../../client/watch/watch-position.ts";
import { CallScope } from "../call-scope.ts";
import { SharedLinks } from "../shared-links.ts";
import { SharedStream, type StreamOwner } from "../shared-stream.ts";
import type { Upstream } from "../upstream.ts";

export interface UpstreamWatchOptions {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** 0 starts the watch after the current revision. */
  readonly startRevision: number;
  /** The auth token of the client for which the watch is created. */
  readonly token: string;
  /** If true, the watch fails with NoLeader when the cluster has no leader. */
  readonly requireLeader: boolean;
}

export interface UpstreamListener {
  /**
   * Receives the watch's responses. `created` is delivered once, however often the stream is reopened. Nothing follows
   * `canceled`.
   */
  onResponse(response: WatchResponse): void;
  /** Called when the watch has been recreated on a new stream. */
  onResumed?(): void;
  /** Called when the cluster has rejected the stream, which is not reopened. No more callbacks follow. */
  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void;
}

export interface UpstreamWatch {
  cancel(): void;
}

export class UpstreamWatches {
  readonly #links: SharedLinks<WatchLink>;

  constructor(upstream: Upstream) {
    this.#links = new SharedLinks((scope, onUnused) => new WatchLink(upstream, scope, onUnused));
  }

  watch(options: UpstreamWatchOptions, listener: UpstreamListener): UpstreamWatch {
    return this.#links.of(options).add(options, listener);
  }
}

interface LinkedWatch {
  readonly options: UpstreamWatchOptions;
  readonly listener: UpstreamListener;
  readonly position: WatchPosition;
  wasCreated: boolean;
}

const BACKOFF = { minMs: 25, maxMs: 1000 };

class WatchLink implements StreamOwner {
  readonly #stream: SharedStream;
  readonly #onUnused: () => void;
  readonly #watches: WatchMultiplexer<LinkedWatch>;
  readonly #rollbacks: RollbackCheck<LinkedWatch>;

  constructor(upstream: Upstream, scope: CallScope, onUnused: () => void) {
    const { path } = WatchService.watch;
    this.#stream = new SharedStream(
      upstream,
      // DIVERGES from etcd: prefer a member with a leader. A partitioned member would stall all watches on this stream,
      // and all that join them later (ADR 0040).
      { path, scope, backoff: BACKOFF, prefersLeader: true },
      this,
    );
    this.#onUnused = onUnused;
    const { clock } = upstream;
    const readScope = (): CallScope =>
      new CallScope({ token: scope.token, requireLeader: true, deadlineMs: clock.now() + ROLLBACK_READ_MS });
    this.#rollbacks = new RollbackCheck({
      clock,
      range: (request) => upstream.call(KVService.range, request, readScope()),
      onRollback: (watch, rollback) => this.#rolledBack(watch, rollback),
    });
    this.#watches = new WatchMultiplexer({
      sendCreate: (watch, watchId) => this.#sendCreate(watch, watchId),
      sendCancel: (watchId) => this.#stream.send(WatchRequest.encode({ cancelRequest: { watchId } })),
    });
  }

  add(options: UpstreamWatchOptions, listener: UpstreamListener): UpstreamWatch {
    const watch = {
      options,
      listener,
      position: new WatchPosition(options.key, options.startRevision),
      wasCreated: false,
    };
    this.#watches.add(watch);
    this.#watches.create(watch);
    return { cancel: () => this.#cancel(watch) };
  }

  #sendCreate({ options: { key, rangeEnd }, position: { nextRevision } }: LinkedWatch, watchId: number): void {
    const createRequest = { key, rangeEnd, startRevision: nextRevision, progressNotify: true, prevKv: true, watchId };
    this.#stream.send(WatchRequest.encode({ createRequest }));
  }

  #cancel(watch: LinkedWatch): void {
    if (!this.#watches.all.has(watch)) return;
    this.#remove(watch);
    this.#closeWhenUnused();
  }

  #remove(watch: LinkedWatch): void {
    this.#watches.remove(watch);
    this.#rollbacks.forget(watch);
  }

  /** Reports the rollback as a compaction, on which every etcd client reads its keys again. */
  #rolledBack(watch: LinkedWatch, rollback: Rollback): void {
    const revision = rollback.createdRevision;
    const header = { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 };
    const canceled = { canceled: true, compactRevision: revision + 1, cancelReason: rollbackText(rollback) };
    this.#cancel(watch);
    watch.listener.onResponse(WatchResponse.create({ header, ...canceled }));
  }

  #closeWhenUnused(): void {
    if (this.#watches.all.size > 0) return;
    this.#stream.close();
    this.#onUnused();
  }

  needsStream(): boolean {
    return this.#watches.all.size > 0;
  }

  onOpen(): void {
    this.#watches.reset();
    for (const watch of this.#watches.all) this.#watches.create(watch);
  }

  onMessage(message: Uint8Array): void {
    const response = WatchResponse.decode(message);
    if (response.created && !this.#watches.hasPending) return;
    const watch = response.created ? this.#watches.onCreated(response) : this.#watches.running.get(response.watchId);
    if (watch === undefined) return;
    if (response.canceled) {
      this.#watches.onCanceled(watch, response);
      this.#remove(watch);
      // Recreating a watch can fail, for example if its token has expired. The listener has already seen `created`, so
      // report only the cancellation.
      if (watch.wasCreated) response.created = false;
      watch.listener.onResponse(response);
      this.#closeWhenUnused();
      return;
    }
    if (response.created) {
      this.#rollbacks.onCreated(watch, response.header?.revision ?? 0);
      if (watch.wasCreated) {
        watch.listener.onResumed?.();
        return;
      }
      watch.wasCreated = true;
    } else watch.position.onResponse(response);
    watch.listener.onResponse(response);
  }

  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void {
    const refused = [...this.#watches.all];
    this.#watches.reset();
    for (const watch of refused) this.#remove(watch);
    this.#closeWhenUnused();
    for (const { listener } of refused) listener.onRefused(status);
  }
}
