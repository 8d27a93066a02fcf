/** Members of the cluster: list, add, remove, update, promote (clientv3 Cluster). */
import {
  ClusterService,
  type Member,
  type MemberAddResponse,
  type MemberListResponse,
  type MemberPromoteResponse,
  type MemberRemoveResponse,
  type MemberUpdateResponse,
} from "../../base/proto/generated/rpc.ts";
import type { CallOptions } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";

export type { Member } from "../../base/proto/generated/rpc.ts";

/** The members of the cluster: `client.cluster`. */
export class ClusterClient {
  readonly #caller: Caller;

  /**
   * Use `client.cluster`.
   * @internal
   */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Lists the members. With `linearizable: false`, the member that gets the call responds from its local state. */
  async members(
    options: CallOptions & { readonly linearizable?: boolean | undefined } = {},
  ): Promise<readonly Member[]> {
    return (await this.list(options)).members;
  }

  /** Lists the members, and also returns the response header. */
  list(options: CallOptions & { readonly linearizable?: boolean | undefined } = {}): Promise<MemberListResponse> {
    const request = { linearizable: options.linearizable ?? true };
    return this.#caller.unary(ClusterService.memberList, request, "read", options);
  }

  /** Adds a member that has not started yet. It is a voter unless `isLearner` is true. */
  add(
    peerURLs: readonly string[],
    options: CallOptions & { readonly isLearner?: boolean | undefined } = {},
  ): Promise<MemberAddResponse> {
    return this.#caller.unary(ClusterService.memberAdd, { peerURLs, isLearner: options.isLearner }, "write", options);
  }

  /** Removes a member from the cluster. The removed member stops by itself. */
  remove(id: bigint, options: CallOptions = {}): Promise<MemberRemoveResponse> {
    return this.#caller.unary(ClusterService.memberRemove, { id }, "write", options);
  }

  /** Replaces a member's peer URLs. */
  update(id: bigint, peerURLs: readonly string[], options: CallOptions = {}): Promise<MemberUpdateResponse> {
    return this.#caller.unary(ClusterService.memberUpdate, { id, peerURLs }, "write", options);
  }

  /** Promotes a learner to a voting member. */
  promote(id: bigint, options: CallOptions = {}): Promise<MemberPromoteResponse> {
    return this.#caller.unary(ClusterService.memberPromote, { id }, "write", options);
  }
}
