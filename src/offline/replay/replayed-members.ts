/**
 * Follows the member list through a replay whose result is for a new cluster. The old --max-learners is unknown, so a
 * learner that the cluster refused is added here. It never gets a name, and never keeps another member from its URL.
 */
import { type RaftRequestReader, RequestField } from "../../core/apply/raft-request.ts";
import { translateV2Request } from "../../core/apply/v2-request.ts";
import type { RaftCluster } from "../../core/membership/cluster.ts";
import { parseConfChangeContext } from "../../core/membership/conf-change-context.ts";
import { isStarted } from "../../core/membership/member.ts";
import { ClusterMemberAttrSetRequest } from "../../proto/generated/membership.ts";
import { type ConfChange, ConfChangeType } from "../../proto/generated/raft.ts";

/** `cluster` has no limit on learners. */
export function followChange(cluster: RaftCluster, change: ConfChange): void {
  const changed = parseConfChangeContext(change.context)?.member;
  if (change.type !== ConfChangeType.ConfChangeRemoveNode && changed?.id !== change.nodeId) return;
  const refusal = cluster.refuse(change);
  const isTaken = cluster
    .members()
    .filter((member) => isStarted(member) || !member.isLearner)
    .some(({ id, peerURLs }) => id !== change.nodeId && peerURLs.some((url) => changed?.peerURLs.includes(url)));
  if (refusal === undefined || (refusal === "PeerURLExists" && !isTaken)) cluster.apply(change);
}

/** Records the name that a member publishes. `request` has read `payload`, and may be left reading another. */
export function followAttributes(cluster: RaftCluster, request: RaftRequestReader, payload: Uint8Array): void {
  const data = request.isV2 ? translateV2Request(request, payload) : payload;
  if (data === undefined) return;
  request.read(data);
  if (request.field !== RequestField.ClusterMemberAttrSet) return;
  const { memberID, memberAttributes } = ClusterMemberAttrSetRequest.decode(data, request.start, request.end);
  if (memberAttributes !== undefined && cluster.members().some(({ id }) => id === memberID))
    cluster.updateAttributes(memberID, { name: memberAttributes.name, clientURLs: memberAttributes.clientUrls });
}
