import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedCluster } from "../../../test/sim/cluster.ts";
import { put } from "../../../test/sim/serving-cluster.ts";
import { AuthUserAddRequest } from "../../base/proto/generated/rpc.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import { nearbyData } from "./nearby-data.ts";

const USER = AuthUserAddRequest.encode(AuthUserAddRequest.create({ name: "root", options: { noPassword: true } }));

for (const [name, members, use, expected] of [
  ["a member that nobody has used is no data", 1, "nothing", undefined],
  ["a key counts, even if only the WAL has it", 1, "key", "data/member"],
  ["a user counts", 1, "user", "data/member"],
  ["a member of a larger cluster counts, because it may only lag", 3, "nothing", "data/member"],
] as const)
  test(name, async () => {
    const cluster = new SimulatedCluster({ seed: 1, members });
    cluster.startAll();
    await cluster.run(4000);
    const node = cluster.nodes[0]!;
    if (use === "key") await put(cluster, node, "key", "value");
    if (use === "user")
      await cluster.await(node.running!.member.proposer.request(RequestField.AuthUserAdd, USER), 5000, "a user");
    node.kill();
    const found = await cluster.await(nearbyData(node.disk, "data/member"), 10_000, "the search");
    assert.equal(found, expected);
  });
