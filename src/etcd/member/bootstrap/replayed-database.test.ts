import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { ClusterMemberAttrSetRequest } from "../../../base/proto/generated/membership.ts";
import { ConfChange } from "../../../base/proto/generated/raft.ts";
import { seatsOf } from "../../../recovery/backup/restore/restored-cluster.ts";
import { encodeRaftRequest, RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import { RaftCluster } from "../../state/membership/cluster.ts";
import { addChange, promoteChange } from "../../state/membership/conf-change-context.ts";
import { createMember } from "../../state/membership/member.ts";
import { followAttributes, followChange } from "./replayed-database.ts";

test("a replay for a restore tracks members that joined after the base snapshot, and none that the cluster rejected", () => {
  const backend = new MemoryBackend();
  const cluster = new RaftCluster({ localId: 0n, clusterId: 0n, backend, learnersMax: Number.POSITIVE_INFINITY });
  const add = (id: bigint, host: string, isLearner: boolean): void =>
    followChange(
      cluster,
      ConfChange.create(addChange(createMember({ id, peerURLs: [`http://${host}:1`], isLearner }))),
    );
  const publish = (memberID: bigint, name: string): void => {
    const attributes = ClusterMemberAttrSetRequest.encode({ memberID, memberAttributes: { name, clientUrls: [] } });
    const payload = encodeRaftRequest(RequestField.ClusterMemberAttrSet, attributes, 1n);
    const request = new RaftRequestReader();
    request.read(payload);
    followAttributes(cluster, request, payload);
  };
  add(1n, "a", false);
  publish(1n, "a");
  add(2n, "b", true);
  // The cluster rejected this change because of --max-learners, so it is repeated below.
  add(3n, "c", true);
  publish(2n, "b");
  followChange(cluster, ConfChange.create(promoteChange(2n)));
  add(4n, "c", true);
  publish(4n, "c");
  add(5n, "a", false);
  publish(5n, "rival");
  assert.deepEqual(seatsOf(cluster.members()), [
    { name: "a", peerURLs: ["http://a:1"], isLearner: false },
    { name: "b", peerURLs: ["http://b:1"], isLearner: false },
    { name: "c", peerURLs: ["http://c:1"], isLearner: true },
  ]);
});
