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
 * The proxy's keep-alive-link.ts and etcdctl's lease-keeper.ts are separate because the rules above are all that this
 * class does, and they follow none of them: the proxy schedules no renewals, and etcdctl gives up by its own clock.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../io/clock.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../net/transport/client/grpc-client-call.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, LeaseService } from "../../proto/generated/rpc.ts";
import { checkedNumber } from "../argument-checks.ts";
import type { CallOptions, Pin } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { PassingTime } from "../connection/passing-time.ts";
import { repeated, withTimeout } from "../connection/patience.ts";
import { channelAfterLogin, channelFor, replies } from "../connection/reply-stream.ts";
import { isStaleToken, reopenAfterLogin } from "../connection/token-keeper.ts";
import { asEtcdError, closedError, EtcdError, errorOfStatus } from "../errors.ts";
import { Lease, type LeaseRenewals } from "./lease.ts";

const TICK_MS = 500;
/** A renewal is overdue after this share of its lease's time, which leaves half of it. */
const OVERDUE_SHARE = 1 / 6;
/** Renewals of one lease that may be under way: a member that is too slow for them gets no endless queue. */
const ASKS_MAX = 8;
/** For the answer of another endpoint; then the next one is asked. */
const PROBE_TIMEOUT_MS = 2000;
/**
 * A member that has lost its leader would keep the renewals for as long as many a lease lives; with this it ends the
 * stream.
 */
const METADATA = { hasleader: "true" };

export class LeaseKeeper implements CallListener, LeaseRenewals {
  readonly #caller: Caller;
  readonly #time: PassingTime;
  readonly #leases: Map<bigint, Lease>;
  /**
   * By lease, how many answers the stream has yet to bring to renewals of one that was forgotten: its number may be
   * kept again by then.
   */
  readonly #unwanted: Map<bigint, number>;
  #call: GrpcClientCall | undefined;
  /** Of the last stream. */
  #channel: GrpcChannel | undefined;
  /** An overdue renewal at another endpoint. */
  #probe: GrpcClientCall | undefined;
  /** Where the stream or a probe went last. */
  #probed: GrpcChannel | undefined;
  /** That the last stream was opened with. */
  #token: string | undefined;
  /** On all streams so far. */
  #answers: number;
  #opening: boolean;
  #ticker: Timer | undefined;

  constructor(caller: Caller) {
    this.#caller = caller;
    this.#time = new PassingTime(caller.clock);
    this.#leases = new Map();
    this.#unwanted = new Map();
    this.#call = undefined;
    this.#channel = undefined;
    this.#probe = undefined;
    this.#probed = undefined;
    this.#token = undefined;
    this.#answers = 0;
    this.#opening = false;
    this.#ticker = undefined;
    caller.register(this);
  }

  nowMs(): number {
    return this.#time.nowMs();
  }

  /** Grants a lease and keeps it alive. `id` 0n: the server chooses. */
  async grant(ttlSeconds: number, id: bigint, options: CallOptions): Promise<Lease> {
    checkedNumber("ttlSeconds", ttlSeconds);
    const startMs = this.nowMs();
    const response = await this.#caller.unary(LeaseService.leaseGrant, { ttl: ttlSeconds, id }, "write", options);
    if (response.error !== "") throw new EtcdError("Other", GrpcCode.Unknown, response.error);
    // One of that number that was kept until now had ended before this one could be granted.
    this.#ended(response.id);
    return this.keep(response.id, response.ttl, startMs);
  }

  /**
   * Keeps a lease alive that exists. For one that is kept already the same object is returned, so that all its users
   * hear of its end. `startMs`: when its time began; absent for one that somebody else has granted: it may be near its
   * end, so it is renewed at once.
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
    if (startMs === undefined) this.#look(lease, this.nowMs());
    return lease;
  }

  async revoke(lease: Lease, options: CallOptions): Promise<void> {
    this.forget(lease);
    lease.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease was revoked"));
    await this.revokeId(lease.id, options);
  }

  /** A lease that is gone already is revoked as well: so the call may be repeated. */
  async revokeId(id: bigint, options: CallOptions): Promise<void> {
    this.#ended(id);
    try {
      await this.#caller.unary(LeaseService.leaseRevoke, { id }, "read", options);
    } catch (error) {
      if (!(error instanceof EtcdError) || error.kind !== "LeaseNotFound") throw error;
    }
  }

  /** Made again while no member can be reached, as reads are: to renew twice does no harm. */
  keepAliveOnce(id: bigint, { signal, timeoutMs = this.#caller.timeoutMs }: CallOptions): Promise<number> {
    return withTimeout({ signal, timeoutMs }, (stop) => {
      let channel: GrpcChannel | undefined;
      const next = async (): Promise<GrpcChannel> => {
        channel = await channelFor(this.#caller, stop, channel);
        return channel;
      };
      return repeated(this.#caller, () => this.#renewOnce(id, { signal: stop }, next), stop);
    });
  }

  async #renewOnce(id: bigint, options: CallOptions, pin: Pin): Promise<number> {
    const askedAtMs = this.nowMs();
    for await (const { ttl } of replies(this.#caller, LeaseService.leaseKeepAlive, { id }, options, pin)) {
      if (ttl <= 0) {
        this.#ended(id);
        throw new EtcdError("LeaseNotFound", GrpcCode.NotFound, "etcdserver: requested lease not found");
      }
      this.#leases.get(id)?.onRenewed(ttl, askedAtMs);
      return ttl;
    }
    throw new EtcdError("ConnectionLost", GrpcCode.Unavailable, "the stream ended without an answer");
  }

  /** It is not renewed any more. */
  forget(lease: Lease): void {
    if (this.#leases.get(lease.id) !== lease) return;
    const { id, asksMs } = lease;
    this.#leases.delete(id);
    if (asksMs.length > 0) this.#unwanted.set(id, asksMs.length + (this.#unwanted.get(id) ?? 0));
    if (this.#leases.size === 0) this.#stop();
  }

  #tick(): void {
    const now = this.nowMs();
    for (const lease of this.#leases.values()) this.#look(lease, now);
  }

  #look(lease: Lease, now: number): void {
    lease.checkTime(now);
    if (lease.isEnded || lease.renewAtMs > now) return;
    const leftMs = lease.certainUntilMs - now;
    // By the next tick another may hold its locks. A millisecond more, since timers may be that early.
    if (leftMs > 0 && leftMs < TICK_MS) this.#caller.setPause(leftMs + 1, () => lease.checkTime(this.nowMs()));
    if (this.#call === undefined) this.#open();
    else if (lease.askedAtMs === undefined) this.#renew(lease, now);
    else if (now - lease.askedAtMs > lease.ttlSeconds * 1000 * OVERDUE_SHARE) this.#onOverdue(lease, now);
  }

  #onOverdue(lease: Lease, now: number): void {
    const { asksMs, ttlSeconds } = lease;
    if (asksMs.length < ASKS_MAX && now - asksMs.at(-1)! >= (ttlSeconds * 1000) / 2) this.#renew(lease, now);
    this.#askElsewhere(lease);
  }

  #askElsewhere(lease: Lease): void {
    if (this.#probe !== undefined) return;
    const { pool, tokens } = this.#caller;
    let other = pool.readyAfter(this.#probed);
    if (other === undefined || other === this.#channel) other = pool.readyAfter(this.#channel);
    if (other === undefined) return;
    this.#probed = other;
    const { askedAtMs } = lease;
    const token = tokens?.token;
    const listener: CallListener = {
      onMessage: () => {
        this.#probe?.cancel();
        if (lease.askedAtMs === askedAtMs) this.#openOn(other);
      },
      onEnd: (status) => {
        this.#probe = undefined;
        if (tokens === undefined || !isStaleToken(errorOfStatus(status))) return;
        // A simple token ends at each member that does not see it used. After a failed login the next probe is refused
        // again.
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
    // It is due until an answer comes.
    lease.renewAtMs = now;
    lease.asksMs.push(now);
    this.#call?.send(LeaseKeepAliveRequest.encode({ id: lease.id }));
  }

  #open(): void {
    if (this.#opening) return;
    this.#opening = true;
    this.#connect().then(
      () => {
        this.#opening = false;
      },
      (error: unknown) => {
        this.#opening = false;
        this.#failed(asEtcdError(error));
      },
    );
  }

  async #connect(): Promise<void> {
    const channel = await channelAfterLogin(this.#caller, this.#channel);
    this.#openOn(channel);
    const call = this.#call;
    const answers = this.#answers;
    // Also with a refused password: leases end by their TTL, and until then the old token may serve.
    void reopenAfterLogin(this.#caller, channel, {
      isSilent: () => call !== undefined && this.#call === call && this.#answers === answers,
      reopen: () => this.#openOn(channel),
    });
  }

  /** In place of the present stream, if there is one. */
  #openOn(channel: GrpcChannel): void {
    if (this.#leases.size === 0 || this.#caller.isClosed) return;
    this.#call?.cancel();
    this.#token = this.#caller.tokens?.token;
    this.#channel = channel;
    this.#probed = channel;
    this.#call = channel.open(LeaseService.leaseKeepAlive.path, this, { metadata: METADATA });
    this.#unwanted.clear();
    const now = this.nowMs();
    for (const lease of this.#leases.values()) {
      lease.asksMs = [];
      this.#renew(lease, now);
    }
  }

  onMessage(message: Uint8Array): void {
    const { id, ttl } = LeaseKeepAliveResponse.decode(message);
    this.#answers++;
    if (this.#isUnwanted(id)) return;
    const lease = this.#leases.get(id);
    const askedAtMs = lease?.asksMs.shift() ?? this.nowMs();
    if (ttl <= 0) this.#ended(id);
    else lease?.onRenewed(ttl, askedAtMs);
  }

  /** Counts an answer off. */
  #isUnwanted(id: bigint): boolean {
    const owed = this.#unwanted.get(id);
    if (owed === undefined) return false;
    if (owed > 1) this.#unwanted.set(id, owed - 1);
    else this.#unwanted.delete(id);
    return true;
  }

  #ended(id: bigint): void {
    const lease = this.#leases.get(id);
    if (lease === undefined) return;
    this.forget(lease);
    lease.end(new EtcdError("LeaseLost", GrpcCode.NotFound, "the lease has expired or was revoked"));
  }

  onEnd(status: CallStatus): void {
    this.#call = undefined;
    if (status.code === GrpcCode.PermissionDenied) this.#putRefusedLast();
    this.#failed(errorOfStatus(status));
  }

  /**
   * A member ends the stream at a lease whose keys the user may not write, and renews none behind it. It answers in
   * order, so that is the oldest renewal under way.
   */
  #putRefusedLast(): void {
    let refused: Lease | undefined;
    for (const lease of this.#leases.values())
      if ((lease.askedAtMs ?? Number.POSITIVE_INFINITY) < (refused?.askedAtMs ?? Number.POSITIVE_INFINITY))
        refused = lease;
    if (refused === undefined) return;
    this.#leases.delete(refused.id);
    this.#leases.set(refused.id, refused);
  }

  /** The next tick opens the stream again. */
  #failed(error: EtcdError): void {
    if (isStaleToken(error)) this.#caller.tokens?.forget(this.#token);
    const now = this.nowMs();
    for (const lease of this.#leases.values()) lease.renewAtMs = Math.min(lease.renewAtMs, now);
  }

  #stop(): void {
    this.#ticker?.cancel();
    this.#ticker = undefined;
    this.#channel = undefined;
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
    this.#probe?.cancel();
  }

  /** The client was closed: nothing is renewed any more. */
  closeWith(error: EtcdError): void {
    const leases = [...this.#leases.values()];
    this.#leases.clear();
    this.#stop();
    for (const lease of leases) lease.end(error);
  }
}
