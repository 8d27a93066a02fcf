/**
 * Scripted scenarios for bugs that random runs rarely expose. Each drives a cluster step by step, by controlling
 * connectivity, elections and crashes, so it does not depend on the seed. A correct server passes all of them.
 */
import { utf8 } from "../../src/base/bytes.ts";
import { PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { NONE } from "../../src/etcd/raft/types.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { KvClient } from "./kv-client.ts";
import type { SimulatedNode } from "./node.ts";

export type Situation = (cluster: SimulatedCluster) => Promise<void>;

/** The time limit of a step that needs an election or two. */
const STEP_MS = 10_000;

interface Cast {
  readonly leader: SimulatedNode;
  readonly others: readonly [SimulatedNode, SimulatedNode];
}

async function reach(cluster: SimulatedCluster, what: string, condition: () => boolean): Promise<void> {
  if (!(await cluster.runUntil(condition, STEP_MS))) throw new Error(`the situation was not reached: ${what}`);
}

/** Three members that know their leader. */
async function begin(cluster: SimulatedCluster): Promise<Cast> {
  cluster.startAll();
  const isReady = (): boolean =>
    cluster.alive.length === cluster.nodes.length && cluster.alive.every(({ running }) => running!.member.isPublished);
  await reach(cluster, "all members serve", isReady);
  const leader = cluster.leader!;
  const [a, b] = cluster.nodes.filter((node) => node !== leader);
  return { leader, others: [a!, b!] };
}

/** From now on only members of one group reach each other. */
function part(cluster: SimulatedCluster, ...groups: readonly (readonly SimulatedNode[])[]): void {
  cluster.network.healAll();
  for (const group of groups)
    for (const from of group)
      for (const to of cluster.nodes) if (!group.includes(to)) cluster.network.block(from.name, to.name);
}

/** Starts writes that may never get a response. */
function write(node: SimulatedNode, count: number, valueBytes: number): void {
  const value = new Uint8Array(valueBytes);
  for (let i = 0; i < count; i++) {
    const bytes = PutRequest.encode(PutRequest.create({ key: utf8(`${node.name}/${i}`), value }));
    node.running!.member.proposer.request(RequestField.Put, bytes).catch(() => undefined);
  }
}

/**
 * A member votes, crashes before it hears from the leader that it helped to elect, restarts, and gets another
 * candidate's vote request in the same term.
 */
export const askedTwiceForAVote: Situation = async (cluster) => {
  await begin(cluster);
  // Two candidates may campaign at once, and move the vote to a later term than the one in which the old leader will
  // campaign. In that case, try again.
  for (let attempt = 0; attempt < 10; attempt++) if (await isAskedTwice(cluster)) return;
  throw new Error("the situation was not reached: an election that is won in its first term");
};

async function isAskedTwice(cluster: SimulatedCluster): Promise<boolean> {
  const { network, nodes } = cluster;
  const leaders = (): Set<bigint> => new Set(nodes.map(({ running }) => running!.member.leader));
  network.healAll();
  await reach(cluster, "all follow one leader", () => leaders().size === 1 && !leaders().has(NONE));
  const old = nodes.find(({ running }) => running!.member.isLeader)!;
  const others = nodes.filter((node) => node !== old);
  let voter: SimulatedNode | undefined;
  network.onVote = (node, candidate) => {
    network.onVote = undefined;
    voter = node;
    network.block(candidate.name, node.name);
  };
  part(cluster, [old], others);
  const elected = (): SimulatedNode | undefined => others.find(({ running }) => running!.member.isLeader);
  const isWon = await cluster.runUntil(() => elected() !== undefined && !old.running!.member.isLeader, STEP_MS);
  if (!isWon || termOf(elected()!) !== termOf(old) + 1) return false;
  const term = termOf(elected()!);
  part(cluster, [old, voter!], [elected()!]);
  cluster.crash(voter!, true);
  cluster.start(voter!);
  await reach(cluster, "the voter is back", () => voter!.alive);
  // The old leader may have just campaigned by itself, and a second campaign would move it to the next term.
  if (termOf(old) < term) old.running!.member.node.campaign();
  await cluster.run(1000);
  return true;
}

function termOf(node: SimulatedNode): number {
  return node.running!.member.node.basicStatus().hardState.term;
}

/**
 * A leader is elected with uncommitted entries of an older term, so big that they travel one by one ahead of its own
 * first entry (Raft paper, figure 8).
 */
export const olderEntriesFirst: Situation = async (cluster) => {
  const { leader, others } = await begin(cluster);
  part(cluster, [leader], [others[0]], [others[1]]);
  write(leader, 3, 900_000);
  await reach(cluster, "nobody leads", () => cluster.alive.every(({ running }) => running!.member.leader === NONE));
  // The others reach the one with the entries and not each other, so only that one can win.
  cluster.network.healAll();
  cluster.network.block(others[0].name, others[1].name);
  cluster.network.block(others[1].name, others[0].name);
  leader.running!.member.node.campaign();
  await reach(cluster, "it leads again", () => leader.running!.member.isLeader);
  await cluster.run(1000);
};

/** A paused leader resumes and receives reads, while a new leader has accepted writes that it cannot know of. */
export const readsFromADeposedLeader: Situation = async (cluster) => {
  const { leader, others } = await begin(cluster);
  const { shared, random, network } = cluster;
  const clients = [new KvClient("c", shared, random.fork())];
  for (let i = 0; i < 6; i++) clients.push(new KvClient(`r${i}`, shared, random.fork(), { readsOnly: true }));
  for (const client of clients) client.start();
  leader.process.stop();
  for (const other of others) network.block(other.name, leader.name);
  const { newest } = cluster.revisions;
  await reach(cluster, "others write on", () => cluster.leader !== leader && cluster.revisions.newest > newest + 20);
  leader.process.continue();
  await cluster.run(3000);
  for (const client of clients) client.stop();
};

/** Another leader's entries overwrite the uncommitted tail of a log, which is then read again. */
export const replacedEndOfALog: Situation = async (cluster) => {
  const { leader: old, others } = await begin(cluster);
  part(cluster, [old], others);
  write(old, 5, 10);
  const isDeposed = (): boolean => cluster.leader !== undefined && cluster.leader !== old;
  await reach(cluster, "another one leads", isDeposed);
  write(cluster.leader!, 10, 10);
  await cluster.run(200);
  cluster.network.healAll();
  const { committedIndex } = cluster.raft;
  await reach(cluster, "the old one follows", () => old.running!.member.appliedIndex >= committedIndex);
  cluster.crash(old, false);
  cluster.start(old);
  await reach(cluster, "it is back", () => old.alive);
  await cluster.run(2000);
};

/** Two changes of the configuration are proposed at once. */
export const twoChangesAtOnce: Situation = async (cluster) => {
  const { leader } = await begin(cluster);
  const { cluster: service } = leader.running!;
  for (const { id, peerURLs } of service.members()) service.updateMember(id, peerURLs).catch(() => undefined);
  await cluster.run(1000);
};
