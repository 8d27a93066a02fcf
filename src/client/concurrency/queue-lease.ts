/**
 * Ties one lock() or campaign() call to its lease and to its "place": the lease's key in the queue (see queue.ts).
 * Calls that use the same lease in the same queue share one place.
 *
 * The lease is either owned (granted for this call, and revoked to give up the place) or supplied by the caller (it
 * stays alive, and only the key is deleted).
 */
import { setMaxListeners } from "node:events";
import { latin1 } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { settledOrAborted, withRetries } from "../connection/retry.ts";
import { abortedError, EtcdError } from "../errors.ts";
import type { Bytes } from "../kv/key-value.ts";
import type { Lease, Place } from "../lease/lease.ts";
import type { KeyToDelete, Queue, QueueKey } from "./queue.ts";

const TTL_SECONDS = 60;
const ABANDON_TIMEOUT_MS = 2000;
/** The longest time after which a request that got no response is still expected to take effect. */
const LATE_MS_MAX = 60_000;

export class QueueLease {
  readonly lease: Lease;
  readonly #queue: Queue;
  readonly #isOwn: boolean;
  /** The map key of this call's place in `lease.places`: the queue key with its namespace prefix. */
  readonly #placeName: string;
  readonly #held = new AbortController();
  /** The place in which this call is counted, or undefined if it is counted in none. */
  #place: Place | undefined;
  /**
   * True once revoking an owned lease has started. The lease then counts as ended locally, although the cluster may
   * still have it.
   */
  #isRevoking = false;
  #hasLeft = false;

  private constructor(queue: Queue, lease: Lease, isOwn: boolean) {
    this.#queue = queue;
    this.lease = lease;
    this.#isOwn = isOwn;
    this.#placeName = latin1(queue.space.wholeKey(queue.keyOf(lease)));
    // Any number of calls may listen on one lock's signal, and Node would warn of a leak above ten listeners.
    setMaxListeners(0, this.#held.signal);
  }

  /** Aborts when the lock or leadership is released, lost, or possibly lost. */
  get signal(): AbortSignal {
    return this.#held.signal;
  }

  /** Uses the caller's lease, or grants a new one. */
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
    // Retrying is safe: if the response to a grant is lost, that lease expires by itself.
    const grant = (): Promise<Lease> => queue.space.lease(options.ttlSeconds ?? TTL_SECONDS, { signal });
    return new QueueLease(queue, await withRetries(queue.space, grant, signal), true);
  }

  /**
   * Joins the queue. An interrupted transaction may still create the key, which would block all later waiters for as
   * long as the caller's lease lives. {@link abandon} deletes such a key.
   */
  async join(value: Bytes, signal: AbortSignal | undefined): Promise<QueueKey> {
    const { lease } = this;
    const isAborted = (): boolean => signal?.aborted === true;
    // Count this call before sending the request. Otherwise another call on the same lease could give up meanwhile and
    // delete the key that this call finds.
    const place = this.#enter();
    if (lease.leaving !== undefined) await settledOrAborted(lease.leaving, signal);
    if (isAborted()) throw abortedError(signal!);
    let key: QueueKey | undefined;
    let mayHaveJoined = false;
    try {
      key = await this.#queue.join(lease, value, signal, (error) => {
        mayHaveJoined ||= mayStillTakeEffect(error);
      });
      if (isAborted()) throw abortedError(signal!);
      this.#recordKey(place, key);
      return key;
    } catch (error) {
      const isInDoubt = mayHaveJoined || isOutcomeUnknown(error) || isAborted();
      if (isInDoubt && key?.isShared !== true) place.key = {};
      throw error;
    } finally {
      if (mayHaveJoined && !this.#isOwn)
        lease.onRenewalsWithin(this.#placeName, LATE_MS_MAX, () => this.#removeStray());
    }
  }

  /**
   * Deletes a key that a delayed join request recreated after the place was given up. No transaction condition can
   * prevent that, because a deleted key looks like one that never existed.
   */
  #removeStray(): void {
    if (this.lease.places.has(this.#placeName)) return;
    void this.#blockJoinsUntil(this.#leaveWithRetries({ keyBytes: this.#queue.keyOf(this.lease) }));
  }

  /**
   * Waits until the key is at the head of the queue, unless `isHead` says it already is. Then registers for the loss of
   * the lease.
   */
  async hold(key: QueueKey, isHead: boolean, signal: AbortSignal | undefined): Promise<void> {
    const { lease } = this;
    if (!isHead || !lease.isCertain) await this.#queue.waitForHead(key, lease, signal);
    // Check whether the lease ended during the wait, because a callback that is registered after its end never runs.
    if (lease.isEnded) this.#lose();
    else lease.holders.add(this.#lose);
  }

  /**
   * Called when the lease ends, or when its TTL passes without a renewal, which counts as lost, as in clientv3. In the
   * second case the cluster may still have the lease, and a holder that was told of the loss will not release the lock,
   * so this gives up the place.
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
   * Gives up the place so that the next waiter moves up, unless another call with the same lease still uses it. Safe to
   * call again, including after a failure.
   */
  async leave(key: QueueKey): Promise<void> {
    this.#endHolding(lostError("the place in the queue was given up"));
    const isGone = this.lease.isEnded && !this.lease.isReleased && !this.#isRevoking;
    if (this.#hasLeft || isGone) return;
    // After a failed leave(), this call is no longer counted in the place. Count it again, so that the key is not
    // deleted if other calls have joined the place since.
    (this.#place ?? this.#enter()).key ??= key;
    const last = this.#exit();
    this.#isRevoking = this.#isOwn;
    // Revoking the lease deletes the key.
    if (this.#isOwn) await this.lease.revoke();
    else if (last !== undefined) await this.#leaveOrRetryInBackground(last);
    this.#hasLeft = true;
  }

  /**
   * Deletes the key. A failure is reported to the caller, and the deletion is retried in the background. The failed
   * request may still arrive, so a new join with this lease must wait, or it would hold the lock through the key that
   * is about to be deleted.
   */
  #leaveOrRetryInBackground(key: KeyToDelete): Promise<void> {
    const leaving = this.#queue.leave(key);
    const retry = async (error: unknown): Promise<void> => {
      if (isOutcomeUnknown(error) || isBusy(error)) await this.#releaseOnFailure(this.#leaveWithRetries(key));
    };
    void this.#blockJoinsUntil(leaving.catch(retry));
    return leaving;
  }

  /**
   * Cleans up after a failed call. If the cleanup fails too, the lease is released and expires by itself. With a
   * caller's lease, the last call at the place keeps trying to delete the key, but the caller waits for that only
   * briefly.
   */
  async abandon(): Promise<void> {
    const { lease } = this;
    const key = this.#exit();
    if (this.#isOwn) {
      await this.#releaseOnFailure(lease.revoke({ timeoutMs: ABANDON_TIMEOUT_MS }));
    } else if (key !== undefined) {
      const leaving = this.#blockJoinsUntil(this.#releaseOnFailure(this.#leaveWithRetries(key)));
      await settledOrAborted(leaving, AbortSignal.timeout(ABANDON_TIMEOUT_MS));
    }
  }

  /**
   * Adds a key deletion to `lease.leaving`. New joins with this lease wait until it has settled, along with concurrent
   * deletions in other queues.
   */
  #blockJoinsUntil(leaving: Promise<void>): Promise<void> {
    const others = this.lease.leaving;
    this.lease.leaving = Promise.allSettled([leaving]).then(() => others);
    return leaving;
  }

  /** Counts this call as a user of the lease's place in the queue. */
  #enter(): Place {
    const place = this.lease.places.get(this.#placeName) ?? { calls: new Map(), key: undefined };
    this.lease.places.set(this.#placeName, place);
    place.calls.set(this, undefined);
    this.#place = place;
    return place;
  }

  /**
   * Records the key that this call found. Calls that recorded an older key, which another client must have deleted, are
   * no longer counted in the place. They may never leave, and the new key would then never be deleted.
   */
  #recordKey(place: Place, key: QueueKey): void {
    for (const [call, revision = key.revision] of place.calls) if (revision < key.revision) place.calls.delete(call);
    place.calls.set(this, key.revision);
    place.key = key;
  }

  /** Removes this call from the place. If it was the last one, returns the key to delete. */
  #exit(): KeyToDelete | undefined {
    const place = this.#place;
    this.#place = undefined;
    if (place === undefined || !place.calls.delete(this) || place.calls.size > 0) return undefined;
    this.lease.places.delete(this.#placeName);
    // Recompute the key's name, because the call that recorded the key may use a different namespace.
    return place.key === undefined ? undefined : { ...place.key, keyBytes: this.#queue.keyOf(this.lease) };
  }

  /**
   * Deletes the key, retrying beyond the client's timeout, because the caller's lease also survives a longer server
   * outage.
   */
  async #leaveWithRetries(key: KeyToDelete): Promise<void> {
    const { lease } = this;
    for (let attempt = 1; ; attempt++) {
      try {
        // Do not use the signal of a released lease (one that this client has stopped renewing). That signal has
        // already aborted, but the lease's keys still exist and must be deleted.
        await this.#queue.leave(key, lease.isReleased ? undefined : lease.signal);
        return;
      } catch (error) {
        if (!(isOutcomeUnknown(error) || isBusy(error)) || lease.isEnded) throw error;
        await this.#queue.space.pause(attempt);
      }
    }
  }

  async #releaseOnFailure(end: Promise<void>): Promise<void> {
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

/** True for Unavailable and DeadlineExceeded, which leave the outcome of the request unknown. */
function isOutcomeUnknown(error: unknown): error is EtcdError {
  return (
    error instanceof EtcdError && (error.code === GrpcCode.Unavailable || error.code === GrpcCode.DeadlineExceeded)
  );
}

/** True if the failed request may still take effect. */
function mayStillTakeEffect(error: unknown): boolean {
  return error instanceof EtcdError && (error.kind === "Aborted" || isOutcomeUnknown(error)) && !error.unprocessed;
}

/** True if the server did not execute the request, but a retry may succeed soon. */
function isBusy(error: unknown): boolean {
  return error instanceof EtcdError && (error.kind === "RequestTooManyRequests" || error.kind === "ProposalDropped");
}
