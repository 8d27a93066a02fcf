import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember, type Member } from "../../core/membership/member.ts";
import { type JoinRequests, joinExistingCluster } from "./join-cluster.ts";

const URLS = { a: "http://a:2380", b: "http://b:2380", c: "http://c:2380" };
const started = (id: bigint, name: keyof typeof URLS): Member =>
  createMember({ id, name, peerURLs: [URLS[name]], clientURLs: [`http://${name}:2379`] });
const added = (id: bigint): Member => createMember({ id, peerURLs: [URLS.c] });
const others = [started(1n, "a"), started(2n, "b")];

/** The ID that member c takes when a and b tell these lists, or why it does not start. */
async function idOf(
  lists: Readonly<Record<string, readonly Member[] | undefined>>,
  addressOf = (host: string): string => host,
  downgrades: Readonly<Record<string, boolean>> = { [URLS.a]: false, [URLS.b]: false },
): Promise<bigint | string> {
  const requests: JoinRequests = {
    cluster: (urls) => {
      const members = lists[urls[0]!];
      return Promise.resolve(members === undefined ? undefined : { clusterId: 7n, members });
    },
    versions: () => Promise.resolve({ server: "3.7.1", cluster: "3.7.0" }),
    downgradeEnabled: (urls) => Promise.resolve(downgrades[urls[0]!]),
  };
  const joined = await joinExistingCluster(requests, {
    name: "c",
    initialCluster: new Map(Object.entries(URLS).map(([name, url]) => [name, [url]])),
    initialClusterToken: "",
    maxLearners: 1,
    resolve: (host) => Promise.resolve(addressOf(host)),
  });
  return joined.ok ? joined.localId : joined.reason;
}

test("a member that joins with the address of a removed one does not take its ID from a member that lags", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, started(3n, "c")], [URLS.b]: [...others, added(4n)] }), 4n);
});

test("a member joins also when the first that is asked has not heard of it yet", async () => {
  assert.equal(await idOf({ [URLS.a]: others, [URLS.b]: [...others, added(4n)] }), 4n);
  assert.equal(await idOf({ [URLS.b]: [...others, added(4n)] }), 4n);
});

test("without a better answer the first one counts", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, started(3n, "c")], [URLS.b]: others }), 3n);
  assert.equal(await idOf({ [URLS.a]: others }), "error validating peerURLs: member count is unequal");
  assert.match(String(await idOf({})), /^cannot fetch cluster info from peer urls/);
});

test("members whose names have one address, as behind a router that goes by the name, keep their own IDs", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, added(4n)] }, () => "10.0.0.1"), 4n);
});

test("a member that the cluster knows by its address is found by its name", async () => {
  const byAddress = createMember({ id: 4n, peerURLs: ["http://10.0.0.3:2380"] });
  assert.equal(await idOf({ [URLS.a]: [...others, byAddress] }, (host) => (host === "c" ? "10.0.0.3" : host)), 4n);
});

test("a member does not join a cluster that leaves its release, whichever of the others tells of that", async () => {
  for (const url of [URLS.a, URLS.b])
    assert.equal(
      await idOf({ [URLS.a]: [...others, added(4n)] }, undefined, { [url]: true }),
      "incompatible with current running cluster",
    );
});
