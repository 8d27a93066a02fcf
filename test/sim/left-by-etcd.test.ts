/** Data directories that etcd leaves and goes on with, and that no member here would make. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { saveMember } from "../../src/core/membership/membership-store.ts";
import { saveConsistentIndex } from "../../src/server/apply/consistent-index.ts";
import { SimulatedCluster } from "./cluster.ts";
import { memberNetwork } from "./member-network.ts";
import { put, settled } from "./serving-cluster.ts";

for (const members of [1, 3])
  test(`a first start is made again where the database has the first member and the log nothing (members: ${members})`, async () => {
    const cluster = new SimulatedCluster({ seed: 1, members });
    let firstName: string | undefined;
    for (const node of cluster.nodes) {
      const { onStart } = node;
      node.onStart = ({ member }) => {
        node.onStart = onStart;
        member.raft.log.append = () => new Promise(() => undefined);
        const { backend, cluster: planned } = member.state;
        firstName = planned.members()[0]!.name;
        saveMember(backend, planned.members()[0]!);
        saveConsistentIndex(backend, 1, 1);
        backend.endBatch();
        void backend.commit().then(() => cluster.crash(node, true));
      };
    }
    cluster.startAll();
    assert.ok(await cluster.runUntil(() => cluster.crashes === members, 5000));
    const first = cluster.nodes.find(({ name }) => name === firstName)!;
    // It would lead alone.
    const options = { network: memberNetwork(cluster.network, first), config: { initialClusterToken: "another" } };
    await assert.rejects(cluster.await(first.start(options), 5000, "the start"), /repeat its flags/);
    cluster.crash(first, false);
    cluster.startAll();
    await cluster.run(5000);
    await put(cluster, cluster.leader!, "key", "value");
    await settled(cluster);
    for (const { running } of cluster.nodes) assert.equal(running!.member.state.cluster.members().length, members);
  });
