/**
 * The lease that a place in the queue of a lock or an election stands on: one of its own, revoked together with the
 * place, or the caller's, which stays.
 */
import { setMaxListeners } from "node:events";
import { latin1 } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { repeated, settledOrAborted } from "../connection/patience.ts";
import { abortedError, EtcdError } from "../errors.ts";
import type { Bytes } from "../kv/key-value.ts";
import type { Lease, Place } from "../lease/lease.ts";
import type { LeftKey, Queue, QueueKey } from "./queue.ts";

const TTL_SECONDS = 60;
const ABANDON_TIMEOUT_MS = 2000;
/** How late a request without an answer is expected to take effect. */
const LATE_MS_MAX = 60_000;

export class QueueLease {
  readonly lease: Lease;
  readonly #queue: Queue;
  readonly #isOwn: boolean;
  /** Among the places of the lease. */
  readonly #placeName: string;
  readonly #held: AbortController;
  /** While this call is counted there. */
  #place: Place | undefined;
  /** A lease of its own has ended here once it is to be revoked, also when the cluster has yet to hear of that. */
  #isRevoking: boolean;
  #hasLeft: boolean;

  private constructor(queue: Queue, lease: Lease, isOwn: boolean) {
    this.#queue = queue;
    this.lease = lease;
    this.#isOwn = isOwn;
    this.#placeName = latin1(queue.space.wholeKey(queue.keyOf(lease)));
    this.#held = new AbortController();
    // As many calls as there are may stand on one lock: Node would warn of a leak from the eleventh on.
    setMaxListeners(0, this.#held.signal);
    this.#place = undefined;
    this.#isRevoking = false;
    this.#hasLeft = false;
  }

  /** Aborts when the head of the line is given up, lost, or may be lost. */
  get signal(): AbortSignal {
    return this.#held.signal;
  }

  /** The caller's lease, or a new one. */
  static async take(
    queue: Queue,
    options: {
      readonly lease?: Lease | undefined;
      readonly ttlSeconds?: number | undefined;
      readonly signal?: AbortSignal | undefined;
    },
  ): Promise<QueueLease> {
    const { lease, signal } = options;
    if (lease !== undefined) return new QueueLease(queue, lease, false);
    // A lease whose grant was not heard of ends by itself.
    const grant = (): Promise<Lease> => queue.space.lease(options.ttlSeconds ?? TTL_SECONDS, { signal });
    return new QueueLease(queue, await repeated(queue.space, grant, signal), true);
  }

  /**
   * Stands in line. A transaction that is broken off may take effect all the same, and its place would hold up
   * everybody behind it for as long as the caller's lease lives: {@link abandon} takes it back.
   */
  async join(value: Bytes, signal: AbortSignal | undefined): Promise<QueueKey> {
    const { lease } = this;
    const isGivenUp = (): boolean => signal?.aborted === true;
    // Before the request: another call that gives up meanwhile would delete the key that this one finds.
    const place = this.#enter();
    if (lease.leaving !== undefined) await settledOrAborted(lease.leaving, signal);
    if (isGivenUp()) throw abortedError(signal!);
    let key: QueueKey | undefined;
    let mayHaveJoined = false;
    try {
      key = await this.#queue.join(lease, value, signal, (error) => {
        mayHaveJoined ||= isUnanswered(error);
      });
      if (isGivenUp()) throw abortedError(signal!);
      this.#stand(place, key);
      return key;
    } catch (error) {
      const isInDoubt = mayHaveJoined || isAway(error) || isGivenUp();
      if (isInDoubt && key?.isShared !== true) place.key = {};
      throw error;
    } finally {
      if (mayHaveJoined && !this.#isOwn) lease.lookOut(this.#placeName, LATE_MS_MAX, () => this.#removeStray());
    }
  }

  /**
   * A request to join may arrive when the place has been given up, and make it again. No condition prevents that: a key
   * that was deleted looks like one that never was.
   */
  #removeStray(): void {
    if (this.lease.places.has(this.#placeName)) return;
    void this.#announced(this.#leaveAtLast({ keyBytes: this.#queue.keyOf(this.lease) }));
  }

  /** Waits for the head of the line, unless it is known to be there, and holds it from then on. */
  async hold(key: QueueKey, isHead: boolean, signal: AbortSignal | undefined): Promise<void> {
    const { lease } = this;
    if (!isHead || !lease.isCertain) await this.#queue.waitForHead(key, lease, signal);
    // It may have ended since, and would not say so again.
    if (lease.isEnded) this.#lose();
    else lease.holders.add(this.#lose);
  }

  /**
   * As in clientv3, a lease whose time has passed without a renewal counts as lost. The cluster may still have it, and
   * a holder who was told of the loss will not give the place up: that is done here.
   */
  readonly #lose = (): void => {
    const { lease } = this;
    const isUncertain = !lease.isEnded;
    this.#endHolding(lease.error ?? lostError("the lease was not renewed in time"));
    if (!isUncertain) return;
    if (this.#isOwn) lease.release();
    else void this.abandon();
  };

  #endHolding(reason: EtcdError): void {
    this.lease.holders.delete(this.#lose);
    this.#held.abort(reason);
  }

  /**
   * Gives the place up, unless another call stands there with the same lease: whoever waits next moves up. May be
   * called more than once, also after it has failed.
   */
  async leave(key: QueueKey): Promise<void> {
    this.#endHolding(lostError("the place in the queue was given up"));
    const isGone = this.lease.isEnded && !this.lease.isReleased && !this.#isRevoking;
    if (this.#hasLeft || isGone) return;
    // After a failure others may have come to the place since.
    (this.#place ?? this.#enter()).key ??= key;
    const last = this.#exit();
    this.#isRevoking = this.#isOwn;
    // Revoking the lease deletes the key.
    if (this.#isOwn) await this.lease.revoke();
    else if (last !== undefined) await this.#leaveOrGoOn(last);
    this.#hasLeft = true;
  }

  /**
   * The caller hears of a failure, but the place goes all the same. The request that failed may yet arrive: a call that
   * joined with the lease meanwhile would hold the lock by the very key that it deletes.
   */
  #leaveOrGoOn(key: LeftKey): Promise<void> {
    const leaving = this.#queue.leave(key);
    const goOn = async (error: unknown): Promise<void> => {
      if (isAway(error) || isBusy(error)) await this.#orRelease(this.#leaveAtLast(key));
    };
    void this.#announced(leaving.catch(goOn));
    return leaving;
  }

  /**
   * Leaves nothing behind after a failure; should that fail too, the lease ends by itself. A place on the caller's
   * lease is given up by the last call that stands there, for as long as it takes, but the caller does not wait for
   * that.
   */
  async abandon(): Promise<void> {
    const { lease } = this;
    const key = this.#exit();
    if (this.#isOwn) {
      await this.#orRelease(lease.revoke({ timeoutMs: ABANDON_TIMEOUT_MS }));
    } else if (key !== undefined) {
      const leaving = this.#announced(this.#orRelease(this.#leaveAtLast(key)));
      await settledOrAborted(leaving, AbortSignal.timeout(ABANDON_TIMEOUT_MS));
    }
  }

  /**
   * Who joins with the lease waits for this, however it ends, and for the places in other queues that go at the same
   * time.
   */
  #announced(leaving: Promise<void>): Promise<void> {
    const others = this.lease.leaving;
    this.lease.leaving = Promise.allSettled([leaving]).then(() => others);
    return leaving;
  }

  /** Counts this call among those at the lease's place. */
  #enter(): Place {
    const place = this.lease.places.get(this.#placeName) ?? { calls: new Map(), key: undefined };
    this.lease.places.set(this.#placeName, place);
    place.calls.set(this, undefined);
    this.#place = place;
    return place;
  }

  /**
   * Calls whose key somebody has deleted count no more: they may never leave, and would keep the new key in its place.
   */
  #stand(place: Place, key: QueueKey): void {
    for (const [call, revision = key.revision] of place.calls) if (revision < key.revision) place.calls.delete(call);
    place.calls.set(this, key.revision);
    place.key = key;
  }

  /** Counts it no more. The last call gets the key that is to be deleted. */
  #exit(): LeftKey | undefined {
    const place = this.#place;
    this.#place = undefined;
    if (place === undefined || !place.calls.delete(this) || place.calls.size > 0) return undefined;
    this.lease.places.delete(this.#placeName);
    // The call that found it may know it by its name in another namespace.
    return place.key === undefined ? undefined : { ...place.key, keyBytes: this.#queue.keyOf(this.lease) };
  }

  /** Outlasts a server that is away for longer than the client's timeout: the caller's lease does too. */
  async #leaveAtLast(key: LeftKey): Promise<void> {
    const { lease } = this;
    for (let attempt = 1; ; attempt++) {
      try {
        // The keys of a lease that was released are still there.
        await this.#queue.leave(key, lease.isReleased ? undefined : lease.signal);
        return;
      } catch (error) {
        if (!(isAway(error) || isBusy(error)) || lease.isEnded) throw error;
        await this.#queue.space.pause(attempt);
      }
    }
  }

  async #orRelease(end: Promise<void>): Promise<void> {
    try {
      await end;
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      this.lease.release();
    }
  }
}

function lostError(message: string): EtcdError {
  return new EtcdError("LeaseLost", GrpcCode.FailedPrecondition, message);
}

/** Nobody has said whether it was done. */
function isAway(error: unknown): error is EtcdError {
  return (
    error instanceof EtcdError && (error.code === GrpcCode.Unavailable || error.code === GrpcCode.DeadlineExceeded)
  );
}

/** It may take effect yet. */
function isUnanswered(error: unknown): boolean {
  return error instanceof EtcdError && (error.kind === "Aborted" || isAway(error)) && !error.unprocessed;
}

/** It was not done, but may be in a moment. */
function isBusy(error: unknown): boolean {
  return error instanceof EtcdError && (error.kind === "RequestTooManyRequests" || error.kind === "ProposalDropped");
}
