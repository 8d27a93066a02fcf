/**
 * Rejects a write before it is proposed if its response would not fit in the member's free memory (ADR 0063). The
 * member may lag, so the first estimate is only a filter. A second estimate, after a linearizable read, decides.
 *
 * DIVERGES: etcd builds every response, even if it then runs out of memory.
 */

import { etcdError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import type { LongJobs } from "../../../base/io/long-jobs.ts";
import type { RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import type { Member } from "../../member/member.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import type { Refusal } from "../../state/auth/access-checks.ts";
import { type AuthInfo, NO_AUTH_INFO } from "../../state/auth/auth-info.ts";
import { refuseTxn } from "../../state/auth/request-permission.ts";
import { estimateResponse, requestsValues, unproposedRefusal } from "../../state/kv/response-estimate.ts";
import { checkOps } from "../../state/kv/txn.ts";
import { flatOps, pathOf } from "../../state/kv/txn-path.ts";
import { SCANNED_PER_LIVE_KEY } from "../../state/mvcc/live-entries.ts";
import type { Steps } from "../../state/mvcc/staged-write.ts";

/** The maximum size of the protobuf tag and length before each KeyValue. */
const FIELD_BYTES_MAX = 6;

export type ResponseCheckHost = Pick<Member, "config" | "isStopping" | "linearizableRead" | "state">;

export class ResponseCheck {
  readonly #member: ResponseCheckHost;
  readonly #jobs: LongJobs;

  constructor(member: ResponseCheckHost, jobs: LongJobs) {
    this.#member = member;
    this.#jobs = jobs;
  }

  /**
   * Returns undefined if the write may be proposed immediately. Otherwise returns a promise that resolves when it may
   * be proposed, or rejects if it may not.
   */
  check(txn: TxnRequest, identity: AuthInfo | undefined, call: RequestCall | undefined): Promise<void> | undefined {
    const { store, memory } = this.#member.state;
    const branches = [allOps(txn.success), allOps(txn.failure)];
    const storeBytes = store.usage.liveBytes + FIELD_BYTES_MAX * store.index.liveKeys;
    const suspects = branches.filter((ops) => ops.filter(requestsValues).length * storeBytes > memory.responseBytesMax);
    // Skip the check for a caller without permission, who must not learn any sizes. Applying the write will reject it.
    if (suspects.length === 0 || this.#refusePermission(txn, identity) !== undefined) return undefined;
    const steps = this.#anyExceeds(suspects);
    const first = steps.next();
    return first.done === true && !first.value ? undefined : this.#decide(first, steps, { txn, identity, call });
  }

  async #decide(
    first: IteratorResult<void, boolean>,
    steps: Steps<boolean>,
    { txn, identity, call }: { txn: TxnRequest; identity: AuthInfo | undefined; call: RequestCall | undefined },
  ): Promise<void> {
    if (!(first.done === true ? first.value : await this.#finish(steps, call))) return;
    await this.#member.linearizableRead(call);
    throwRefusal(this.#refusePermission(txn, identity));
    const { store, memory } = this.#member.state;
    const ops = flatOps(txn, pathOf(store, txn));
    checkOps(store, ops);
    const bytesMax = memory.responseBytesMax;
    const bytes = await this.#finish(this.#estimate(ops, bytesMax), call);
    if (bytes > bytesMax) throw unproposedRefusal(bytes, bytesMax);
  }

  *#anyExceeds(branches: readonly RequestOp[][]): Steps<boolean> {
    const bytesMax = this.#member.state.memory.responseBytesMax;
    for (const ops of branches) if ((yield* this.#estimate(ops, bytesMax)) > bytesMax) return true;
    return false;
  }

  #estimate(ops: readonly RequestOp[], bytesMax: number): Steps<number> {
    const { state, config } = this.#member;
    return estimateResponse(state.store.index, ops, {
      bytesMax,
      entriesPerStep: config.keysPerStep * SCANNED_PER_LIVE_KEY,
    });
  }

  async #finish<Result>(steps: Steps<Result>, call: RequestCall | undefined): Promise<Result> {
    let step: IteratorResult<void, Result> | undefined;
    await this.#jobs.repeat(() => {
      if (call?.cancelled || this.#member.isStopping) return true;
      step = steps.next();
      return step.done === true;
    });
    if (step?.done !== true) throw etcdError(this.#member.isStopping ? "Stopped" : "Canceled");
    return step.value;
  }

  #refusePermission(txn: TxnRequest, identity: AuthInfo | undefined): Refusal {
    const { auth, lessor } = this.#member.state;
    if (!auth.enabled) return undefined;
    return refuseTxn(auth.access, identity ?? NO_AUTH_INFO, (lease) => lessor.lookup(lease)?.keys, txn);
  }
}

/** Flattens operations, including both branches of every nested transaction. */
function allOps(ops: readonly RequestOp[]): RequestOp[] {
  return ops.flatMap((op) => (op.requestTxn ? allOps([...op.requestTxn.success, ...op.requestTxn.failure]) : op));
}
