/**
 * Watches at the cluster: those of one token share a stream, which is opened again, from where each watch was, when it
 * breaks (etcd client/v3/watch.go). Every watch asks for progress and previous values: listeners leave out what they do
 * not need.
 *
 * Members take the numbers that are chosen here; etcd's grpc-proxy, which may stand in between, gives its own. So the
 * first creation of a stream is sent alone, and when its answer has another number the others follow one by one (as in
 * client/watch/watch-stream.ts).
 */
import type { GrpcCode } from "../../base/errors/grpc-code.ts";
import { answeredCreation, creationWaits } from "../../client/watch/answered-creation.ts";
import { WatchRequest, WatchResponse, WatchService } from "../../proto/generated/rpc.ts";
import type { CallScope } from "../call-scope.ts";
import { SharedLinks } from "../shared-links.ts";
import { SharedStream, type StreamOwner } from "../shared-stream.ts";
import type { Upstream } from "../upstream.ts";

export interface UpstreamWatchOptions {
  readonly key: Uint8Array;
  readonly rangeEnd: Uint8Array;
  /** 0: from now on. */
  readonly startRevision: number;
  /** Of the client that asked first. */
  readonly token: string;
  /** Ends with NoLeader when the cluster has none. */
  readonly requireLeader: boolean;
}

export interface UpstreamListener {
  /** `created` comes once, however often the stream is opened again; after `canceled` nothing follows. */
  onResponse(response: WatchResponse): void;
  /** It has begun again, on another stream. */
  onResumed?(): void;
  /** The stream was refused and is not opened again; nothing follows. */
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
  /** On the present stream; undefined until the cluster has confirmed it there. */
  id: number | undefined;
  /** From where it goes on when the stream breaks; 0: from now on. */
  nextRevision: number;
  wasCreated: boolean;
}

const RETRY_MIN_MS = 25;
const RETRY_MAX_MS = 1000;

class WatchLink implements StreamOwner {
  readonly #stream: SharedStream;
  readonly #onUnused: () => void;
  readonly #watches: Set<LinkedWatch>;
  /** By their numbers on the present stream. */
  readonly #byId: Map<number, LinkedWatch>;
  /**
   * By the numbers chosen for them, those whose creation is not answered yet, oldest first; also such as were cancelled
   * meanwhile.
   */
  readonly #creating: Map<number, LinkedWatch>;
  /** Those whose creation has yet to be sent. */
  readonly #unsent: Set<LinkedWatch>;
  /** The numbers chosen here are taken. */
  #takesNumbers: boolean;
  #nextId: number;

  constructor(upstream: Upstream, scope: CallScope, onUnused: () => void) {
    const { path } = WatchService.watch;
    this.#stream = new SharedStream(
      upstream,
      // DIVERGES from etcd: a member that is cut off would silence all watches here, and all that join them later (ADR
      // 0040).
      { path, scope, retryMinMs: RETRY_MIN_MS, retryMaxMs: RETRY_MAX_MS, prefersLeader: true },
      this,
    );
    this.#onUnused = onUnused;
    this.#watches = new Set();
    this.#byId = new Map();
    this.#creating = new Map();
    this.#unsent = new Set();
    this.#takesNumbers = false;
    this.#nextId = 1;
  }

  add(options: UpstreamWatchOptions, listener: UpstreamListener): UpstreamWatch {
    const watch = { options, listener, id: undefined, nextRevision: options.startRevision, wasCreated: false };
    this.#watches.add(watch);
    this.#unsent.add(watch);
    this.#sendCreations();
    return { cancel: () => this.#cancel(watch) };
  }

  #sendCreations(): void {
    for (const watch of this.#unsent) {
      if (creationWaits(this.#creating.size, this.#watches.size, this.#takesNumbers)) return;
      this.#unsent.delete(watch);
      const watchId = this.#nextId++;
      this.#creating.set(watchId, watch);
      const { key, rangeEnd } = watch.options;
      const startRevision = watch.nextRevision;
      this.#stream.send(
        WatchRequest.encode({
          createRequest: { key, rangeEnd, startRevision, progressNotify: true, prevKv: true, watchId },
        }),
      );
    }
  }

  #cancel(watch: LinkedWatch): void {
    if (!this.#watches.delete(watch)) return;
    this.#unsent.delete(watch);
    if (watch.id !== undefined) this.#cancelAtCluster(watch.id);
    this.#closeWhenUnused();
  }

  #cancelAtCluster(watchId: number): void {
    this.#byId.delete(watchId);
    this.#stream.send(WatchRequest.encode({ cancelRequest: { watchId } }));
  }

  #closeWhenUnused(): void {
    if (this.#watches.size > 0) return;
    this.#stream.close();
    this.#onUnused();
  }

  needsStream(): boolean {
    return this.#watches.size > 0;
  }

  onOpen(): void {
    this.#byId.clear();
    this.#creating.clear();
    this.#unsent.clear();
    this.#takesNumbers = false;
    for (const watch of this.#watches) {
      watch.id = undefined;
      this.#unsent.add(watch);
    }
    this.#sendCreations();
  }

  onMessage(message: Uint8Array): void {
    const response = WatchResponse.decode(message);
    const watch = response.created ? this.#created(response) : this.#byId.get(response.watchId);
    if (watch === undefined || !this.#watches.has(watch)) return;
    const revision = response.header?.revision ?? 0;
    if (response.canceled) {
      this.#watches.delete(watch);
      // A member keeps a compacted watch until it is cancelled.
      if (response.compactRevision === 0) this.#byId.delete(response.watchId);
      else this.#cancelAtCluster(response.watchId);
      // One that was begun again, with a token that the cluster has forgotten meanwhile, was created long ago for its
      // listener.
      if (watch.wasCreated) response.created = false;
      watch.listener.onResponse(response);
      this.#closeWhenUnused();
      return;
    }
    if (response.created) {
      if (watch.nextRevision === 0) watch.nextRevision = revision + 1;
      if (watch.wasCreated) {
        watch.listener.onResumed?.();
        return;
      }
      watch.wasCreated = true;
    } else if (response.events.length > 0) {
      const last = response.events.at(-1)!.kv?.modRevision ?? 0;
      watch.nextRevision = Math.max(watch.nextRevision, last + 1);
    } else watch.nextRevision = Math.max(watch.nextRevision, revision + 1);
    watch.listener.onResponse(response);
  }

  /** The watch whose creation is answered. */
  #created({ watchId, canceled }: WatchResponse): LinkedWatch | undefined {
    const id = answeredCreation(this.#creating, watchId);
    const watch = this.#creating.get(id);
    this.#creating.delete(id);
    if (!canceled && watch !== undefined) {
      this.#takesNumbers = watchId === id;
      if (this.#watches.has(watch)) {
        watch.id = watchId;
        this.#byId.set(watchId, watch);
      } else this.#cancelAtCluster(watchId);
    }
    this.#sendCreations();
    return watch;
  }

  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void {
    const refused = [...this.#watches];
    this.#watches.clear();
    this.#closeWhenUnused();
    for (const { listener } of refused) listener.onRefused(status);
  }
}
