/**
 * Expiry of leases on the leader, and their checkpoints: both through raft (etcd server/etcdserver/server.go, revokeExpiredLeases).
 *
 * DIVERGES: what one leader found is proposed in its own term or not at all. etcd passes it on to the next leader, which may have renewed the lease. And only while
 * the lease is that one: whoever revokes it and grants the ID again would lose the new one, and its keys. That is judged by what is applied: a revocation and a
 * grant that still wait in the log are not seen.
 */
import { idHex } from "../../base/bytes.ts";
import { RequestField } from "../../core/apply/raft-request.ts";
import { StateType } from "../../core/raft/state-type.ts";
import { LeaseCheckpointRequest, LeaseRevokeRequest } from "../../proto/generated/rpc.ts";
import type { MemberHost } from "../member-host.ts";
import type { PendingRequest } from "../raft/pending-requests.ts";

/** How often to look. */
export const LEASE_TICK_MS = 500;
/** Of the leases that one look found. Those found later do not wait for them: the lessor would name them again only after 3 s. */
const REVOKES_IN_FLIGHT_MAX = 16;

export class LeaseExpiry {
  readonly #member: MemberHost;

  constructor(member: MemberHost) {
    this.#member = member;
  }

  tick(): void {
    const { isLeader, state, clock, proposer } = this.#member;
    if (!isLeader) return;
    const now = clock.now();
    const term = this.#termLed;
    if (term === 0) return;
    const expired = state.lessor.tick(now);
    if (expired.length > 0) void this.#revoke(expired, term);
    for (;;) {
      const checkpoints = state.lessor.checkpoints.due(now);
      if (checkpoints.length === 0) return;
      const request = LeaseCheckpointRequest.encode({ checkpoints });
      const pending = this.#inTerm(term, () => undefined);
      proposer.propose(RequestField.LeaseCheckpoint, request, this.#member.state.auth.rootInfo(), pending);
    }
  }

  /** The term that this member leads as raft has it now; 0: none. */
  get #termLed(): number {
    const { hardState, softState } = this.#member.node.basicStatus();
    return softState.raftState === StateType.StateLeader ? hardState.term : 0;
  }

  /** A request that is no longer wanted once the term is over. */
  #inTerm(term: number, settle: PendingRequest["settle"], span?: PendingRequest["span"]): PendingRequest {
    const isOver = (): boolean => this.#termLed !== term;
    return {
      get abandoned() {
        return isOver();
      },
      settle,
      span,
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
    const queue = ids.slice();
    for (let i = 0; i < REVOKES_IN_FLIGHT_MAX; i++) this.#revokeNext(queue, term);
  }

  #revokeNext(queue: bigint[], term: number): void {
    const { clock, logger, metrics, proposer, isStopping, state } = this.#member;
    let id = queue.pop();
    while (id !== undefined && state.lessor.lookup(id)?.expired(clock.now()) !== true) id = queue.pop();
    if (id === undefined || isStopping || this.#termLed !== term) return;
    const span = this.#member.tracer?.root("lease_revoke", ["id", id]);
    const pending = this.#inTerm(
      term,
      (_response, error) => {
        span?.end();
        if (error === undefined) metrics.leasesExpired++;
        else if (error.kind !== "LeaseNotFound") {
          const lease = BigInt.asUintN(64, id).toString(16).padStart(16, "0");
          logger.warn("failed to revoke lease", { "lease-id": lease, error: error.message });
        }
        this.#revokeNext(queue, term);
      },
      span,
    );
    const request = LeaseRevokeRequest.encode({ id });
    proposer.propose(RequestField.LeaseRevoke, request, this.#member.state.auth.rootInfo(), pending);
  }
}
