/** Keeps a pod from serving clients beside another cluster: one Service would send them to both. */
import { idHex } from "../../../base/bytes.ts";
import { findRival } from "../../../core/membership/rival-cluster.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import type { Member } from "../../member/member.ts";
import { probeAll } from "../repair/peer-search.ts";
import { type JoinEnvironment, otherPeerUrls } from "./join-environment.ts";

/** Rejects with BootstrapError. Only the operator can tell which of the two clusters is wanted. */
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
