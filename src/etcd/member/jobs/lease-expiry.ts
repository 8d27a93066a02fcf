/**
 * The leader's lease expiry and lease checkpoints, both proposed through Raft (etcd server/etcdserver/server.go,
 * revokeExpiredLeases).
 *
 * DIVERGES: a leader proposes an expiry only in the term in which it detected it. etcd forwards the proposal to the
 * next leader, which may have renewed the lease.
 *
 * DIVERGES: a revocation or checkpoint is dropped if its lease ID has been revoked and granted again. Otherwise the
 * client would lose the new lease and its keys. This is checked as the proposal enters the Raft log, against the
 * applied state and the unapplied entries before it.
 */
import { idHex } from "../../../base/bytes.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import {
  type LeaseCheckpoint,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { RawNode } from "../../raft/raw-node.ts";
import { StateType } from "../../raft/state-type.ts";
import { EntryType } from "../../raft/types.ts";
import { RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import type { Lease } from "../../state/lease/lease.ts";
import type { MemberHost } from "../member-host.ts";
import type { PendingRequest } from "../raft/pending-requests.ts";

/**
 * The maximum number of concurrent revocations for the leases found in one tick. Each tick has its own limit, and does
 * not wait for earlier ticks: if a tick's leases were skipped, the lessor would report them again only after 3 s.
 */
const REVOKES_IN_FLIGHT_MAX = 16;

/** The expired leases that one tick found. */
interface Round {
  readonly term: number;
  readonly queue: bigint[];
  readonly regrants: PendingRegrants;
}

type LeaseExpiryHost = Pick<
  MemberHost,
  | "appliedIndex"
  | "clock"
  | "features"
  | "isLeader"
  | "isStopping"
  | "leadership"
  | "leaseClock"
  | "logger"
  | "memberId"
  | "metrics"
  | "node"
  | "proposer"
  | "state"
  | "tracer"
>;

export class LeaseExpiry {
  readonly #member: LeaseExpiryHost;
  /** Expired leases whose revocation waits for a pending grant of the same ID, with that grant's term and index. */
  readonly #spared = new WeakMap<Lease, { readonly term: number; readonly index: number }>();

  constructor(member: LeaseExpiryHost) {
    this.#member = member;
  }

  tick(): void {
    const { isLeader, features, state, clock, leaseClock, logger } = this.#member;
    const now = leaseClock.at(clock.now());
    const pausedMs = leaseClock.takePausedMs();
    if (pausedMs > 0)
      logger.warn("the member did not run for a while; this pause does not count against leases", {
        paused: goDurationTextMs(Math.round(pausedMs)),
      });
    if (!isLeader || features.source !== undefined) return;
    const term = this.#termLed;
    if (term === 0) return;
    const expired = state.lessor.tick(now);
    if (expired.length > 0) void this.#revoke(expired, term);
    const regrants = new PendingRegrants(this.#member.node);
    for (;;) {
      const checkpoints = state.lessor.checkpoints.due(now);
      if (checkpoints.length === 0) return;
      this.#checkpoint(checkpoints, term, regrants);
    }
  }

  /**
   * Proposes checkpoints. If any of their lease IDs has been granted again, the whole batch is dropped. That is safe:
   * until the next checkpoint, a new leader would merely give these leases more time.
   */
  #checkpoint(checkpoints: readonly LeaseCheckpoint[], term: number, regrants: PendingRegrants): void {
    const member = this.#member;
    const { auth, lessor } = member.state;
    const leases = checkpoints.map(({ id }) => lessor.lookup(id)!);
    const isReplaced = (lease: Lease): boolean =>
      lessor.lookup(lease.id) !== lease || regrants.indexOf(lease.id, member.appliedIndex) !== undefined;
    const pending = this.#inTerm(term, {
      goesFirst: true,
      call: {
        get cancelled() {
          return leases.some(isReplaced);
        },
      },
      settle: () => undefined,
    });
    const request = LeaseCheckpointRequest.encode({ checkpoints });
    member.proposer.propose(RequestField.LeaseCheckpoint, request, auth.rootInfo(), pending);
  }

  /** The current Raft term if this member is the leader, or else 0. */
  get #termLed(): number {
    const { hardState, softState } = this.#member.node.basicStatus();
    return softState.raftState === StateType.StateLeader ? hardState.term : 0;
  }

  /** Wraps a proposal so that it is abandoned once this member is no longer the leader of `term`. */
  #inTerm(term: number, request: PendingRequest): PendingRequest {
    const isOver = (): boolean => this.#termLed !== term;
    return {
      get abandoned() {
        return isOver();
      },
      ...request,
    };
  }

  async #revoke(ids: readonly bigint[], term: number): Promise<void> {
    const { logger, memberId } = this.#member;
    if (!(await this.#member.leadership.confirm())) {
      logger.warn("Ignore the lease revoking request because current member isn't a leader", {
        "local-member-id": idHex(memberId),
      });
      return;
    }
    const round = { term, queue: ids.slice(), regrants: new PendingRegrants(this.#member.node) };
    for (let i = 0; i < REVOKES_IN_FLIGHT_MAX; i++) this.#revokeNext(round);
  }

  /** Returns true if the lease has expired, and no unapplied entries would revoke it and grant its ID again. */
  #isDue(id: bigint, { regrants, term }: Round): boolean {
    const { appliedIndex, clock, leaseClock, state } = this.#member;
    const lease = state.lessor.lookup(id);
    if (lease?.expired(leaseClock.at(clock.now())) !== true) return false;
    const spared = this.#spared.get(lease);
    // A revocation is deferred while unapplied entries would grant the lease's ID again, but only once per term. If the
    // lease survives those entries, they were rejected, and their sender could otherwise keep it alive by sending more.
    if (spared?.term === term) return appliedIndex >= spared.index;
    const index = regrants.indexOf(id, appliedIndex);
    if (index !== undefined) this.#spared.set(lease, { term, index });
    return index === undefined;
  }

  #revokeNext(round: Round): void {
    const { logger, metrics, proposer, isStopping, state, tracer } = this.#member;
    if (isStopping || this.#termLed !== round.term) return;
    let id = round.queue.pop();
    while (id !== undefined && !this.#isDue(id, round)) id = round.queue.pop();
    if (id === undefined) return;
    const span = tracer?.root("lease_revoke", ["id", id]);
    const isDue = (): boolean => this.#isDue(id, round);
    const pending = this.#inTerm(round.term, {
      span,
      goesFirst: true,
      call: {
        get cancelled() {
          return !isDue();
        },
      },
      settle: (_response, error) => {
        span?.end();
        if (error === undefined) metrics.leasesExpired++;
        else if (error.kind !== "LeaseNotFound" && error.kind !== "Canceled") {
          const lease = BigInt.asUintN(64, id).toString(16).padStart(16, "0");
          logger.warn("failed to revoke lease", { "lease-id": lease, error: error.message });
        }
        this.#revokeNext(round);
      },
    });
    proposer.propose(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), state.auth.rootInfo(), pending);
  }
}

/**
 * Finds leases that unapplied entries in the leader's Raft log revoke and then grant again. A revocation or checkpoint
 * appended after those entries would affect the new lease.
 *
 * Each entry is decoded once and results are never discarded, so an instance is valid for only one round of expiry or
 * checkpoints, within one term. It may report a lease whose revocation or grant will be rejected.
 */
export class PendingRegrants {
  readonly #node: RawNode;
  readonly #reader = new RaftRequestReader();
  readonly #revoked = new Set<bigint>();
  readonly #grantIndexes = new Map<bigint, number>();
  #lastReadIndex = 0;

  constructor(node: RawNode) {
    this.#node = node;
  }

  /**
   * Returns the index of the latest grant of `id` that follows a revocation, if any. Scans the entries after
   * `appliedIndex`.
   */
  indexOf(id: bigint, appliedIndex: number): number | undefined {
    for (const { index, type, data } of this.#node.entriesAfter(Math.max(appliedIndex, this.#lastReadIndex))) {
      if (type === EntryType.EntryNormal) this.#read(data, index);
      this.#lastReadIndex = index;
    }
    return this.#grantIndexes.get(id);
  }

  #read(payload: Uint8Array, index: number): void {
    this.#reader.read(payload);
    const { field, start, end } = this.#reader;
    if (field === RequestField.LeaseRevoke) this.#revoked.add(LeaseRevokeRequest.decode(payload, start, end).id);
    else if (field === RequestField.LeaseGrant) {
      const { id } = LeaseGrantRequest.decode(payload, start, end);
      if (this.#revoked.has(id)) this.#grantIndexes.set(id, index);
    }
  }
}
