/**
 * Expiry of leases on the leader, and their checkpoints: both through raft (etcd server/etcdserver/server.go,
 * revokeExpiredLeases).
 *
 * DIVERGES: what one leader found is proposed in its own term or not at all. etcd passes it on to the next leader,
 * which may have renewed the lease. And only while the lease is that one: whoever revokes it and grants the ID again
 * would lose the new one, and its keys. That is judged when the revocation or the checkpoint enters the log, by what is
 * applied and by the entries before it.
 */
import { idHex } from "../../base/bytes.ts";
import { goDurationTextMs } from "../../base/go/go-duration.ts";
import { RaftRequestReader, RequestField } from "../../core/apply/raft-request.ts";
import type { Lease } from "../../core/lease/lease.ts";
import type { RawNode } from "../../core/raft/raw-node.ts";
import { StateType } from "../../core/raft/state-type.ts";
import { EntryType } from "../../core/raft/types.ts";
import {
  type LeaseCheckpoint,
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
} from "../../proto/generated/rpc.ts";
import type { MemberHost } from "../member/member-host.ts";
import type { PendingRequest } from "../member/raft/pending-requests.ts";

/**
 * Of the leases that one look found. Those found later do not wait for them: the lessor would name them again only
 * after 3 s.
 */
const REVOKES_IN_FLIGHT_MAX = 16;

/** The expired leases that one look found. */
interface Round {
  readonly term: number;
  readonly queue: bigint[];
  readonly regrants: PendingRegrants;
}

export class LeaseExpiry {
  readonly #member: MemberHost;
  /** Expired leases that wait for the grant at this place of the log. */
  readonly #spared: WeakMap<Lease, { readonly term: number; readonly index: number }>;

  constructor(member: MemberHost) {
    this.#member = member;
    this.#spared = new WeakMap();
  }

  tick(): void {
    const { isLeader, follower, state, clock, leaseClock, logger } = this.#member;
    const now = leaseClock.at(clock.now());
    const pausedMs = leaseClock.takePausedMs();
    if (pausedMs > 0)
      logger.warn("the member did not run for a while; this pause does not count against leases", {
        paused: goDurationTextMs(Math.round(pausedMs)),
      });
    if (!isLeader || follower !== undefined) return;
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
   * If one of their leases is replaced, all are left out: until their next checkpoints, a new leader would only give
   * them more time.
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

  /** The term that this member leads as raft has it now; 0: none. */
  get #termLed(): number {
    const { hardState, softState } = this.#member.node.basicStatus();
    return softState.raftState === StateType.StateLeader ? hardState.term : 0;
  }

  /** A request that is no longer wanted once the term is over. */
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

  /** Whether the lease has expired, and need not wait for entries that would replace it. */
  #isDue(id: bigint, { regrants, term }: Round): boolean {
    const { appliedIndex, clock, leaseClock, state } = this.#member;
    const lease = state.lessor.lookup(id);
    if (lease?.expired(leaseClock.at(clock.now())) !== true) return false;
    const spared = this.#spared.get(lease);
    // Once: if it outlives those entries they were refused, and whoever sent them could keep it alive with more.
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
 * Leases that a leader's log revokes and then grants again, in entries that are not applied yet. A revocation or a
 * checkpoint behind those would hit the new lease.
 *
 * Each entry is read once and nothing is forgotten, so an instance serves one round of expiry or of checkpoints within
 * one term. It may name a lease whose revocation or grant will be refused.
 */
export class PendingRegrants {
  readonly #node: RawNode;
  readonly #reader: RaftRequestReader;
  readonly #revoked: Set<bigint>;
  readonly #grantIndexes: Map<bigint, number>;
  #lastReadIndex: number;

  constructor(node: RawNode) {
    this.#node = node;
    this.#reader = new RaftRequestReader();
    this.#revoked = new Set();
    this.#grantIndexes = new Map();
    this.#lastReadIndex = 0;
  }

  /**
   * The index of the newest such grant, if there is one. Looks at the log from behind `appliedIndex` to its present
   * end.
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
