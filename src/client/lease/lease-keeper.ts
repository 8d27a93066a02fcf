/**
 * Keeps all leases of a client alive on one stream. As in clientv3, each is renewed after a third of its TTL. A lease
 * counts as lost only when the server says so, because a server restart resets the TTL whatever our clock says.
 *
 * A keep-alive without a response is resent only after half the TTL, whereas clientv3 resends every half second. A
 * stream loses no messages, and an etcd follower forwards keep-alives to the leader one at a time, so duplicates would
 * delay the responses and cause more duplicates. Resending is still needed on a slow connection, where the response can
 * queue behind a large one for longer than the TTL.
 *
 * A paused or powered-off member does not close its streams, and pings take longer to detect that than many leases
 * last. So an overdue keep-alive is also sent to another endpoint (a "probe"), and the stream moves there if that
 * endpoint responds first.
 *
 * The proxy's keep-alive-link.ts and etcdctl's lease-keeper.ts renew by other rules: the proxy schedules no renewals,
 * and etcdctl gives a lease up by its own clock.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../base/io/clock.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../base/proto/generated/rpc.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import { checkedNumber } from "../argument-checks.ts";
import type { CallOptions, Pin } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { type CallOpener, ReopeningStream, type StreamPolicy } from "../connection/reopening-stream.ts";
import { channelAfterLogin, channelFor, replies } from "../connection/reply-stream.ts";
import { withRetries, withTimeout } from "../connection/retry.ts";
import { SuspendAwareClock } from "../connection/suspend-aware-clock.ts";
import { isStaleToken, reopenAfterLogin } from "../connection/token-keeper.ts";
import { asEtcdError, closedError, EtcdError, errorOfStatus } from "../errors.ts";
import { Lease, type LeaseRenewals } from "./lease.ts";

const TICK_MS = 500;
/** A keep-alive is overdue after this fraction of the TTL without a response. Half of the TTL is then left. */
const OVERDUE_SHARE = 1 / 6;
/** The maximum number of keep-alives in flight per lease, so that a slow member's queue stays bounded. */
const IN_FLIGHT_MAX = 8;
/** How long a probe waits for a response before the next endpoint is probed. */
const PROBE_TIMEOUT_MS = 2000;
/**
 * Makes a member that has lost its leader close the stream. Otherwise it would hold keep-alives for longer than many
 * leases last.
 */
const METADATA = { hasleader: "true" };

export class LeaseKeeper implements StreamPolicy, LeaseRenewals {
  readonly #caller: Caller;
  readonly #time: SuspendAwareClock;
  readonly #leases = new Map<bigint, Lease>();
  /**
   * Per lease ID, the number of responses still due for a lease that is no longer kept. They must be ignored, because
   * the ID may be in use again when they arrive.
   */
  readonly #staleResponses = new Map<bigint, number>();
  readonly #stream: ReopeningStream;
  /** The channel of the most recent stream. */
  #channel: GrpcChannel | undefined;
  /** The probe in flight: an overdue keep-alive that was sent to another endpoint. */
  #probe: GrpcClientCall | undefined;
  /** The channel that the stream or a probe used last. */
  #probed: GrpcChannel | undefined;
  /** The auth token of the most recent stream. */
  #token: string | undefined;
  /** The number of responses received, over all streams. */
  #responseCount = 0;
  #ticker: Timer | undefined;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#time = new SuspendAwareClock(caller.clock);
    this.#stream = new ReopeningStream(caller.clock, this);
    caller.register(this);
  }

  nowMs(): number {
    return this.#time.nowMs();
  }

  /** Grants a lease and keeps it alive. If `id` is 0n, the server chooses the ID. */
  async grant(ttlSeconds: number, id: bigint, options: CallOptions): Promise<Lease> {
    checkedNumber("ttlSeconds", ttlSeconds);
    const startMs = this.nowMs();
    const response = await this.#caller.unary(LeaseService.leaseGrant, { ttl: ttlSeconds, id }, "write", options);
    if (response.error !== "") throw new EtcdError("Other", GrpcCode.Unknown, response.error);
    // The grant succeeded, so any lease that is still kept under this ID must have ended.
    this.#ended(response.id);
    return this.keep(response.id, response.ttl, startMs);
  }

  /**
   * Keeps an existing lease alive. If it is already kept, returns the same object, so that all its users are notified
   * when it ends. `startMs` is when its TTL started. It is absent for a lease granted elsewhere, which may be about to
   * expire and is renewed at once.
   */
  keep(id: bigint, ttlSeconds: number, startMs?: number): Lease {
    const known = this.#leases.get(id);
    if (known !== undefined) return known;
    const lease = new Lease(this, id, ttlSeconds, startMs);
    if (this.#caller.isClosed) {
      lease.end(closedError());
      return lease;
    }
    this.#leases.set(id, lease);
    this.#ticker ??= this.#caller.clock.setRepeating(TICK_MS, () => this.#tick());
    if (startMs === undefined) this.#check(lease, this.nowMs());
    return lease;
  }

  async revoke(lease: Lease, options: CallOptions): Promise<void> {
    this.forget(lease);
    lease.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease was revoked"));
    await this.revokeId(lease.id, options);
  }

  /** Revokes a lease. LeaseNotFound counts as success, which makes the call safe to retry. */
  async revokeId(id: bigint, options: CallOptions): Promise<void> {
    this.#ended(id);
    try {
      await this.#caller.unary(LeaseService.leaseRevoke, { id }, "read", options);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.kind !== "LeaseNotFound") throw error;
    }
  }

  /**
   * Renews a lease once. Like a read, this is retried while no member is reachable, since renewing twice is harmless.
   */
  keepAliveOnce(id: bigint, { signal, timeoutMs = this.#caller.timeoutMs }: CallOptions): Promise<number> {
    return withTimeout({ signal, timeoutMs }, (stop) => {
      let channel: GrpcChannel | undefined;
      const next = async (): Promise<GrpcChannel> => {
        channel = await channelFor(this.#caller, stop, channel);
        return channel;
      };
      return withRetries(this.#caller, () => this.#renewOnce(id, { signal: stop }, next), stop);
    });
  }

  async #renewOnce(id: bigint, options: CallOptions, pin: Pin): Promise<number> {
    const sentMs = this.nowMs();
    for await (const { ttl } of replies(this.#caller, LeaseService.leaseKeepAlive, { id }, options, pin)) {
      if (ttl <= 0) {
        this.#ended(id);
        throw new EtcdError("LeaseNotFound", GrpcCode.NotFound, "etcdserver: requested lease not found");
      }
      this.#leases.get(id)?.onRenewed(ttl, sentMs);
      return ttl;
    }
    throw new EtcdError("ConnectionLost", GrpcCode.Unavailable, "the stream ended without an answer");
  }

  /** Stops renewing the lease. */
  forget(lease: Lease): void {
    if (this.#leases.get(lease.id) !== lease) return;
    const { id, renewalsSentMs } = lease;
    this.#leases.delete(id);
    if (renewalsSentMs.length > 0)
      this.#staleResponses.set(id, renewalsSentMs.length + (this.#staleResponses.get(id) ?? 0));
    if (this.#leases.size === 0) this.#stop();
  }

  #tick(): void {
    const now = this.nowMs();
    for (const lease of this.#leases.values()) this.#check(lease, now);
  }

  #check(lease: Lease, now: number): void {
    lease.checkTime(now);
    if (lease.isEnded || lease.renewAtMs > now) return;
    const leftMs = lease.certainUntilMs - now;
    // The lease may expire before the next tick, and another client could then take its locks, so check at the expiry
    // time. Add a millisecond because timers can fire that much early.
    if (leftMs > 0 && leftMs < TICK_MS) this.#caller.setPause(leftMs + 1, () => lease.checkTime(this.nowMs()));
    if (this.#stream.call === undefined) this.#stream.wake();
    else if (lease.oldestSentMs === undefined) this.#renew(lease, now);
    else if (now - lease.oldestSentMs > lease.ttlSeconds * 1000 * OVERDUE_SHARE) this.#onOverdue(lease, now);
  }

  #onOverdue(lease: Lease, now: number): void {
    const { renewalsSentMs, ttlSeconds } = lease;
    if (renewalsSentMs.length < IN_FLIGHT_MAX && now - renewalsSentMs.at(-1)! >= (ttlSeconds * 1000) / 2)
      this.#renew(lease, now);
    this.#sendProbe(lease);
  }

  #sendProbe(lease: Lease): void {
    if (this.#probe !== undefined) return;
    const { pool, tokens } = this.#caller;
    let other = pool.readyAfter(this.#probed);
    if (other === undefined || other === this.#channel) other = pool.readyAfter(this.#channel);
    if (other === undefined) return;
    this.#probed = other;
    const { oldestSentMs } = lease;
    const token = tokens?.token;
    const listener: CallListener = {
      onMessage: () => {
        this.#probe?.cancel();
        if (lease.oldestSentMs === oldestSentMs) this.#stream.replace(this.#openerOn(other));
      },
      onEnd: (status) => {
        this.#probe = undefined;
        if (tokens === undefined || !isStaleToken(errorOfStatus(status))) return;
        // The probed member rejected the token, so log in again. A simple token expires on every member that does not
        // see it in use. If the login fails, the next probe is rejected too, and triggers another login.
        tokens.forget(token);
        tokens.renew(other).catch(() => undefined);
      },
    };
    this.#probe = other.open(LeaseService.leaseKeepAlive.path, listener, {
      metadata: METADATA,
      timeoutMs: PROBE_TIMEOUT_MS,
    });
    this.#probe.send(LeaseKeepAliveRequest.encode({ id: lease.id }));
  }

  #renew(lease: Lease, now: number): void {
    // The renewal stays due until a response arrives.
    lease.renewAtMs = now;
    lease.renewalsSentMs.push(now);
    this.#stream.call?.send(LeaseKeepAliveRequest.encode({ id: lease.id }));
  }

  needsStream(): boolean {
    return this.#leases.size > 0 && !this.#caller.isClosed;
  }

  async connect(): Promise<CallOpener> {
    const channel = await channelAfterLogin(this.#caller, this.#channel);
    const open = this.#openerOn(channel);
    return (listener) => {
      const call = open(listener);
      const responseCount = this.#responseCount;
      // Keep the stream even if the password is rejected: the old token may still work, and leases end only by TTL.
      void reopenAfterLogin(this.#caller, channel, {
        isSilent: () => !call.finished && this.#responseCount === responseCount,
        reopen: () => this.#stream.replace(open),
      });
      return call;
    };
  }

  #openerOn(channel: GrpcChannel): CallOpener {
    return (listener) => {
      this.#token = this.#caller.tokens?.token;
      this.#channel = channel;
      this.#probed = channel;
      return channel.open(LeaseService.leaseKeepAlive.path, listener, { metadata: METADATA });
    };
  }

  onOpen(): void {
    this.#staleResponses.clear();
    const now = this.nowMs();
    for (const lease of this.#leases.values()) {
      lease.renewalsSentMs = [];
      this.#renew(lease, now);
    }
  }

  onMessage(message: Uint8Array): void {
    const { id, ttl } = LeaseKeepAliveResponse.decode(message);
    this.#responseCount++;
    if (this.#consumeStaleResponse(id)) return;
    const lease = this.#leases.get(id);
    const sentMs = lease?.renewalsSentMs.shift() ?? this.nowMs();
    if (ttl <= 0) this.#ended(id);
    else lease?.onRenewed(ttl, sentMs);
  }

  /** Returns true if the response belongs to a lease that is no longer kept, and decrements that lease's count. */
  #consumeStaleResponse(id: bigint): boolean {
    const owed = this.#staleResponses.get(id);
    if (owed === undefined) return false;
    if (owed > 1) this.#staleResponses.set(id, owed - 1);
    else this.#staleResponses.delete(id);
    return true;
  }

  #ended(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.forget(lease);
    lease.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease has expired or was revoked"));
  }

  onEnd(status: CallStatus): void {
    if (status.code === GrpcCode.PermissionDenied) this.#putRefusedLast();
    this.#failed(errorOfStatus(status));
  }

  onOpenFailure(error: unknown): void {
    this.#failed(asEtcdError(error));
  }

  /**
   * Moves the lease that caused PermissionDenied to the end of the renewal order. A member closes the stream at a lease
   * whose keys the user may not write, and renews none after it. It responds in order, so that lease has the oldest
   * keep-alive in flight.
   */
  #putRefusedLast(): void {
    let refused: Lease | undefined;
    for (const lease of this.#leases.values())
      if ((lease.oldestSentMs ?? Number.POSITIVE_INFINITY) < (refused?.oldestSentMs ?? Number.POSITIVE_INFINITY))
        refused = lease;
    if (refused === undefined) return;
    this.#leases.delete(refused.id);
    this.#leases.set(refused.id, refused);
  }

  /** Marks all leases as due, so that the next tick reopens the stream. */
  #failed(error: EtcdError): void {
    if (isStaleToken(error)) this.#caller.tokens?.forget(this.#token);
    const now = this.nowMs();
    for (const lease of this.#leases.values()) lease.renewAtMs = Math.min(lease.renewAtMs, now);
  }

  #stop(): void {
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#channel = undefined;
    this.#stream.stop();
    this.#probe?.cancel();
  }

  /** Stops all renewals when the client closes. */
  closeWith(error: EtcdError): void {
    const leases = [...this.#leases.values()];
    this.#leases.clear();
    this.#stop();
    for (const lease of leases) lease.end(error);
  }
}
