/** Implements `PeerServer` on a member: handles the messages and requests that it receives from its peers. */

import { etcdError } from "../../../base/errors/etcd-error.ts";
import { LeaseTimeToLiveRequest } from "../../../base/proto/generated/rpc.ts";
import { MemberRemovedError } from "../../member/peer/peer-error.ts";
import type { PeerServer } from "../../member/peer/peer-server.ts";
import { openDatabaseCopy } from "../../member/snapshot/database-copy.ts";
import { NONE } from "../../raft/types.ts";
import type { ServingMember } from "./member-services.ts";
import { holdsRecords, stateSummary } from "./state-summaries.ts";

/** `running` is called lazily. The member exists by the time that the first peer request arrives. */
export function peerServer(running: () => ServingMember): PeerServer {
  return {
    step: (message) => running().member.raft.step(message),
    reportUnreachable: (id) => running().member.reportUnreachable(id),
    removedFromCluster: () => running().member.end(new MemberRemovedError()),
    isRemoved: (id) => running().member.state.cluster.isRemoved(id),
    members: () => running().member.state.cluster.members(),
    saveDatabase: (index, chunks, totalBytes) =>
      running().member.snapshotFiles.databases.receive(index, chunks, undefined, totalBytes),
    openDatabase: () => openDatabaseCopy(running().member),
    versions: () => running().member.state.versions(),
    // DIVERGES: with authentication on, etcd requires an administrator's token here. An administrator who is identified
    // by a certificate has no token, so a follower could not forward the request. The token would add no protection
    // either: any client that can use the peer port can propose anything.
    promoteMember: (id) => running().cluster.promoteMember(id, undefined),
    hashKv: (revision) => running().maintenance.hashKv(revision),
    stateSummary: (request) => stateSummary(running().member, request),
    holdsRecords: (request) => holdsRecords(running().member, request),
    downgradeEnabled: async () => {
      const { member } = running();
      // DIVERGES: respond immediately if there is no leader. The requesting member is joining, and may be the one that
      // is needed for a quorum. etcd makes it wait for seven seconds.
      if (member.leader !== NONE) await member.linearizableRead();
      return member.state.cluster.downgradeInfo.enabled;
    },
    renewLease: async (id) => {
      const { member, leases } = running();
      if (!member.isLeader || member.damage.isOutvoted) throw etcdError("NotPrimaryLessor");
      return leases.renewForPeer(id);
    },
    renewLeases: async (ids) => {
      const { member, leases } = running();
      if (member.damage.isOutvoted) throw etcdError("NotPrimaryLessor");
      return leases.renewBatch(ids);
    },
    leaseTimeToLive: (id, keys) => {
      const { member, leases } = running();
      if (!member.isLeader || member.damage.isOutvoted) throw etcdError("NotPrimaryLessor");
      return leases.timeToLive(LeaseTimeToLiveRequest.create({ id, keys }));
    },
  };
}
