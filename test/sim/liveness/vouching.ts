/**
 * The situations in which no evidence can show that a member has all that it acknowledged. Only in these may the
 * majority wait for the operator's `etcdutl vouch`, and only on a member that has printed that command.
 */
import { vouch } from "../../../src/recovery/markers/vouch.ts";
import type { SimulatedNode } from "../node.ts";
import type { SupervisedCluster } from "./supervised-cluster.ts";

type Situation = (cluster: SupervisedCluster, node: SimulatedNode, healed: readonly SimulatedNode[]) => boolean;

/** Each applies only to files that were copied, or that their file system shows as other files. */
const UNDECIDABLE: Readonly<Record<string, Situation>> = {
  // The original may have gone on to acknowledge writes that only the missing voter has.
  "a voter is missing, and no healed one has watched the member from a clean stop to this start": (
    cluster,
    node,
    healed,
  ) =>
    cluster.voters.some((voter) => !healed.includes(voter)) &&
    !healed.some((peer) => cluster.machine(node).witnesses.has(peer)),
  // The original may be only stopped, at the address that the cluster knows.
  "nothing reaches the member at its peer URL until it serves": ({ joins }, node) => joins.behindService.has(node),
};

/** Vouches where that is allowed, and returns for how many members. */
export async function vouchWhereUndecidable(
  cluster: SupervisedCluster,
  healed: readonly SimulatedNode[],
): Promise<number> {
  let vouched = 0;
  for (const node of healed) {
    const machine = cluster.machine(node);
    const { files, asksForVouching, steps } = machine;
    const situation = Object.keys(UNDECIDABLE).find((name) => UNDECIDABLE[name]!(cluster, node, healed));
    // An outdated copy that can be reached catches up from the others, and needs nobody's word.
    const isCopy = files === "moved" || (files === "outdated" && cluster.joins.behindService.has(node));
    if (!isCopy || !asksForVouching || situation === undefined) continue;
    machine.asksForVouching = false;
    steps.push(`vouched for, as ${situation}`);
    await cluster.await(vouch({ fileSystem: node.disk, dirs: { root: "data" } }), 10_000, "vouching");
    vouched++;
  }
  return vouched;
}
