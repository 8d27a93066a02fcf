/**
 * Proposes again what an earlier leader has lost, so that callers do not wait for the request timeout.
 *
 * A proposal carries the term in which it was submitted, and can commit only as an entry of that term
 * (`proposal-queue.ts`). Terms never decrease along the log. So once this member has applied an entry of a later term,
 * a proposal that is still pending will never commit, and its second copy is the only one. A snapshot breaks this
 * argument, because it may contain the first copy.
 *
 * DIVERGES: in etcd these requests time out after 7 s (ADR 0070).
 */
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { PendingRequests } from "./pending-requests.ts";
import type { Proposer } from "./proposer.ts";
import type { RaftDriver } from "./raft-driver.ts";

interface LostProposalsParts {
  readonly clock: Clock;
  readonly driver: Pick<RaftDriver, "propose">;
  readonly pending: PendingRequests;
  readonly proposer: Pick<Proposer, "failed">;
}

export class LostProposals {
  readonly #parts: LostProposalsParts;
  #appliedTerm = 0;

  constructor(parts: LostProposalsParts) {
    this.#parts = parts;
  }

  /** Call after entries or a snapshot were applied, with the term of the last entry. */
  applied(term: number): void {
    if (term <= this.#appliedTerm) return;
    this.#appliedTerm = term;
    const { clock, driver, pending, proposer } = this.#parts;
    for (const slot of pending.submittedBefore(term)) {
      const { id, data, request } = slot;
      slot.term = 0;
      if (data !== undefined) driver.propose(data, id, request.goesFirst);
      else if (pending.fail(id, clock.now(), etcdError("TimeoutDueToLeaderFail"))) proposer.failed++;
    }
  }

  /** Call before a snapshot is applied. No proposal that has been submitted so far is proposed again. */
  snapshotReceived(): void {
    for (const slot of this.#parts.pending.submittedBefore(Number.POSITIVE_INFINITY)) slot.data = undefined;
  }
}
