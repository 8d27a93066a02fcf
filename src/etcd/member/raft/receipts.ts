/**
 * Lets a follower with a stalled disk tell its leader how far it has received the log (ADR 0068). The follower's
 * acknowledgements wait for its WAL, and without them the leader would stop sending after one probe, or after one
 * inflight window.
 *
 * A receipt is the `index` field of a heartbeat response, with `reject` set if appends after that index were lost. It
 * affects only flow control, and never counts towards a commit. etcd sends 0 in both fields, and ignores them.
 */
import { type Message, MessageType } from "../../raft/types.ts";

/** After a WAL write has waited this long, heartbeat responses carry receipts. Faster disks need none. */
export const RECEIPT_STALL_MS = 50;

export class Receipts {
  /** A loss is reported once per tick, because each report makes the leader send the entries again. */
  #hasReportedLoss = false;

  tick(): void {
    this.#hasReportedLoss = false;
  }

  /**
   * Adds a receipt to a heartbeat response. `held` are the responses that wait for the WAL, oldest first. Up to
   * `committed`, every leader's log matches this member's.
   */
  addTo(response: Message, held: readonly Message[], committed: number): void {
    let isLost = false;
    response.index = committed;
    for (const { type, to, term, index, reject } of held) {
      if (type !== MessageType.MsgAppResp || to !== response.to || term !== response.term) continue;
      isLost = reject;
      if (!reject && index > response.index) response.index = index;
    }
    response.reject = isLost && !this.#hasReportedLoss;
    this.#hasReportedLoss ||= isLost;
  }
}
