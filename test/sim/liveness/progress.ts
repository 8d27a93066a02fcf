/** Asks members, as a client does, whether they take a write and serve every acknowledged one. */
import { concatBytes, latin1, utf8 } from "../../../src/base/bytes.ts";
import {
  KVService,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
} from "../../../src/base/proto/generated/rpc.ts";
import type { SimulatedNode } from "../node.ts";
import { beginCall } from "../served-calls.ts";
import type { SupervisedCluster } from "./supervised-cluster.ts";

const CALL_MS = 3000;
const PUT = PutRequest.encode(PutRequest.create({ key: utf8("progress") }));
const LIST = RangeRequest.encode(RangeRequest.create({ key: utf8("\0"), rangeEnd: utf8("\0"), keysOnly: true }));

/** Returns the members that still do not serve after the time, or none as soon as all have served. */
export async function awaitProgress(
  cluster: SupervisedCluster,
  healed: readonly SimulatedNode[],
  withinMs: number,
): Promise<SimulatedNode[]> {
  const served = new Set<SimulatedNode>();
  const missing = (): SimulatedNode[] => {
    const { leader, network } = cluster;
    // A leader that was not healed may keep its quorum while a broken link hides it from a healed member, as in etcd.
    const isCutOff = (node: SimulatedNode): boolean =>
      served.size > 0 && leader !== undefined && network.openSinceMs(leader.name, node.name) === undefined;
    return healed.filter((node) => !served.has(node) && !cluster.toBeRemoved.has(node) && !isCutOff(node));
  };
  for (const endMs = cluster.world.now() + withinMs; missing().length > 0 && cluster.world.now() < endMs;) {
    await cluster.run(250);
    for (const node of missing()) if (await isServing(cluster, node)) served.add(node);
  }
  return missing();
}

async function isServing(cluster: SupervisedCluster, node: SimulatedNode): Promise<boolean> {
  const { findings, revisions, shared } = cluster;
  const written = await call(cluster, node, KVService.put.path, PUT);
  if (written === undefined) return false;
  const put = PutResponse.decode(written).header!.revision;
  const before = Math.max(put, shared.acknowledgedRevision);
  const listed = await call(cluster, node, KVService.range.path, LIST);
  if (listed === undefined) return false;
  const { header, kvs } = RangeResponse.decode(listed);
  const { revision } = header!;
  const found = kvs.map(({ key, modRevision }) => `${latin1(key)}@${modRevision}`).join();
  const expected = revisions
    .keysAt("", revision)
    .map((key) => `${key}@${revisions.changeOf(key, revision)!.revision}`)
    .join();
  findings.check(revision >= before, () => `${node.name} serves revision ${revision}; ${before} was acknowledged`);
  findings.check(found === expected, () => `${node.name} serves ${found} at revision ${revision}, not ${expected}`);
  findings.raise();
  return true;
}

/** Resolves to the response, or to undefined after an error or a timeout. */
async function call(
  cluster: SupervisedCluster,
  node: SimulatedNode,
  path: string,
  request: Uint8Array,
): Promise<Uint8Array | undefined> {
  if (!cluster.serves(node)) return undefined;
  const begun = beginCall(node, path, request);
  await cluster.runUntil(() => begun.finished, CALL_MS);
  return begun.finished && begun.error === undefined ? concatBytes(begun.sent) : undefined;
}
