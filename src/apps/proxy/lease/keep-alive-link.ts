/**
 * One LeaseKeepAlive stream to the cluster, shared by the proxy's clients that have the same auth token. It is separate
 * from the client's lease-keeper.ts because it owns no leases and schedules no renewals: it only merges and forwards
 * the keep-alives of its clients.
 *
 * Keep-alives for a lease that arrive while one is in flight are merged into the next request. They cannot share the
 * one in flight: a client counts the TTL from when it sent its keep-alive, and the cluster may have renewed the lease
 * before that. When the stream breaks, requests without a response are resent, since renewing twice is harmless.
 *
 * On a slow connection, a response can queue behind a large one for longer than the TTL. So the next request does not
 * wait for a response that is late.
 *
 * A paused or powered-off member does not close its streams, and a client that reconnects to the proxy gets the same
 * stream again. So a stream that gets no responses moves to another endpoint.
 *
 * A member closes the stream when asked to renew a lease whose keys the user may not write. It responds in order, so
 * the cause is the oldest request in flight. The clients that sent that request get the error, and the rest continue on
 * a new stream.
 */
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Timer } from "../../../base/io/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../../base/proto/generated/rpc.ts";
import type { CallScope } from "../call-scope.ts";
import { SharedStream, type StreamOwner } from "../shared-stream.ts";
import type { Upstream } from "../upstream.ts";

/** A client that renews leases. */
export interface Renewer {
  /** Receives the cluster's encoded response to one keep-alive. Its TTL is 0 if the lease no longer exists. */
  onRenewed(response: Uint8Array): void;
  /** Called when the cluster has rejected the stream. No more responses follow. */
  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void;
}

/** A keep-alive request that was sent to the cluster. */
interface Renewal {
  /** The sequence number of the request, counted across all leases. */
  readonly number: number;
  readonly sentAtMs: number;
  readonly renewers: readonly Renewer[];
}

/**
 * The clients that wait for keep-alives of one lease. A client appears once per request, and may have disconnected
 * since.
 */
interface Waiting {
  /** The requests in flight, oldest first. Never empty. */
  readonly inFlight: Renewal[];
  /** The clients that wait for the next request to be sent. */
  readonly next: Renewer[];
}

const BACKOFF = { minMs: 500, maxMs: 500 };
/**
 * A response is late after this long. The value is below half of the shortest TTL, and above the half second after
 * which clientv3 resends.
 */
const LATE_MS = 750;
/**
 * How long to wait for any response before moving the stream. The wait doubles while none arrives, since the cluster
 * may only be slow.
 */
const RESPONSE_TIMEOUT_MIN_MS = 1000;
const RESPONSE_TIMEOUT_MAX_MS = 8000;
/** How many keep-alives of disconnected clients may accumulate before they are dropped. This is about 8 MB. */
const ABANDONED_MAX = 16_384;

export class KeepAliveLink implements StreamOwner {
  readonly #upstream: Upstream;
  readonly #scope: CallScope;
  readonly #onUnused: () => void;
  /** The leases that have a keep-alive in flight, by lease ID. */
  readonly #waiting = new Map<bigint, Waiting>();
  /** The connected clients, each with its number of keep-alives that await a response. */
  readonly #renewers = new Map<Renewer, number>();
  /**
   * The number of keep-alives left behind by disconnected clients since the last cleanup. Some may have completed
   * since.
   */
  #abandoned = 0;
  #stream: SharedStream;
  #responseTimer: Timer | undefined;
  #requestCount = 0;
  #responseCount = 0;

  /** `onUnused` is called when the last client has left. The link is not used after that. */
  constructor(upstream: Upstream, scope: CallScope, onUnused: () => void) {
    this.#upstream = upstream;
    this.#scope = scope;
    this.#onUnused = onUnused;
    this.#stream = this.#newStream();
  }

  #newStream(): SharedStream {
    const { path } = LeaseService.leaseKeepAlive;
    return new SharedStream(this.#upstream, { path, scope: this.#scope, backoff: BACKOFF }, this);
  }

  join(renewer: Renewer): void {
    this.#renewers.set(renewer, 0);
  }

  /**
   * Removes a client. Its pending keep-alives are cleaned up later in bulk, because thousands of clients may be waiting
   * on an unresponsive cluster and disconnect together.
   */
  leave(renewer: Renewer): void {
    this.#abandoned += this.#renewers.get(renewer) ?? 0;
    if (!this.#renewers.delete(renewer)) return;
    if (this.#renewers.size > 0) {
      if (this.#abandoned > Math.max(ABANDONED_MAX, this.#waiting.size / 2)) this.#dropAbandoned();
      return;
    }
    this.#responseTimer?.cancel();
    this.#stream.close();
    this.#onUnused();
  }

  /**
   * Drops the keep-alives of disconnected clients. This also replaces the stream: their requests may still be buffered
   * in it, and their responses would be mistaken for those of later requests.
   */
  #dropAbandoned(): void {
    this.#abandoned = 0;
    for (const [id, waiting] of this.#waiting) {
      const renewers = this.#connected(allOf(waiting));
      if (renewers.length === 0) this.#waiting.delete(id);
      else this.#waiting.set(id, { inFlight: [{ ...waiting.inFlight[0]!, renewers }], next: [] });
    }
    this.#stream.move();
  }

  renew(id: bigint, renewer: Renewer): void {
    this.#count(renewer, 1);
    if (this.#responseTimer === undefined) this.#expectResponse(RESPONSE_TIMEOUT_MIN_MS);
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) {
      this.#renewFor(id, [renewer]);
      return;
    }
    waiting.next.push(renewer);
    const isLate = this.#upstream.clock.now() - waiting.inFlight.at(-1)!.sentAtMs >= LATE_MS;
    if (isLate) waiting.inFlight.push(this.#sendRequest(id, waiting.next.splice(0)));
    // Reopen the stream in case it broke while no client needed it.
    this.#stream.wake();
  }

  #count(renewer: Renewer, more: number): void {
    const count = this.#renewers.get(renewer);
    if (count !== undefined) this.#renewers.set(renewer, count + more);
  }

  #expectResponse(timeoutMs: number): void {
    const responseCount = this.#responseCount;
    this.#responseTimer = this.#upstream.clock.setTimer(timeoutMs, () => {
      this.#responseTimer = undefined;
      if (!this.needsStream()) return;
      const isSilent = this.#responseCount === responseCount;
      if (isSilent && this.#upstream.endpoints.length > 1) this.#stream.move();
      this.#expectResponse(isSilent ? Math.min(2 * timeoutMs, RESPONSE_TIMEOUT_MAX_MS) : RESPONSE_TIMEOUT_MIN_MS);
    });
  }

  #sendRequest(id: bigint, renewers: readonly Renewer[]): Renewal {
    this.#stream.send(LeaseKeepAliveRequest.encode({ id }));
    return { number: this.#requestCount++, sentAtMs: this.#upstream.clock.now(), renewers };
  }

  needsStream(): boolean {
    return [...this.#waiting.values()].some((waiting) => this.#connected(allOf(waiting)).length > 0);
  }

  onOpen(): void {
    for (const [id, waiting] of this.#waiting) this.#renewFor(id, allOf(waiting));
  }

  #connected(renewers: readonly Renewer[]): Renewer[] {
    return renewers.filter((renewer) => this.#renewers.has(renewer));
  }

  /** Sends one keep-alive on behalf of all these clients. */
  #renewFor(id: bigint, renewers: readonly Renewer[]): void {
    const connected = this.#connected(renewers);
    if (connected.length === 0) this.#waiting.delete(id);
    else this.#waiting.set(id, { inFlight: [this.#sendRequest(id, connected)], next: [] });
  }

  onMessage(message: Uint8Array): void {
    this.#responseCount++;
    const { id } = LeaseKeepAliveResponse.decode(message);
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    const { renewers } = waiting.inFlight.shift()!;
    if (waiting.inFlight.length === 0) this.#renewFor(id, waiting.next);
    for (const renewer of this.#connected(renewers)) {
      this.#count(renewer, -1);
      renewer.onRenewed(message);
    }
  }

  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void {
    const [oldest] = [...this.#waiting.values()]
      .map(({ inFlight: underWay }) => underWay[0]!)
      .sort((a, b) => a.number - b.number);
    const isOfOneLease = status.code === GrpcCode.PermissionDenied && oldest !== undefined;
    const refused = new Set(isOfOneLease ? this.#connected(oldest.renewers) : this.#renewers.keys());
    this.#stream = this.#newStream();
    // Remove the rejected clients before opening the new stream. If no client remains, the stream is then never opened.
    for (const renewer of refused) this.leave(renewer);
    this.#stream.wake();
    for (const renewer of refused) renewer.onRefused(status);
  }
}

function allOf({ inFlight: underWay, next }: Waiting): Renewer[] {
  return [...underWay.flatMap(({ renewers }) => renewers), ...next];
}
