/**
 * Serves linearizable reads from memory (etcd client/v3/leasing, --experimental-leasing-prefix). On the first read of a
 * key `k`, the proxy becomes its owner by creating the leasing key `lk` = `<prefix><k>` on its session's lease. Another
 * proxy that wants to write `k` puts REVOKE into `lk`, and waits until the owner has dropped its cached value and
 * deleted `lk`. Every write runs in a transaction that checks that no other proxy owns the key.
 *
 * ```
 *   read    if create(lk) = 0 and lease(k) = 0   then get k, put lk ""          else get k, get lk
 *   write   if create(lk) <= own revision        then put k                     else get lk, revoke its owner, retry
 *   revoke  if create(lk) = seen                 then put lk "REVOKE"           and wait for its deletion
 * ```
 *
 * A cached value is served only to the auth token that read it, and only while the session's lease is certainly alive.
 * The proxy gives a key up after a write in a transaction or a put with a lease, because it cannot tell the key's new
 * state. It also does so after a delete, and after a put with a different token.
 */
import { latin1, latin1Bytes, utf8 } from "../../../base/bytes.ts";
import { sleep } from "../../../base/io/clock.ts";
import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  type CompactionRequest,
  type CompactionResponse,
  DeleteRangeRequest,
  type DeleteRangeResponse,
  PutRequest,
  type PutResponse,
  RangeRequest,
  type RangeResponse,
  RequestOp,
  TxnRequest,
  type TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { type CallScope, ownScope } from "../call-scope.ts";
import { KeyNamespace } from "../kv/key-namespace.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import { writesOf } from "../kv/txn-writes.ts";
import { GivenUpKeys } from "./given-up-keys.ts";
import { LeaseCache, lock, noteWrite, type OwnedKey, responseFrom, unlock } from "./lease-cache.ts";
import { createdAt, createdBefore, type KeyRange, noLease, rangeOf } from "./leasing-requests.ts";
import { LeasingSession, type LeasingSessionOptions, REVOKE } from "./leasing-session.ts";
import { NewestHeader } from "./newest-header.ts";
import { untilDeleted } from "./until-deleted.ts";

export interface LeasingOptions extends Omit<LeasingSessionOptions, "leasing" | "ttlSeconds"> {
  readonly below: KvLayer;
  readonly prefix: string;
  /**
   * How long a key that was given up is not acquired again. Default 2000. The delay grows if the key is revoked again
   * soon after it was reacquired.
   */
  readonly backoffMs?: number;
}

const SESSION_TTL_SECONDS = 60;
/**
 * How many leasing keys are revoked concurrently. One at a time, the first would be reacquired before the last is free.
 */
const REVOKED_AT_ONCE = 100;
/**
 * The delay before REVOKE is written again. Without it the proxy would spin, because a member without a leader rejects
 * the watch at once.
 */
const REVOKE_RETRY_MS = 100;

/** A read in flight that is trying to acquire a key. */
interface Attempt {
  /**
   * The revision at which the key was revoked or its leasing key deleted during the attempt, or 0 if neither happened.
   */
  revokedRevision: number;
}

export class LeasingKv implements KvLayer {
  readonly #options: LeasingOptions;
  readonly #below: NewestHeader;
  readonly #leasing: KeyNamespace;
  readonly #cache = new LeaseCache();
  readonly #session: LeasingSession;
  readonly #attempts = new Map<string, Set<Attempt>>();
  readonly #givenUp: GivenUpKeys;

  constructor(options: LeasingOptions) {
    this.#options = options;
    this.#below = new NewestHeader(options.below);
    this.#leasing = new KeyNamespace(utf8(options.prefix));
    this.#givenUp = new GivenUpKeys(options.clock, options.backoffMs);
    this.#session = new LeasingSession(
      { ...options, leasing: this.#leasing, ttlSeconds: SESSION_TTL_SECONDS },
      {
        onRevoked: (key, revision) => void this.#giveUp(key, revision),
        onReleased: (key, revision) => {
          this.#invalidateAttempts(key, revision);
          if ((this.#cache.get(key)?.revision ?? revision) < revision) this.#cache.evict(key);
        },
        onRenewed: () =>
          void this.#below.refresh(this.#leasing.bytes, () => this.#session.end("the cluster's revision went back")),
        onLost: () => {
          this.#cache.clear();
          this.#below.forget();
        },
      },
    );
  }

  /** Runs the leasing session, which lets the proxy acquire keys. Resolves when the client is closed. */
  run(): Promise<void> {
    return this.#session.run();
  }

  async range(request: RangeRequest, scope: CallScope): Promise<RangeResponse> {
    const isPlain = request.rangeEnd.length === 0 && request.revision === 0 && request.key.length > 0;
    const { leaseId } = this.#session;
    if (!isPlain || leaseId === undefined) return this.#below.range(request, scope);
    const key = latin1(request.key);
    const owned = this.#cache.get(key);
    if (owned?.token === scope.token && owned.writers === 0)
      return responseFrom({ kv: owned.kv, header: this.#below.atLeast(owned.header) }, request);
    if (owned !== undefined || request.serializable || !this.#givenUp.mayAcquire(key))
      return this.#below.range(request, scope);
    return (await this.#acquire(key, leaseId, request, scope)) ?? this.#below.range(request, scope);
  }

  async put(request: PutRequest, scope: CallScope): Promise<PutResponse> {
    const operation = RequestOp.create({ requestPut: request });
    const { reply, owned } = await this.#write([operation], [operation], scope);
    const isKnown = request.lease === 0n && !request.ignoreLease && !request.ignoreValue;
    for (const each of owned)
      if (!isKnown || each.token !== scope.token || !noteWrite(each, reply.header!, request))
        void this.#giveUpOwn(each);
    for (const each of owned) unlock(each);
    return { ...reply.responses[0]!.responsePut!, header: reply.header };
  }

  async deleteRange(request: DeleteRangeRequest, scope: CallScope): Promise<DeleteRangeResponse> {
    const operation = RequestOp.create({ requestDeleteRange: request });
    const { reply, owned } = await this.#write([operation], [operation], scope);
    const response = reply.responses[0]!.responseDeleteRange!;
    // Give deleted keys up. Otherwise short-lived keys would leave leasing keys in the cluster, and cache entries here,
    // for as long as the proxy runs.
    for (const each of owned) {
      void this.#giveUpOwn(each);
      unlock(each);
    }
    return { ...response, header: reply.header };
  }

  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    const writes = writesOf([...request.success, ...request.failure]);
    if (writes.length === 0) return this.#below.txn(request, scope);
    // Nest the transaction only if necessary: its operations and the ownership checks then count together against the
    // cluster's --max-txn-ops.
    const isNested = request.compare.length > 0 || request.failure.length > 0;
    const operations = isNested ? [RequestOp.create({ requestTxn: request })] : request.success;
    const { reply, owned } = await this.#write(operations, writes, scope);
    for (const each of owned) {
      void this.#giveUpOwn(each);
      unlock(each);
    }
    return isNested ? { ...reply.responses[0]!.responseTxn!, header: reply.header } : reply;
  }

  compact(request: CompactionRequest, scope: CallScope): Promise<CompactionResponse> {
    return this.#below.compact(request, scope);
  }

  /**
   * Reads a key and tries to acquire it in the same transaction. Returns the read's response, or undefined if the
   * transaction failed with an error.
   */
  async #acquire(
    key: string,
    leaseId: bigint,
    request: RangeRequest,
    scope: CallScope,
  ): Promise<RangeResponse | undefined> {
    const leasingKey = this.#leasing.key(request.key);
    const read = RequestOp.create({ requestRange: RangeRequest.create({ key: request.key }) });
    const attempt: Attempt = { revokedRevision: 0 };
    const attempts = this.#attempts.get(key) ?? new Set();
    this.#attempts.set(key, attempts.add(attempt));
    let reply: TxnResponse;
    try {
      reply = await this.#below.txn(
        TxnRequest.create({
          compare: [createdAt(leasingKey, 0), noLease(request.key)],
          success: [read, RequestOp.create({ requestPut: PutRequest.create({ key: leasingKey, lease: leaseId }) })],
          failure: [read, RequestOp.create({ requestRange: RangeRequest.create({ key: leasingKey }) })],
        }),
        scope,
      );
    } catch {
      // The client may lack permission for the leasing key, or the lease may have expired. Fall back to a plain read.
      return undefined;
    } finally {
      attempts.delete(attempt);
      if (attempts.size === 0) this.#attempts.delete(key);
    }
    const header = reply.header!;
    const [kv] = reply.responses[0]!.responseRange!.kvs;
    const isOurs = reply.succeeded && attempt.revokedRevision < header.revision;
    if (isOurs && this.#session.leaseId === leaseId)
      return responseFrom(this.#cache.add(key, scope.token, header, kv), request);
    // A leasing key on our own lease is a leftover, unless a concurrent read has just acquired it. Delete it instead of
    // reusing it, because an earlier delete of it may still be in flight.
    const isLeftOver = reply.responses[1]!.responseRange?.kvs[0]?.lease === leaseId;
    if (isLeftOver && this.#cache.get(key) === undefined && !this.#attempts.has(key))
      void this.#giveUp(key, header.revision);
    return responseFrom({ header, kv }, request);
  }

  /**
   * Executes the operations once no other proxy owns the keys that they write. Returns the written keys that this proxy
   * owns, still locked. The caller must unlock them.
   */
  async #write(
    operations: RequestOp[],
    writes: readonly RequestOp[],
    scope: CallScope,
  ): Promise<{ readonly reply: TxnResponse; readonly owned: readonly OwnedKey[] }> {
    const ranges = writes.map((write) => rangeOf(write, this.#leasing));
    for (;;) {
      const limits = new Map<KeyRange, number>();
      for (const range of ranges)
        if (range.rangeEnd.length > 0) limits.set(range, await this.#revokeWithin(range, scope));
      const owned = [...new Set(ranges.flatMap((range) => this.#ownedWithin(range)))];
      owned.forEach(lock);
      const guards = ranges.map((range) =>
        createdBefore(range.leasing, (limits.get(range) ?? this.#cache.get(range.start)?.revision ?? 0) + 1),
      );
      const failure = ranges.map(({ leasing }) => RequestOp.create({ requestRange: RangeRequest.create(leasing) }));
      let reply: TxnResponse;
      try {
        const guarded = TxnRequest.create({ compare: guards, success: operations, failure });
        reply = await this.#below.txn(guarded, scope);
      } catch (error) {
        // Without a response, the write's outcome is unknown, so drop the cached values.
        for (const { key } of owned) this.#cache.evict(key);
        owned.forEach(unlock);
        throw error;
      }
      if (reply.succeeded) return { reply, owned };
      owned.forEach(unlock);
      for (const { responseRange } of reply.responses)
        await this.#revokeAllUnlessOwned(responseRange?.kvs ?? [], scope);
    }
  }

  async #revokeAllUnlessOwned(kvs: readonly KeyValue[], scope: CallScope): Promise<void> {
    for (let i = 0; i < kvs.length; i += REVOKED_AT_ONCE)
      await Promise.all(kvs.slice(i, i + REVOKED_AT_ONCE).map((kv) => this.#revokeUnlessOwned(kv, scope)));
  }

  /** Revokes a leasing key that blocks a write, unless this proxy currently owns it. */
  async #revokeUnlessOwned(kv: KeyValue, scope: CallScope): Promise<void> {
    const key = latin1(this.#leasing.strip(kv.key));
    const owned = this.#cache.get(key);
    const isOurs = kv.lease === this.#session.leaseId;
    if (owned !== undefined && isOurs && kv.createRevision <= owned.revision) return;
    this.#cache.evict(key);
    await this.#revoke(kv, scope);
  }

  /**
   * Makes other proxies give up their keys in a range. Returns the highest create revision among the range's leasing
   * keys, including our own.
   */
  async #revokeWithin({ leasing }: KeyRange, scope: CallScope): Promise<number> {
    const { kvs } = await this.#below.range(RangeRequest.create(leasing), scope);
    await this.#revokeAllUnlessOwned(kvs, scope);
    return kvs.reduce((newest, { createRevision }) => Math.max(newest, createRevision), 0);
  }

  /** Revokes a leasing key, and resolves when it has been deleted. */
  async #revoke(kv: KeyValue, scope: CallScope): Promise<void> {
    const key = latin1(this.#leasing.strip(kv.key));
    if (kv.lease === this.#session.leaseId) {
      await this.#giveUp(key, kv.modRevision);
      return;
    }
    // Write REVOKE even if it is already there, to get a fresh revision to watch from. The earlier one may be
    // compacted.
    const putRevoke = PutRequest.create({ key: kv.key, value: utf8(REVOKE), ignoreLease: true });
    const request = TxnRequest.create({
      compare: [createdAt(kv.key, kv.createRevision)],
      success: [RequestOp.create({ requestPut: putRevoke })],
    });
    for (;;) {
      const { succeeded, header } = await this.#below.txn(request, scope);
      if (!succeeded || (await untilDeleted(this.#options.start, kv.key, header!.revision, scope))) return;
      await sleep(this.#options.clock, REVOKE_RETRY_MS);
    }
  }

  /** Drops the cached value, and deletes the leasing key if it was created at or before `revision`. */
  async #giveUp(key: string, revision: number): Promise<void> {
    this.#invalidateAttempts(key, revision);
    this.#cache.evict(key);
    this.#givenUp.add(key);
    const leasingKey = this.#leasing.key(latin1Bytes(key));
    const request = TxnRequest.create({
      compare: [createdBefore({ key: leasingKey, rangeEnd: new Uint8Array(0) }, revision + 1)],
      success: [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: leasingKey }) })],
    });
    await this.#session.retryUntilDone(() => this.#below.txn(request, ownScope()));
  }

  #invalidateAttempts(key: string, revision: number): void {
    for (const attempt of this.#attempts.get(key) ?? [])
      attempt.revokedRevision = Math.max(attempt.revokedRevision, revision);
  }

  #giveUpOwn(owned: OwnedKey): Promise<void> {
    return this.#giveUp(owned.key, owned.revision);
  }

  #ownedWithin({ start, end, rangeEnd }: KeyRange): OwnedKey[] {
    if (rangeEnd.length > 0) return this.#cache.within(start, end);
    const owned = this.#cache.get(start);
    return owned === undefined ? [] : [owned];
  }
}
