import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { CLUSTER_ID, startPeerNode } from "../../../../test/support/peer-node.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import type { RecordsRequest } from "../../state/corruption/state-summary.ts";
import { NodeDialer } from "./node-dialer.ts";
import { PeerRequests } from "./peer-requests.ts";

test("a request for a summary arrives whole, and counts only if the expected member responds", async (t) => {
  const node = await startPeerNode(1n);
  const clock = new NodeClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: 5000 });
  t.after(() => {
    dialer.close();
    return node.close();
  });
  const hashes = { leaseHash: 4_000_000_000, authHash: 2, alarmHash: 3 };
  const summary = { compactRevision: 0, liveBytes: 9, ...hashes };
  t.mock.method(node.server, "stateSummary", async ({ index, hashesKeys }: { index: number; hashesKeys: boolean }) =>
    index === 1 ? "behind" : { ...summary, revision: index, keyHash: Number(hashesKeys) },
  );
  const requests = new PeerRequests({ dialer, clock, logger: SILENT_LOGGER, timeoutMs: 20_000 });
  const ask = (index: number, hashesKeys = false, ids = {}, url = node.url) =>
    requests.stateSummary([url], { clusterId: CLUSTER_ID, memberId: 1n, ...ids }, { index, hashesKeys });
  assert.deepEqual(await ask(7, true), { ...summary, revision: 7, keyHash: 1 });
  assert.deepEqual(await ask(8), { ...summary, revision: 8, keyHash: 0 });
  assert.equal(await ask(1), "behind");
  assert.equal(await ask(7, false, {}, `${node.url}/unknown`), "unsupported");
  await assert.rejects(ask(0), /must be a Raft index/);
  await assert.rejects(ask(7, false, { clusterId: 5n }), /cluster ID mismatch/);
  await assert.rejects(ask(7, false, { memberId: 2n }), { name: "PeerResponseError" });
});

test("a leader learns whether a member has some records, and that etcd cannot tell", async (t) => {
  const node = await startPeerNode(1n);
  const clock = new NodeClock();
  const dialer = new NodeDialer({ clock, dialTimeoutMs: 5000 });
  t.after(() => {
    dialer.close();
    return node.close();
  });
  const held: RecordsRequest = {
    revisions: [
      [2 ** 53 - 1, 0],
      [7, 127],
    ],
    digest: "ab",
  };
  t.mock.method(node.server, "holdsRecords", (request: RecordsRequest) => isDeepStrictEqual(request, held));
  const requests = new PeerRequests({ dialer, clock, logger: SILENT_LOGGER, timeoutMs: 20_000 });
  assert.equal(await requests.holdsRecords([node.url], CLUSTER_ID, held), true);
  assert.equal(await requests.holdsRecords([node.url], CLUSTER_ID, { ...held, digest: "cd" }), false);
  assert.equal(await requests.holdsRecords([`${node.url}/unknown`], CLUSTER_ID, held), undefined);
  await assert.rejects(requests.holdsRecords([node.url], 5n, held), /cluster ID mismatch/);
  for (const revisions of [[], Array.from({ length: 257 }, () => [1, 0] as const)])
    await assert.rejects(requests.holdsRecords([node.url], CLUSTER_ID, { ...held, revisions }), /must list up to 256/);
});
