/**
 * Serves the lease queries: a lease's TTL and attached keys, and the list of all leases. Large responses are built in
 * time slices, and only a few at a time.
 */
import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { type EtcdError, etcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import { inTurns, yieldTurn } from "../../../base/io/clock.ts";
import { Semaphore } from "../../../base/io/semaphore.ts";
import { LeaseLeasesResponse, type LeaseTimeToLiveRequest } from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import { committedApplied } from "../../member/apply/when-applied.ts";
import type { Member } from "../../member/member.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { type AttachedKeys, refuseLeaseRead } from "../../state/auth/request-permission.ts";
import { refuseRead } from "../../state/kv/response-limit.ts";
import { decodeLeaseKeys, encodeLeaseKeys, type LeaseTime, measureLeaseKeys } from "../../state/lease/lease-time.ts";
import type { ForwardedTimes } from "./forwarded-times.ts";
import type { LeaderRequestHost } from "./leader-request.ts";
import { requestFromLeader } from "./leader-request.ts";

/** The number of leases that are listed per time slice, which takes a few milliseconds. */
const LEASES_PER_SLICE = 5000;
/**
 * A response with more leases or keys than this counts as long. Only `LISTS_AT_ONCE` long responses are built at a
 * time.
 */
const SHORT_LIST_MAX = 32;
const LISTS_AT_ONCE = 2;
/**
 * The memory that a key list needs, as a multiple of its size and including garbage. A follower grew by 81 MiB for 14
 * MB lists that it forwarded over TLS and checked permissions for.
 */
const KEY_LIST_COPIES = 6;
/**
 * The number of permission checks in one turn, as a multiple of `keysPerStep` (the keys in one step of a large write).
 * A check costs a tenth as much as writing a key.
 */
const CHECKS_PER_KEY = 10;

export type LeaseReadHost = LeaderRequestHost &
  Pick<Member, "appliedIndex" | "features" | "leaseClock" | "linearizableRead" | "node" | "onApplied">;

export class LeaseReads {
  readonly #member: LeaseReadHost;
  readonly #attachedKeys: AttachedKeys;
  readonly #timesOf: (leaderUrls: readonly string[]) => ForwardedTimes;
  readonly #lists = new Semaphore({ activeMax: LISTS_AT_ONCE });

  constructor(
    member: LeaseReadHost,
    attachedKeys: AttachedKeys,
    timesOf: (leaderUrls: readonly string[]) => ForwardedTimes,
  ) {
    this.#member = member;
    this.#attachedKeys = attachedKeys;
    this.#timesOf = timesOf;
  }

  async checkedTimeToLive(
    request: LeaseTimeToLiveRequest,
    identity: AuthInfo | undefined,
    call?: ServerCall,
  ): Promise<LeaseTime> {
    const { auth } = this.#member.state;
    const { revision } = auth;
    const check = (attached?: () => Iterable<string>): Promise<void> =>
      this.#limitConcurrency(this.#listedKeys(request), call, () => this.#checkRead([request.id], identity, attached));
    if (request.keys && auth.enabled) await check();
    const response = await this.timeToLive(request, call);
    if (request.keys && auth.enabled) {
      this.#refuseChanged(revision);
      // DIVERGES: check the keys in the response too. etcd can reveal keys that were attached after its permission
      // check, or that this member has not applied yet (ADR 0020).
      await check(() => decodeLeaseKeys(response.keys));
      this.#refuseChanged(revision);
    }
    return response;
  }

  /**
   * Returns a lease's TTL without checking permissions. Rejects with LeaseNotFound, or if the keys do not fit in
   * memory.
   */
  timeToLive(request: LeaseTimeToLiveRequest, call?: ServerCall): Promise<LeaseTime> {
    return requestFromLeader(this.#member, {
      local: async () => {
        await committedApplied(this.#member);
        // DIVERGES: confirm that the lease is missing with a linearizable read. A newer leader may have granted it.
        if (!this.#member.state.lessor.has(request.id)) await this.#member.linearizableRead(call);
        return this.#limitConcurrency(this.#listedKeys(request), call, () => this.#timeToLiveHere(request));
      },
      check: () => undefined,
      call,
      forward: async (peerUrls, isWanted) => {
        if (request.keys) await this.#checkOwnMemory(request, call);
        return this.#timesOf(peerUrls).forward(request, isWanted);
      },
    });
  }

  /**
   * Rejects if the lease's keys would not fit in this member's memory. The leader may have more memory, or be a Go etcd
   * without this check. This member may lag, so it measures again after a linearizable read before rejecting.
   */
  async #checkOwnMemory(request: LeaseTimeToLiveRequest, call: ServerCall | undefined): Promise<void> {
    const measure = async (): Promise<EtcdError | undefined> => {
      const { lessor } = this.#member.state;
      const lease = lessor.lookup(request.id);
      return lease && (await this.#measure(lessor.visibleKeys(lease))).refusal;
    };
    if ((await this.#limitConcurrency(this.#listedKeys(request), call, measure)) === undefined) return;
    await this.#member.linearizableRead(call);
    const refusal = await this.#limitConcurrency(this.#listedKeys(request), call, measure);
    if (refusal !== undefined) throw refusal;
  }

  async #measure(keys: Iterable<string>): Promise<{ size: number; refusal: EtcdError | undefined }> {
    const { clock, state } = this.#member;
    const bytesMax = Math.floor(state.memory.readBytesMax / KEY_LIST_COPIES);
    const size = await inTurns(clock, measureLeaseKeys(keys, bytesMax));
    return { size, refusal: refuseRead(size, bytesMax) };
  }

  async #encode(keys: Iterable<string>): Promise<Uint8Array> {
    const { size, refusal } = await this.#measure(keys);
    if (refusal !== undefined) throw refusal;
    return inTurns(this.#member.clock, encodeLeaseKeys(keys, size));
  }

  /**
   * Serves the request from the local lessor. Resolves to undefined unless that is the primary (the leader's) lessor.
   */
  async #timeToLiveHere(request: LeaseTimeToLiveRequest): Promise<LeaseTime | undefined> {
    const member = this.#member;
    // DIVERGES: etcd looks up the lease before checking that the lessor is the primary. A new leader may not know yet
    // that the lease's grant is committed, and would report the lease as missing.
    if (!member.state.lessor.isPrimary) return undefined;
    const lease = member.state.lessor.lookup(request.id);
    if (lease === undefined) throw etcdError("LeaseNotFound");
    return {
      id: request.id,
      ttl:
        member.features.source === undefined
          ? lease.remainingSeconds(member.leaseClock.at(member.clock.now()))
          : lease.ttlSeconds,
      grantedTTL: lease.ttlSeconds,
      keys:
        request.keys && lease.keys !== undefined
          ? await this.#encode(member.state.lessor.visibleKeys(lease))
          : EMPTY_BYTES,
    };
  }

  #listedKeys({ id, keys }: LeaseTimeToLiveRequest): number {
    return keys ? (this.#member.state.lessor.lookup(id)?.keys?.size ?? 0) : 0;
  }

  /**
   * Builds a response with `entries` items. A long list takes a time slice of every turn, so only a few are built
   * concurrently, and each starts in a new turn.
   */
  #limitConcurrency<T>(entries: number, call: ServerCall | undefined, make: () => Promise<T>): Promise<T> {
    if (entries <= SHORT_LIST_MAX) return make();
    return this.#lists.run(() => yieldTurn(this.#member.clock).then(make), call);
  }

  /** Returns an encoded LeaseLeasesResponse without its header. */
  list(identity: AuthInfo | undefined, call?: ServerCall): Promise<Uint8Array> {
    const { lessor, auth } = this.#member.state;
    // With authentication on, the keys of every lease are checked, so the list always counts as long.
    return this.#limitConcurrency(auth.enabled ? Number.POSITIVE_INFINITY : lessor.size, call, () =>
      this.#listLeases(identity),
    );
  }

  async #listLeases(identity: AuthInfo | undefined): Promise<Uint8Array> {
    const { clock, state } = this.#member;
    const { revision } = state.auth;
    const all = await inTurns(clock, state.lessor.list(LEASES_PER_SLICE));
    const slices: Uint8Array[] = [];
    for (let at = 0; at === 0 || at < all.length; at += LEASES_PER_SLICE) {
      if (at > 0) await yieldTurn(clock);
      const leases = all.slice(at, at + LEASES_PER_SLICE).map(({ id }) => ({ id }));
      await this.#checkRead(
        leases.map(({ id }) => id),
        identity,
      );
      slices.push(LeaseLeasesResponse.encode({ leases }));
    }
    this.#refuseChanged(revision);
    return concatBytes(slices);
  }

  async #checkRead(
    leases: readonly bigint[],
    identity: AuthInfo | undefined,
    attached: (lease: bigint) => Iterable<string> | undefined = this.#attachedKeys,
  ): Promise<void> {
    const { clock, config, state } = this.#member;
    const check = refuseLeaseRead(state.auth.access, identity, attached, leases, config.keysPerStep * CHECKS_PER_KEY);
    throwRefusal(await inTurns(clock, check));
  }

  #refuseChanged(authRevision: number): void {
    const { auth } = this.#member.state;
    if (auth.enabled && authRevision !== auth.revision) throw etcdError("AuthOldRevision");
  }
}
