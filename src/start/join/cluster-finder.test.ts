import assert from "node:assert/strict";
import { test } from "node:test";
import { hostUrl } from "../../base/go/go-url.ts";
import { createMember } from "../../etcd/state/membership/member.ts";
import { ClusterFinder } from "./cluster-finder.ts";
import type { JoinEnvironment } from "./join-environment.ts";

const peerUrl = (name: string): string => `http://${name}:2380`;

function cluster(clusterId: bigint, names: string[]) {
  const members = names.map((name, at) =>
    createMember({ id: BigInt(at + 1), name, peerURLs: [peerUrl(name)], clientURLs: [`http://${name}:2379`] }),
  );
  return { kind: "member", clusterId, members };
}

test("the suggested --join flag omits an address that another cluster has taken over", async () => {
  const states = { [peerUrl("a")]: cluster(1n, ["a"]), [peerUrl("b")]: cluster(2n, ["a", "b", "c"]) };
  const config = {
    name: "c",
    advertisePeerUrls: [hostUrl("http", "c:2380")],
    initialCluster: new Map(["a", "b", "c"].map((name) => [name, [peerUrl(name)]])),
    initialClusterSearchUrls: [],
    initialClusterToken: "etcd-cluster",
  };
  const environment = { config, peers: { probe: async (url: string) => states[url] } } as unknown as JoinEnvironment;
  const found = await new ClusterFinder(environment, undefined).find(undefined);
  assert.ok(found.kind === "wait");
  assert.deepEqual(found.reason.match(/--join=\S+/g), ["--join=http://a:2379", "--join=http://b:2379"]);
});
