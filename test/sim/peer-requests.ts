/** The requests that a simulated member sends to the peer URLs of the other members. */

import { etcdError } from "../../src/base/errors/etcd-error.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { peerServer } from "../../src/etcd/api/services/peer-server.ts";
import { stateSummary } from "../../src/etcd/api/services/state-summaries.ts";
import { BootstrapError } from "../../src/etcd/disk/bootstrap-error.ts";
import type { InitialCluster } from "../../src/etcd/member/bootstrap/bootstrap.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import type { Member } from "../../src/etcd/member/member.ts";
import type { PeerServer } from "../../src/etcd/member/peer/peer-server.ts";
import type { PeerRequests } from "../../src/etcd/member/peer-transport.ts";
import type { RecordsRequest, SummaryRequest } from "../../src/etcd/state/corruption/state-summary.ts";
import { SERVER_VERSION_TEXT } from "../../src/etcd/state/version/server-version.ts";
import type { SimulatedNetwork } from "./network.ts";
import type { SimulatedNode } from "./node.ts";

const REQUEST_TIMEOUT_MS = 5000;

export class SimulatedRequests implements PeerRequests {
  readonly #network: SimulatedNetwork;
  readonly #node: SimulatedNode;

  constructor(network: SimulatedNetwork, node: SimulatedNode) {
    this.#network = network;
    this.#node = node;
  }

  renewLease(peerUrls: readonly string[], id: bigint): Promise<number> {
    return this.#ask(peerUrls, (peer) => peer.renewLease(id));
  }

  renewLeases(peerUrls: readonly string[], ids: readonly bigint[]): ReturnType<PeerRequests["renewLeases"]> {
    return this.#ask(peerUrls, (peer) => peer.renewLeases(ids));
  }

  leaseTimeToLive(peerUrls: readonly string[], id: bigint, keys: boolean): ReturnType<PeerRequests["leaseTimeToLive"]> {
    return this.#ask(peerUrls, (peer) => peer.leaseTimeToLive(id, keys));
  }

  promoteMember(peerUrls: readonly string[], id: bigint): ReturnType<PeerRequests["promoteMember"]> {
    return this.#ask(peerUrls, (peer) => peer.promoteMember(id, undefined));
  }

  hashKv(peerUrls: readonly string[], clusterId: bigint, revision: number): ReturnType<PeerRequests["hashKv"]> {
    return this.#ask(peerUrls, (peer, member) => {
      if (member.clusterId !== clusterId) throw etcdError("ClusterIDMismatch");
      return peer.hashKv(revision);
    });
  }

  stateSummary(
    peerUrls: readonly string[],
    asked: { clusterId: bigint; memberId: bigint },
    request: SummaryRequest,
  ): ReturnType<PeerRequests["stateSummary"]> {
    return this.#ask(peerUrls, (_peer, member) => {
      if (member.clusterId !== asked.clusterId || member.memberId !== asked.memberId) throw new Error("another member");
      return stateSummary(member, request);
    });
  }

  holdsRecords(peerUrls: readonly string[], clusterId: bigint, request: RecordsRequest): Promise<boolean | undefined> {
    return this.#ask(peerUrls, async (peer, member) => {
      if (member.clusterId !== clusterId) throw etcdError("ClusterIDMismatch");
      return peer.holdsRecords(request);
    });
  }

  downgradeEnabled(peerUrls: readonly string[]): Promise<boolean | undefined> {
    return this.#ask(peerUrls, (peer) => peer.downgradeEnabled()).catch(() => undefined);
  }

  async versions(peerUrls: readonly string[]): Promise<Awaited<ReturnType<PeerRequests["versions"]>>> {
    try {
      const { cluster = "not_decided" } = await this.#ask(peerUrls, async (peer) => peer.versions());
      return { server: SERVER_VERSION_TEXT, cluster };
    } catch {
      return undefined;
    }
  }

  async joinExisting(config: MemberConfig): Promise<InitialCluster> {
    const others = [...config.initialCluster].filter(([name]) => name !== config.name);
    // Retries for at least a minute: on a slow disk, a stop of the only other member may take half of that.
    for (let round = 0; round < 300; round++) {
      for (const [, urls] of others) {
        try {
          const { clusterId, members } = await this.#ask(urls, async (peer, member) => ({
            clusterId: member.clusterId,
            members: peer.members(),
          }));
          const self = members.find((each) => each.peerURLs.join() === this.#node.peerUrls.join());
          // A lagging peer may list an earlier member at this address: one that was already started
          // (src/etcd/member/peer/join-cluster.ts), or one that the others reject. With that ID, the operator would
          // have to start again with an empty disk.
          const isRefused = (id: bigint): boolean =>
            others.some(([, each]) => this.#network.nodeAt(each)?.running?.member.state.cluster.isRemoved(id));
          if (self?.clientURLs.length === 0 && !isRefused(self.id)) return { clusterId, members, localId: self.id };
        } catch {
          // The next peer may respond.
        }
      }
      await sleep(this.#node.process, 200);
    }
    throw new BootstrapError("no member of the cluster answered");
  }

  /** Has the member at these URLs handle a request as it handles those of real peers. */
  #ask<T>(peerUrls: readonly string[], answer: (peer: PeerServer, member: Member) => Promise<T>): Promise<T> {
    const target = this.#network.nodeAt(peerUrls);
    // Reads the process now, because this object is created before the process starts.
    const { name: here, process } = this.#node;
    return new Promise((resolve, reject) => {
      const timer = process.setTimer(REQUEST_TIMEOUT_MS, () => reject(new Error("no answer")));
      if (target === undefined) return;
      this.#network.carry(here, target.name, 0, () => {
        const { running } = target;
        if (running === undefined || !target.process.alive) {
          const refused = (): void => {
            if (!process.alive) return;
            timer.cancel();
            reject(new Error("connection refused"));
          };
          this.#network.carry(target.name, here, 0, refused);
          return;
        }
        const reply = (settle: () => void): void =>
          this.#network.carry(target.name, here, 0, () => {
            if (!process.alive) return;
            timer.cancel();
            settle();
          });
        target.process.nextTurn(() => {
          Promise.resolve()
            .then(() =>
              answer(
                peerServer(() => running),
                running.member,
              ),
            )
            .then(
              (value) => reply(() => resolve(value)),
              (error: unknown) => reply(() => reject(error)),
            );
        });
      });
    });
  }
}
