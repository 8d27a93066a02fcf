/**
 * Leases that a leader's log revokes and then grants again, in entries that are not applied yet. A revocation or a
 * checkpoint behind those would hit the new lease.
 *
 * Each entry is read once and nothing is forgotten, so an instance serves one round of expiry or of checkpoints within
 * one term. It may name a lease whose revocation or grant will be refused.
 */
import { RaftRequestReader, RequestField } from "../../core/apply/raft-request.ts";
import type { RawNode } from "../../core/raft/raw-node.ts";
import { EntryType } from "../../core/raft/types.ts";
import { LeaseGrantRequest, LeaseRevokeRequest } from "../../proto/generated/rpc.ts";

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
