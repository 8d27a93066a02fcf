/**
 * One end of the peer protocol for tests: a network with its listener, and a fake member that records what it receives.
 */

import { type Logger, SILENT_LOGGER } from "../../src/base/io/logger.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";
import { NodeDialer, type NodeDialerOptions } from "../../src/etcd/member/peer/node-dialer.ts";
import { PeerNetwork } from "../../src/etcd/member/peer/peer-network.ts";
import type { DatabaseCopy, HashKv, PeerServer } from "../../src/etcd/member/peer/peer-server.ts";
import { SNAPSHOT_PATH } from "../../src/etcd/member/peer/snapshot-body.ts";
import type { Message } from "../../src/etcd/raft/types.ts";
import type { LeaseTime } from "../../src/etcd/state/lease/lease-time.ts";
import type { Member } from "../../src/etcd/state/membership/member.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import { Transport } from "../../src/wire/server/transport.ts";
import type { ListenerTls } from "../../src/wire/socket/tls-context.ts";

export class RememberingServer implements PeerServer {
  readonly received: Message[] = [];
  readonly unreachable: bigint[] = [];
  readonly removed: Set<bigint> = new Set();
  readonly databases: Map<number, Uint8Array> = new Map();
  removals = 0;
  clusterMembers: Member[] = [createMember({ id: 1n, name: "a", peerURLs: ["http://127.0.0.1:1"] })];
  /** If set, the fake member rejects peer requests with this error. */
  refusal: Error | undefined = undefined;
  promoted: { id: bigint; token: string | undefined } | undefined = undefined;

  step(message: Message): void {
    this.received.push(message);
  }
  reportUnreachable(id: bigint): void {
    this.unreachable.push(id);
  }
  removedFromCluster(): void {
    this.removals++;
  }
  isRemoved(id: bigint): boolean {
    return this.removed.has(id);
  }
  members(): readonly Member[] {
    return this.clusterMembers;
  }
  async saveDatabase(index: number, chunks: AsyncIterable<Uint8Array>): Promise<number> {
    const received: Uint8Array[] = [];
    for await (const chunk of chunks) received.push(chunk.slice());
    if (this.refusal !== undefined) throw this.refusal;
    const bytes = Buffer.concat(received);
    this.databases.set(index, bytes);
    return bytes.length;
  }
  async openDatabase(): Promise<DatabaseCopy> {
    throw this.refusal ?? new Error("there is no database");
  }
  async stateSummary(): Promise<"gone"> {
    return "gone";
  }
  holdsRecords(): boolean {
    return false;
  }
  versions(): { cluster: string | undefined; storage: string | undefined } {
    return { cluster: "3.7.0", storage: undefined };
  }
  async promoteMember(id: bigint, token: string | undefined): Promise<readonly Member[]> {
    this.#refuse();
    this.promoted = { id, token };
    return this.clusterMembers;
  }
  async hashKv(revision: number): Promise<HashKv> {
    this.#refuse();
    return { hash: 4_000_000_000, compactRevision: -1, hashRevision: revision, revision: 12 };
  }
  async downgradeEnabled(): Promise<boolean> {
    this.#refuse();
    return true;
  }
  async renewLeases(ids: readonly bigint[]): Promise<number[]> {
    this.#refuse();
    return ids.map((id) => (id < 0n ? 0 : Number(id)));
  }

  async renewLease(_id: bigint): Promise<number> {
    this.#refuse();
    return 60;
  }
  async leaseTimeToLive(id: bigint, keys: boolean): Promise<LeaseTime> {
    this.#refuse();
    return { id, ttl: 5, grantedTTL: 60, keys: new Uint8Array(keys ? [0x2a, 1, 1] : []) };
  }
  #refuse(): void {
    if (this.refusal !== undefined) throw this.refusal;
  }
}

export interface PeerNode {
  readonly id: bigint;
  readonly url: string;
  readonly port: number;
  readonly server: RememberingServer;
  readonly network: PeerNetwork;
  readonly dialer: NodeDialer;
  /** Closing it stops the listener, as when a process exits; the network keeps dialing. */
  readonly transport: Transport;
  close(): Promise<void>;
}

export const CLUSTER_ID = 0xabcn;

export async function startPeerNode(
  id: bigint,
  options: { logger?: Logger; tls?: ListenerTls; dial?: NodeDialerOptions["tls"]; clusterId?: bigint } = {},
): Promise<PeerNode> {
  const clock = new NodeClock();
  const logger = options.logger ?? SILENT_LOGGER;
  const server = new RememberingServer();
  const dialer = new NodeDialer({
    clock,
    dialTimeoutMs: 2000,
    ...(options.dial === undefined ? {} : { tls: options.dial }),
  });
  let network: PeerNetwork | undefined;
  const transport = new Transport({
    clock,
    logger,
    http: (exchange) => network!.handler(exchange),
    uploadPath: SNAPSHOT_PATH,
  });
  const { port } = await transport.listen({ host: "127.0.0.1", port: 0 }, options.tls);
  const url = `${options.tls === undefined ? "http" : "https"}://127.0.0.1:${port}`;
  network = new PeerNetwork({
    local: { memberId: id, clusterId: options.clusterId ?? CLUSTER_ID, peerUrls: [url] },
    server,
    dialer,
    clock,
    logger,
  });
  const started = network;
  return {
    id,
    url,
    port,
    server,
    network,
    dialer,
    transport,
    close: async () => {
      started.stop();
      transport.destroy();
    },
  };
}
