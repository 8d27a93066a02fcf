/**
 * Revocations of leases that are committed, but not applied here. The others' disks may have committed, and they
 * applied and answered, what a leader still writes. Each entry is read once, and only if somebody asks before it is
 * applied. A revocation that will be refused counts too.
 */
import { RaftRequestReader, RequestField } from "../../core/apply/raft-request.ts";
import { EntryType } from "../../core/raft/types.ts";
import { LeaseRevokeRequest } from "../../proto/generated/rpc.ts";
import type { MemberHost } from "../member/member-host.ts";

export class CommittedRevocations {
  readonly #member: MemberHost;
  readonly #reader: RaftRequestReader;
  /** By lease, the index of its newest one. */
  readonly #indexes: Map<bigint, number>;
  #lastReadIndex: number;

  constructor(member: MemberHost) {
    this.#member = member;
    this.#reader = new RaftRequestReader();
    this.#indexes = new Map();
    this.#lastReadIndex = 0;
  }

  has(id: bigint): boolean {
    const { node, appliedIndex } = this.#member;
    const { commit } = node.basicStatus().hardState;
    if (commit <= appliedIndex) return false;
    if (commit > this.#lastReadIndex) this.#readUpTo(commit);
    return (this.#indexes.get(id) ?? 0) > appliedIndex;
  }

  #readUpTo(commit: number): void {
    const { node, appliedIndex } = this.#member;
    for (const [id, index] of this.#indexes) if (index <= appliedIndex) this.#indexes.delete(id);
    for (const { index, type, data } of node.entriesAfter(Math.max(appliedIndex, this.#lastReadIndex))) {
      if (index > commit) break;
      if (type !== EntryType.EntryNormal) continue;
      this.#reader.read(data);
      const { field, start, end } = this.#reader;
      if (field === RequestField.LeaseRevoke) this.#indexes.set(LeaseRevokeRequest.decode(data, start, end).id, index);
    }
    this.#lastReadIndex = commit;
  }
}
