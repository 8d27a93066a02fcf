/**
 * The simulated peer transport for one run of a member, from start to exit. Members share no memory: every message is
 * encoded with the raftpb codec, and a snapshot's database is copied in chunks.
 *
 * It behaves like the real transport. Messages to unknown members are dropped, unless those members have connected
 * before and so announced their address. Messages from removed members are rejected. A lost connection is reported to
 * Raft as unreachable. The receiver of a snapshot stores the database before it sees the message.
 */

import { sleep } from "../../src/base/io/clock.ts";
import { isReadFailure } from "../../src/etcd/member/disk-error-guard.ts";
import type { MemberHost } from "../../src/etcd/member/member-host.ts";
import type { MemberNetwork } from "../../src/etcd/member/member-parts.ts";
import type { PeerTransport } from "../../src/etcd/member/peer-transport.ts";
import { type Message, Message as MessageCodec, MessageType } from "../../src/etcd/raft/types.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { Listener, SimulatedNetwork } from "./network.ts";
import type { SimulatedNode } from "./node.ts";
import { SimulatedRequests } from "./peer-requests.ts";
import type { ProcessClock } from "./process-clock.ts";

const SNAPSHOT_POLL_MS = 20;

export function memberNetwork(network: SimulatedNetwork, node: SimulatedNode): MemberNetwork {
  const requests = new SimulatedRequests(network, node);
  return {
    connect: (member) => {
      const peers = new SimulatedPeers(network, node, member);
      network.listen(node, peers);
      return peers;
    },
    requests,
    verifyFirstStart: async ({ initialCluster }) => initialCluster,
    joinExisting: (config) => requests.joinExisting(config),
  };
}

class SimulatedPeers implements PeerTransport, Listener {
  readonly #network: SimulatedNetwork;
  readonly #node: SimulatedNode;
  readonly #process: ProcessClock;
  readonly #member: MemberHost;
  readonly #urls: Map<bigint, readonly string[]>;
  /** Peers that have connected, but are not (yet) in this member's list. */
  readonly #remotes: Map<bigint, readonly string[]>;
  readonly #startMs: number;
  #receiveReport: Listener["receiveReport"] | undefined = undefined;
  #stopped: boolean;

  constructor(network: SimulatedNetwork, node: SimulatedNode, member: MemberHost) {
    this.#network = network;
    this.#node = node;
    this.#process = node.process;
    this.#member = member;
    this.#urls = new Map();
    this.#remotes = new Map();
    this.#startMs = network.world.now();
    this.#stopped = false;
  }

  /** Whether the process is alive and the network was not stopped. */
  get #isUp(): boolean {
    return this.#process.alive && !this.#stopped;
  }

  send(messages: readonly Message[]): void {
    if (!this.#isUp) return;
    const byTarget = new Map<bigint, Message[]>();
    for (const message of messages) {
      if (message.type === MessageType.MsgVoteResp && !message.reject) {
        const candidate = this.#target(message.to);
        if (candidate !== undefined) this.#network.onVote?.(this.#node, candidate);
      }
      const known = byTarget.get(message.to);
      if (known === undefined) byTarget.set(message.to, [message]);
      else known.push(message);
    }
    for (const [to, together] of byTarget) {
      const target = this.#target(to);
      if (target === undefined) continue;
      const packet = together.map((message) => MessageCodec.encode(message));
      const size = packet.reduce((sum, bytes) => sum + bytes.length, 0);
      const lost = (): void => {
        if (this.#isUp) this.#member.reportUnreachable(to);
      };
      // Proposals are never duplicated: real connections do not do that, and Raft would apply a duplicate twice.
      const once = together.some(({ type }) => type === MessageType.MsgProp);
      this.#network.carry(this.#node.name, target.name, size, () => this.#deliver(target, packet), { lost, once });
    }
  }

  #deliver(target: SimulatedNode, packet: readonly Uint8Array[]): void {
    const { running, process } = target;
    if (running === undefined || !process.alive) return;
    if (!this.#isAdmittedBy(target, running)) return;
    for (const bytes of packet) {
      const message = MessageCodec.decode(bytes.slice());
      // Another member may have taken over the address by now.
      if (message.to === running.member.memberId) process.nextTurn(() => running.member.raft.step(message));
    }
  }

  sendReport(report: Uint8Array): void {
    if (!this.#isUp) return;
    for (const id of this.#urls.keys()) {
      const target = this.#target(id);
      if (target?.alive && target.running?.member.clusterId === this.#member.clusterId)
        this.#network.carryReport(this.#node, target, this.#member.memberId, report);
    }
  }

  onReports(receive: Listener["receiveReport"]): void {
    this.#receiveReport = receive;
  }

  receiveReport(from: bigint, report: Uint8Array): void {
    if (this.#isUp && this.#urls.has(from)) this.#receiveReport?.(from, report);
  }

  learn(id: bigint, urls: readonly string[]): void {
    this.#remotes.set(id, urls);
  }

  #target(id: bigint): SimulatedNode | undefined {
    const node = this.#network.nodeAt(this.#urls.get(id) ?? this.#remotes.get(id) ?? []);
    return node?.running === undefined || node.running.member.memberId === id ? node : undefined;
  }

  /** Rejects a member of another cluster, and tells a removed member that it was removed. */
  #isAdmittedBy(target: SimulatedNode, running: RunningMember): boolean {
    if (running.member.clusterId !== this.#member.clusterId) return false;
    if (running.member.state.cluster.isRemoved(this.#member.memberId)) {
      this.#network.carry(target.name, this.#node.name, 0, () => {
        if (this.#isUp) this.#node.removedByPeers();
      });
      return false;
    }
    this.#network.introduce(target, this.#member.memberId, this.#node.peerUrls);
    return true;
  }

  async sendSnapshot(
    message: Message,
    database: { readonly totalBytes: number; readonly chunks: AsyncIterable<Uint8Array> },
  ): Promise<boolean> {
    const target = this.#target(message.to);
    const running = target?.running;
    if (target === undefined || running === undefined) return false;
    const network = this.#network;
    const { world } = network;
    const bytes = MessageCodec.encode(message);
    const channel = new Pieces();
    // If either end exits or is cut off, the other sees the connection break.
    const isUp = (): boolean =>
      this.#isUp &&
      target.running === running &&
      network.isOpen(this.#node.name, target.name) &&
      target.end === undefined;
    const watch = world.setRepeating(SNAPSHOT_POLL_MS, () => {
      if (!isUp()) {
        watch.cancel();
        channel.fail(new Error("the connection broke"));
      }
    });
    let stored: boolean | undefined;
    running.member.snapshotFiles.databases
      .receive(message.snapshot!.metadata!.index, channel, undefined, database.totalBytes)
      .then(
        () => {
          stored = true;
          // As in `SnapshotReceiver`, the message is stepped in this event-loop iteration, even if the sender is gone.
          if (this.#isAdmittedBy(target, running)) running.member.raft.step(MessageCodec.decode(bytes));
        },
        () => {
          stored = false;
        },
      );
    try {
      for await (const piece of database.chunks) {
        if (!isUp() || stored === false) return false;
        channel.push(piece.slice());
        await sleep(this.#process, network.delayMs());
      }
      channel.end();
      while (stored === undefined && isUp()) await sleep(this.#process, SNAPSHOT_POLL_MS);
      if (stored !== true || !isUp()) return false;
      // The response may be lost, and the sender then believes that the transfer failed.
      return network.isOpen(target.name, this.#node.name);
    } catch (error) {
      // As `SnapshotSender`, which never rejects.
      if (isReadFailure(error)) return false;
      throw error;
    } finally {
      watch.cancel();
      channel.fail(new Error("the sender gave up"));
    }
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    this.#urls.set(id, urls);
  }
  removePeer(id: bigint): void {
    this.#urls.delete(id);
  }
  updatePeer(id: bigint, urls: readonly string[]): void {
    this.#urls.set(id, urls);
  }
  removeAllPeers(): void {
    this.#urls.clear();
  }

  activeSinceMs(id: bigint): number | undefined {
    const target = this.#target(id);
    if (target === undefined || !target.alive) return undefined;
    const open = this.#network.openSinceMs(this.#node.name, target.name);
    if (open === undefined) return undefined;
    const sinceMs = Math.max(open, this.#startMs, target.startedMs);
    return this.#process.now() - (this.#network.world.now() - sinceMs);
  }

  isCutOff(id: bigint): boolean {
    return this.#target(id)?.alive === false || this.isRefusing(id);
  }

  isRefusing(id: bigint): boolean {
    const target = this.#target(id);
    return target !== undefined && this.#network.refuses(this.#node.name, target);
  }

  stop(): void {
    this.#stopped = true;
    this.#urls.clear();
  }
}

/** The chunks of a database in transit to the receiver. */
class Pieces implements AsyncIterable<Uint8Array> {
  readonly #queue: Uint8Array[] = [];
  #ended = false;
  #error: Error | undefined = undefined;
  #wake: (() => void) | undefined = undefined;

  push(piece: Uint8Array): void {
    this.#queue.push(piece);
    this.#wake?.();
  }
  end(): void {
    this.#ended = true;
    this.#wake?.();
  }
  fail(error: Error): void {
    this.#error = error;
    this.#wake?.();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const piece = this.#queue.shift();
      if (piece !== undefined) {
        yield piece;
        continue;
      }
      if (this.#ended) return;
      if (this.#error !== undefined) throw this.#error;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}
