/**
 * Linearizable reads from memory (etcd client/v3/leasing, --experimental-leasing-prefix): the first read of a key makes
 * it this proxy's own, by a leasing key `<prefix><key>` with the session's lease. Whoever else wants to write the key
 * writes REVOKE into the leasing key and waits until its owner has forgotten the value and deleted it. Every write goes
 * through a transaction that checks that nobody else owns the key.
 *
 * ```
 *   read    if create(lk) = 0 and lease(k) = 0   then get k, put lk ""          else get k, get lk
 *   write   if create(lk) <= own revision        then put k                     else get lk -> revoke its owner, again
 *   revoke  if create(lk) = seen                 then put lk "REVOKE"           and wait for its deletion
 * ```
 *
 * A value is given from memory only to the token that it was read with, and only while the lease certainly lives.
 * Writes in transactions and of keys with leases give the key up: what it is then is not known here. So do deletions,
 * and puts with another token.
 */
import { latin1, latin1Bytes, utf8 } from "../../base/bytes.ts";
import { sleep } from "../../io/clock.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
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
} from "../../proto/generated/rpc.ts";
import { type CallScope, ownScope } from "../call-scope.ts";
import { KeyNamespace } from "../kv/key-namespace.ts";
import type { KvLayer } from "../kv/kv-layer.ts";
import { writesOf } from "../kv/txn-writes.ts";
import { GivenUpKeys } from "./given-up-keys.ts";
import { answerFrom, LeaseCache, lock, noteWrite, type OwnedKey, unlock } from "./lease-cache.ts";
import { createdAt, createdBefore, type KeyRange, noLease, rangeOf } from "./leasing-requests.ts";
import { LeasingSession, type LeasingSessionOptions, REVOKE } from "./leasing-session.ts";
import { NewestHeader } from "./newest-header.ts";
import { untilDeleted } from "./until-deleted.ts";

export interface LeasingOptions extends Omit<LeasingSessionOptions, "leasing" | "ttlSeconds"> {
  readonly below: KvLayer;
  readonly prefix: string;
  /**
   * A key that somebody wanted is left alone for so long; default 2000. Longer when it is wanted again soon after it
   * was read again.
   */
  readonly backoffMs?: number;
}

const SESSION_TTL_SECONDS = 60;
/**
 * Leasing keys that are asked for together. One after the other, the first would be owned again before the last is
 * free.
 */
const REVOKED_AT_ONCE = 100;
/** Before an owner is asked again, which is a write: a member without a leader refuses the watch at once. */
const REVOKE_RETRY_MS = 100;

/** A read that is about to own a key. */
interface Attempt {
  /** The key was asked for, or its leasing key deleted, at this revision; 0: neither. */
  revokedRevision: number;
}

export class LeasingKv implements KvLayer {
  readonly #options: LeasingOptions;
  readonly #below: NewestHeader;
  readonly #leasing: KeyNamespace;
  readonly #cache: LeaseCache;
  readonly #session: LeasingSession;
  readonly #attempts: Map<string, Set<Attempt>>;
  readonly #givenUp: GivenUpKeys;

  constructor(options: LeasingOptions) {
    this.#options = options;
    this.#below = new NewestHeader(options.below);
    this.#leasing = new KeyNamespace(utf8(options.prefix));
    this.#cache = new LeaseCache();
    this.#attempts = new Map();
    this.#givenUp = new GivenUpKeys(options.clock, options.backoffMs);
    this.#session = new LeasingSession(
      { ...options, leasing: this.#leasing, ttlSeconds: SESSION_TTL_SECONDS },
      {
        onRevoked: (key, revision) => void this.#giveUp(key, revision),
        onReleased: (key, revision) => {
          this.#spoilAttempts(key, revision);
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

  /** Begins to own keys; resolves when the client is closed. */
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
      return answerFrom({ kv: owned.kv, header: this.#below.atLeast(owned.header) }, request);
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
    // Keys that come and go would leave their leasing keys in the cluster, and themselves here, for as long as the
    // proxy runs.
    for (const each of owned) {
      void this.#giveUpOwn(each);
      unlock(each);
    }
    return { ...response, header: reply.header };
  }

  async txn(request: TxnRequest, scope: CallScope): Promise<TxnResponse> {
    const writes = writesOf([...request.success, ...request.failure]);
    if (writes.length === 0) return this.#below.txn(request, scope);
    // Nested, its operations and the guards of its writes count together against the cluster's --max-txn-ops.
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

  /** The answer, and the key is ours from now on; undefined when it cannot be had. */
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
      // A client that may not touch the leasing key, or a lease that is gone: the read is made as if there were no
      // leasing.
      return undefined;
    } finally {
      attempts.delete(attempt);
      if (attempts.size === 0) this.#attempts.delete(key);
    }
    const header = reply.header!;
    const [kv] = reply.responses[0]!.responseRange!.kvs;
    const isOurs = reply.succeeded && attempt.revokedRevision < header.revision;
    if (isOurs && this.#session.leaseId === leaseId)
      return answerFrom(this.#cache.add(key, scope.token, header, kv), request);
    // Left over, unless another read has just made it ours. Not taken up again: a deletion of it may still be on its
    // way.
    const isLeftOver = reply.responses[1]!.responseRange?.kvs[0]?.lease === leaseId;
    if (isLeftOver && this.#cache.get(key) === undefined && !this.#attempts.has(key))
      void this.#giveUp(key, header.revision);
    return answerFrom({ header, kv }, request);
  }

  /**
   * Does the operations once nobody else owns what they write. The owned keys among it are locked: the caller unlocks
   * them.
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
        // Without an answer nobody knows whether it was done.
        for (const { key } of owned) this.#cache.evict(key);
        owned.forEach(unlock);
        throw error;
      }
      if (reply.succeeded) return { reply, owned };
      owned.forEach(unlock);
      for (const { responseRange } of reply.responses) await this.#takeAllAway(responseRange?.kvs ?? [], scope);
    }
  }

  async #takeAllAway(kvs: readonly KeyValue[], scope: CallScope): Promise<void> {
    for (let i = 0; i < kvs.length; i += REVOKED_AT_ONCE)
      await Promise.all(kvs.slice(i, i + REVOKED_AT_ONCE).map((kv) => this.#takeAway(kv, scope)));
  }

  /** A leasing key that stands in the way of a write, unless it is our own. */
  async #takeAway(kv: KeyValue, scope: CallScope): Promise<void> {
    const key = latin1(this.#leasing.strip(kv.key));
    const owned = this.#cache.get(key);
    const isOurs = kv.lease === this.#session.leaseId;
    if (owned !== undefined && isOurs && kv.createRevision <= owned.revision) return;
    this.#cache.evict(key);
    await this.#revoke(kv, scope);
  }

  /** Makes the others give up their keys of a range. The revision of the newest leasing key there, of ours too. */
  async #revokeWithin({ leasing }: KeyRange, scope: CallScope): Promise<number> {
    const { kvs } = await this.#below.range(RangeRequest.create(leasing), scope);
    await this.#takeAllAway(kvs, scope);
    return kvs.reduce((newest, { createRevision }) => Math.max(newest, createRevision), 0);
  }

  /** Resolves when the leasing key is gone. */
  async #revoke(kv: KeyValue, scope: CallScope): Promise<void> {
    const key = latin1(this.#leasing.strip(kv.key));
    if (kv.lease === this.#session.leaseId) {
      await this.#giveUp(key, kv.modRevision);
      return;
    }
    // Also if it was asked before: that revision may be compacted.
    const ask = PutRequest.create({ key: kv.key, value: utf8(REVOKE), ignoreLease: true });
    const request = TxnRequest.create({
      compare: [createdAt(kv.key, kv.createRevision)],
      success: [RequestOp.create({ requestPut: ask })],
    });
    for (;;) {
      const { succeeded, header } = await this.#below.txn(request, scope);
      if (!succeeded || (await untilDeleted(this.#options.start, kv.key, header!.revision, scope))) return;
      await sleep(this.#options.clock, REVOKE_RETRY_MS);
    }
  }

  /** Forgets the value and deletes the leasing key that was there at the revision. */
  async #giveUp(key: string, revision: number): Promise<void> {
    this.#spoilAttempts(key, revision);
    this.#cache.evict(key);
    this.#givenUp.add(key);
    const leasingKey = this.#leasing.key(latin1Bytes(key));
    const request = TxnRequest.create({
      compare: [createdBefore({ key: leasingKey, rangeEnd: new Uint8Array(0) }, revision + 1)],
      success: [RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: leasingKey }) })],
    });
    await this.#session.insist(() => this.#below.txn(request, ownScope()));
  }

  #spoilAttempts(key: string, revision: number): void {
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
