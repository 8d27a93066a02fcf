/** The client and peer ports that a joining member uses, over the simulated network. */

import { openDatabaseCopy } from "../../../src/etcd/member/snapshot/database-copy.ts";
import { createMember, memberId } from "../../../src/etcd/state/membership/member.ts";
import type { Owner } from "../../../src/recovery/rules/facts.ts";
import type { ClusterAdmin, EmptyMember, JoinPeers } from "../../../src/start/join/join-environment.ts";
import type { PeerState } from "../../../src/start/join/rules/bootstrap-step.ts";
import { tokenClaim } from "../../../src/start/join/rules/cluster-recognition.ts";
import type { DatabaseSource, PeerDatabase } from "../../../src/start/repair/repair-environment.ts";
import type { RunningMember } from "../../../src/start/running-member.ts";
import type { SimulatedCluster } from "../cluster.ts";
import type { SimulatedNode } from "../node.ts";
import type { ProcessClock } from "../process-clock.ts";

const TIMEOUT_MS = 3000;
const DIAL_MS = 100;

export class JoinNetwork {
  readonly #cluster: SimulatedCluster;
  readonly #listeners = new WeakMap<ProcessClock, EmptyMember>();
  /** Partitions cut only the peer ports. */
  sparesClientPorts = false;
  /** Members behind a Kubernetes Service that forwards only to ready pods: nothing reaches them until they serve. */
  readonly behindService: Set<SimulatedNode> = new Set();

  constructor(cluster: SimulatedCluster) {
    this.#cluster = cluster;
  }

  emptyMember({ process }: SimulatedNode): EmptyMember | undefined {
    return process.alive ? this.#listeners.get(process) : undefined;
  }

  peers(node: SimulatedNode): JoinPeers {
    return {
      isCompatible: async () => true,
      listen: async (member) => {
        const { process } = node;
        this.#listeners.set(process, member);
        const timer = process.setRepeating(DIAL_MS, () => {
          for (const { peerUrls } of this.dialers(node)) member.onRaftTraffic(peerUrls);
        });
        return async () => {
          timer.cancel();
          this.#listeners.delete(process);
        };
      },
      probe: (url, sender) =>
        this.#request(node, node.name, url, async (target) => {
          if (sender !== undefined) this.emptyMember(target)?.onRaftTraffic(node.peerUrls);
          return this.#stateOf(target);
        }).catch((error: unknown) => ({
          kind: "silent",
          reason: String(error),
        })),
    };
  }

  admin(node: SimulatedNode, { isLearner = true }: { isLearner?: boolean } = {}): ClusterAdmin {
    const call = <T>(endpoint: string, handle: (running: RunningMember) => Promise<T>): Promise<T> =>
      this.#request(node, this.sparesClientPorts ? "client" : node.name, endpoint, async ({ running }) => {
        if (!running?.member.isPublished || running.member.state.cluster.isLocalMemberLearner)
          throw new Error("not serving");
        return handle(running);
      });
    return {
      list: (endpoint) =>
        call(endpoint, async ({ member, cluster }) => {
          await member.linearizableRead();
          return { clusterId: member.clusterId, members: cluster.members() };
        }),
      addLearner: (endpoint, peerURLs) =>
        call(endpoint, ({ cluster }) =>
          cluster.addMember(createMember({ id: memberId(peerURLs, "", cluster.unixSeconds()), peerURLs, isLearner })),
        ),
      remove: (endpoint, id) => call(endpoint, ({ cluster }) => cluster.removeMember(id)),
      promote: (endpoint, id) => call(endpoint, ({ cluster }) => cluster.promoteMember(id, undefined)),
      requireRoot: (endpoint) => call(endpoint, async () => undefined),
    };
  }

  /** The database from the source's peer port, in one chunk. */
  database(node: SimulatedNode, source: DatabaseSource, owner: Owner): Promise<PeerDatabase> {
    return this.#request(node, node.name, source.peerURLs[0]!, async ({ running }) => {
      if (running === undefined) throw new Error("connection refused");
      const { member } = running;
      if (member.clusterId !== owner.clusterId) throw new Error("cluster ID mismatch");
      if (member.state.cluster.member(owner.memberId) === undefined) throw new Error("error sender not found");
      if (member.memberId !== source.id) throw new Error("to field mismatch");
      const copy = await openDatabaseCopy(member);
      const received: Uint8Array[] = [];
      for await (const chunk of copy.chunks) received.push(chunk.slice());
      async function* chunks(): AsyncGenerator<Uint8Array> {
        yield Buffer.concat(received);
      }
      return { sizeBytes: copy.sizeBytes, chunks };
    });
  }

  /** The running members that list this node and reach it. */
  dialers(node: SimulatedNode): SimulatedNode[] {
    if (this.isHidden(node)) return [];
    return this.#cluster.alive.filter(
      ({ name, running }) =>
        this.#cluster.network.isOpen(name, node.name) &&
        running!.cluster.members().some(({ peerURLs }) => peerURLs[0] === node.peerUrls[0]),
    );
  }

  isHidden(node: SimulatedNode): boolean {
    return this.behindService.has(node) && node.running?.member.isPublished !== true;
  }

  #stateOf(node: SimulatedNode): PeerState {
    const { running } = node;
    if (running !== undefined)
      return {
        kind: "member",
        clusterId: running.member.clusterId,
        members: running.cluster.members(),
        tokenClaim: tokenClaim(running.member.config),
        memberId: running.member.memberId,
        absences: running.absences.list(running.member.clock.now()),
      };
    const status = this.emptyMember(node)?.status();
    if (status !== undefined) return { kind: "empty", status };
    return { kind: "silent", reason: "connection refused", isRefused: node.hasPower };
  }

  #request<T>(
    { process }: SimulatedNode,
    from: string,
    url: string,
    handle: (target: SimulatedNode) => Promise<T>,
  ): Promise<T> {
    const { network } = this.#cluster;
    const target = network.nodeAt([url.replace(":2379", ":2380")])!;
    return new Promise((resolve, reject) => {
      process.setTimer(TIMEOUT_MS, () => reject(new Error("timed out")));
      network.carry(from, target.name, 0, () => {
        if (this.isHidden(target)) return;
        const response = handle(target);
        const reply = (): void => network.carry(target.name, from, 0, () => process.nextTurn(() => resolve(response)));
        response.then(reply, reply);
      });
    });
  }
}
