/** The side effects of a membership change: opening, closing or updating peer connections, and logging the change. */
import { idHex } from "../../../base/bytes.ts";
import type { MembershipChange } from "../../state/membership/cluster.ts";
import type { MemberHost } from "../member-host.ts";
import { MemberRemovedError } from "../peer/peer-error.ts";

type ConnectHost = Pick<MemberHost, "memberId" | "peers" | "state">;
export type MembershipHost = Pick<MemberHost, "clock" | "clusterId" | "end" | "logger" | "memberId" | "peers">;

/**
 * How long a removed member keeps running, so that its peers learn that the removal is committed before it disconnects.
 */
const REMOVED_STOP_DELAY_MS = 1000;

/** Replaces all peer connections with connections to the members in the current state. */
export function connectMembers({ memberId, peers, state }: ConnectHost): void {
  peers.removeAllPeers();
  for (const { id, peerURLs } of state.cluster.members()) if (id !== memberId) peers.addPeer(id, peerURLs);
}

export function followMembership(member: MembershipHost, change: MembershipChange): void {
  const { logger, memberId, clusterId, peers } = member;
  const local = { "cluster-id": idHex(clusterId), "local-member-id": idHex(memberId) };
  switch (change.kind) {
    case "added": {
      const { id, peerURLs, isLearner } = change.member;
      logger.info("added member", {
        ...local,
        "added-peer-id": idHex(id),
        "added-peer-peer-urls": peerURLs,
        "added-peer-is-learner": isLearner,
      });
      if (id !== memberId) peers.addPeer(id, peerURLs);
      return;
    }
    case "promoted":
      logger.info("promote member", { ...local, "promoted-member-id": idHex(change.id) });
      return;
    case "removed": {
      const urls = change.member?.peerURLs ?? [];
      logger.info("removed member", {
        ...local,
        "removed-remote-peer-id": idHex(change.id),
        "removed-remote-peer-urls": urls,
      });
      if (change.id === memberId)
        member.clock.setTimer(REMOVED_STOP_DELAY_MS, () => member.end(new MemberRemovedError()));
      else peers.removePeer(change.id);
      return;
    }
    case "updated": {
      const urls = change.member?.peerURLs ?? [];
      logger.info("updated member", {
        ...local,
        "updated-remote-peer-id": idHex(change.id),
        "updated-remote-peer-urls": urls,
      });
      if (change.id !== memberId && change.member !== undefined) peers.updatePeer(change.id, urls);
    }
  }
}
