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
 * the cause is the oldest request in flight. The clients that sent that request get the error, and the rest continue on a
 * new stream.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../io/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../proto/generated/rpc.ts";
import type { CallScope } from "../call-scope.ts";
import { SharedStream, type StreamOwner } from "../shared-stream.ts";
import type { Upstream } from "../upstream.ts";

/** A client that renews leases. */
export interface Renewer {
  /** The answer to one renewal, as it came; a lease that is gone has TTL 0. */
  onRenewed(response: Uint8Array): void;
  /** No more answers come. */
  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void;
}

/** One that the cluster was asked for. */
interface Renewal {
  /** Counts those of all leases. */
  readonly number: number;
  readonly askedAtMs: number;
  readonly renewers: readonly Renewer[];
}

/** Who waits for the renewals of one lease, each as often as it asked, and who did and has left. */
interface Waiting {
  /** At least one; the oldest first. */
  readonly underWay: Renewal[];
  /** For the one behind them. */
  readonly next: Renewer[];
}

const RETRY_MS = 500;
/**
 * From then on an answer is late. Below half of the shortest lease, and above the half second after which clientv3 asks
 * again.
 */
const LATE_MS = 750;
/** For any answer. It doubles while none comes: the cluster may only be slow. */
const PATIENCE_MIN_MS = 1000;
const PATIENCE_MAX_MS = 8000;
/** Renewals that count for nobody, since their clients have left: about 8 MB. */
const ABANDONED_MAX = 16_384;

export class KeepAliveLink implements StreamOwner {
  readonly #upstream: Upstream;
  readonly #scope: CallScope;
  readonly #onUnused: () => void;
  /** By lease, while a renewal is under way. */
  readonly #waiting: Map<bigint, Waiting>;
  /** With the number of their renewals that are not answered. */
  readonly #renewers: Map<Renewer, number>;
  /** Renewals whose clients have left since the last time that they were dropped. Some may have been answered. */
  #abandoned: number;
  #stream: SharedStream;
  #patience: Timer | undefined;
  #asks: number;
  #answers: number;

  /** `onUnused`: the last client has left, and the link is not used again. */
  constructor(upstream: Upstream, scope: CallScope, onUnused: () => void) {
    this.#upstream = upstream;
    this.#scope = scope;
    this.#onUnused = onUnused;
    this.#waiting = new Map();
    this.#renewers = new Map();
    this.#abandoned = 0;
    this.#stream = this.#newStream();
    this.#patience = undefined;
    this.#asks = 0;
    this.#answers = 0;
  }

  #newStream(): SharedStream {
    const { path } = LeaseService.leaseKeepAlive;
    const options = { path, scope: this.#scope, retryMinMs: RETRY_MS, retryMaxMs: RETRY_MS };
    return new SharedStream(this.#upstream, options, this);
  }

  join(renewer: Renewer): void {
    this.#renewers.set(renewer, 0);
  }

  /**
   * What it waited for is not looked for each time: while the cluster does not answer thousands may wait, and leave
   * together.
   */
  leave(renewer: Renewer): void {
    this.#abandoned += this.#renewers.get(renewer) ?? 0;
    if (!this.#renewers.delete(renewer)) return;
    if (this.#renewers.size > 0) {
      if (this.#abandoned > Math.max(ABANDONED_MAX, this.#waiting.size / 2)) this.#dropAbandoned();
      return;
    }
    this.#patience?.cancel();
    this.#stream.close();
    this.#onUnused();
  }

  /** With the stream: they may wait in it to be sent, and their answers would be taken for those of later renewals. */
  #dropAbandoned(): void {
    this.#abandoned = 0;
    for (const [id, waiting] of this.#waiting) {
      const renewers = this.#staying(allOf(waiting));
      if (renewers.length === 0) this.#waiting.delete(id);
      else this.#waiting.set(id, { underWay: [{ ...waiting.underWay[0]!, renewers }], next: [] });
    }
    this.#stream.move();
  }

  renew(id: bigint, renewer: Renewer): void {
    this.#count(renewer, 1);
    if (this.#patience === undefined) this.#expectAnswer(PATIENCE_MIN_MS);
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) {
      this.#askFor(id, [renewer]);
      return;
    }
    waiting.next.push(renewer);
    const isLate = this.#upstream.clock.now() - waiting.underWay.at(-1)!.askedAtMs >= LATE_MS;
    if (isLate) waiting.underWay.push(this.#ask(id, waiting.next.splice(0)));
    // It may have broken when nobody needed it any more.
    this.#stream.wake();
  }

  #count(renewer: Renewer, more: number): void {
    const count = this.#renewers.get(renewer);
    if (count !== undefined) this.#renewers.set(renewer, count + more);
  }

  #expectAnswer(patienceMs: number): void {
    const answers = this.#answers;
    this.#patience = this.#upstream.clock.setTimer(patienceMs, () => {
      this.#patience = undefined;
      if (!this.needsStream()) return;
      const isSilent = this.#answers === answers;
      if (isSilent && this.#upstream.endpoints.length > 1) this.#stream.move();
      this.#expectAnswer(isSilent ? Math.min(2 * patienceMs, PATIENCE_MAX_MS) : PATIENCE_MIN_MS);
    });
  }

  #ask(id: bigint, renewers: readonly Renewer[]): Renewal {
    this.#stream.send(LeaseKeepAliveRequest.encode({ id }));
    return { number: this.#asks++, askedAtMs: this.#upstream.clock.now(), renewers };
  }

  needsStream(): boolean {
    return [...this.#waiting.values()].some((waiting) => this.#staying(allOf(waiting)).length > 0);
  }

  onOpen(): void {
    for (const [id, waiting] of this.#waiting) this.#askFor(id, allOf(waiting));
  }

  #staying(renewers: readonly Renewer[]): Renewer[] {
    return renewers.filter((renewer) => this.#renewers.has(renewer));
  }

  /** Asks once for all of them. */
  #askFor(id: bigint, renewers: readonly Renewer[]): void {
    const staying = this.#staying(renewers);
    if (staying.length === 0) this.#waiting.delete(id);
    else this.#waiting.set(id, { underWay: [this.#ask(id, staying)], next: [] });
  }

  onMessage(message: Uint8Array): void {
    this.#answers++;
    const { id } = LeaseKeepAliveResponse.decode(message);
    const waiting = this.#waiting.get(id);
    if (waiting === undefined) return;
    const { renewers } = waiting.underWay.shift()!;
    if (waiting.underWay.length === 0) this.#askFor(id, waiting.next);
    for (const renewer of this.#staying(renewers)) {
      this.#count(renewer, -1);
      renewer.onRenewed(message);
    }
  }

  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void {
    const [oldest] = [...this.#waiting.values()]
      .map(({ underWay }) => underWay[0]!)
      .sort((a, b) => a.number - b.number);
    const isOfOneLease = status.code === GrpcCode.PermissionDenied && oldest !== undefined;
    const refused = new Set(isOfOneLease ? this.#staying(oldest.renewers) : this.#renewers.keys());
    this.#stream = this.#newStream();
    // When the last one leaves, the new stream is closed before it was opened.
    for (const renewer of refused) this.leave(renewer);
    this.#stream.wake();
    for (const renewer of refused) renewer.onRefused(status);
  }
}

function allOf({ underWay, next }: Waiting): Renewer[] {
  return [...underWay.flatMap(({ renewers }) => renewers), ...next];
}
