/**
 * Keeps a pod from serving clients while another cluster runs at its peers' URLs. One Kubernetes Service would send
 * clients to both clusters.
 */
import { idHex } from "../../base/bytes.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { Member } from "../../etcd/member/member.ts";
import { probeAll } from "../repair/peer-search.ts";
import { type JoinEnvironment, otherPeerUrls } from "./join-environment.ts";
import { findRival } from "./rules/rival-cluster.ts";

/**
 * Rejects with BootstrapError if another cluster runs at the peers' URLs. Only the operator can decide which to keep.
 */
export async function requireNoRival(
  environment: JoinEnvironment,
  member: Pick<Member, "clusterId" | "state">,
): Promise<void> {
  const urls = otherPeerUrls(member.state.cluster.members(), environment.config);
  const rival = findRival(member.clusterId, await probeAll(environment, urls));
  if (rival === undefined) return;
  throw new BootstrapError(
    `this member's data belongs to cluster ${idHex(member.clusterId)}, but another cluster, ${idHex(rival.clusterId)}, ` +
      `runs at the peer URLs of its members (${rival.members.map(({ name }) => name).join(", ")}). ` +
      "Decide which data to keep, and give the members of the other cluster empty volumes",
  );
}
