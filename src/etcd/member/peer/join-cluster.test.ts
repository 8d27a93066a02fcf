import assert from "node:assert/strict";
import { test } from "node:test";
import { createMember, type Member } from "../../state/membership/member.ts";
import { type JoinRequests, joinExistingCluster } from "./join-cluster.ts";

const URLS = { a: "http://a:2380", b: "http://b:2380", c: "http://c:2380" };
const started = (id: bigint, name: keyof typeof URLS): Member =>
  createMember({ id, name, peerURLs: [URLS[name]], clientURLs: [`http://${name}:2379`] });
const added = (id: bigint): Member => createMember({ id, peerURLs: [URLS.c] });
const others = [started(1n, "a"), started(2n, "b")];

/** The ID that member c adopts when a and b return these member lists, or the reason why it cannot start. */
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

test("a member that joins at a removed member's address does not adopt the old ID from a lagging peer", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, started(3n, "c")], [URLS.b]: [...others, added(4n)] }), 4n);
});

test("a member joins even if the first peer that it asks does not know it yet", async () => {
  assert.equal(await idOf({ [URLS.a]: others, [URLS.b]: [...others, added(4n)] }), 4n);
  assert.equal(await idOf({ [URLS.b]: [...others, added(4n)] }), 4n);
});

test("the first peer's response is used if no other peer has a better one", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, started(3n, "c")], [URLS.b]: others }), 3n);
  assert.equal(await idOf({ [URLS.a]: others }), "error validating peerURLs: member count is unequal");
  assert.match(String(await idOf({})), /^cannot fetch cluster info from peer urls/);
});

test("members whose host names resolve to one address, as behind a name-based router, keep their own IDs", async () => {
  assert.equal(await idOf({ [URLS.a]: [...others, added(4n)] }, () => "10.0.0.1"), 4n);
});

test("a member registered by IP address is matched by its host name", async () => {
  const byAddress = createMember({ id: 4n, peerURLs: ["http://10.0.0.3:2380"] });
  assert.equal(await idOf({ [URLS.a]: [...others, byAddress] }, (host) => (host === "c" ? "10.0.0.3" : host)), 4n);
});

test("a member does not join a cluster that is downgrading from its version, whichever peer reports that", async () => {
  for (const url of [URLS.a, URLS.b])
    assert.equal(
      await idOf({ [URLS.a]: [...others, added(4n)] }, undefined, { [url]: true }),
      "incompatible with current running cluster",
    );
});
