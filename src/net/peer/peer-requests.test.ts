import assert from "node:assert/strict";
import { test } from "node:test";
import { startPeerNode } from "../../../test/support/peer-node.ts";
import { type Logger, SILENT_LOGGER } from "../../io/logger.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { PeerRequests } from "./peer-requests.ts";

test("a peer that is stopping is logged with its refusal, not as one whose answer cannot be read", async (t) => {
  const node = await startPeerNode(1n);
  t.after(() => node.close());
  node.network.stop();
  const warnings: unknown[] = [];
  const logger: Logger = { ...SILENT_LOGGER, warn: (message, fields) => warnings.push([message, fields?.error]) };
  const requests = new PeerRequests({ dialer: node.dialer, clock: new NodeClock(), logger, timeoutMs: 5000 });
  assert.equal(await requests.versions([node.url]), undefined);
  assert.equal(await requests.downgradeEnabled([node.url]), undefined);
  assert.equal(await requests.cluster([node.url]), undefined);
  assert.equal(await requests.cluster([node.url], { mayBeAbsent: true }), undefined);
  assert.deepEqual(warnings, [
    ["failed to reach the peer URL", "status 503: stopped"],
    ["failed to reach the peer URL", "status 503: stopped"],
    ["failed to get cluster response", "status 503: stopped"],
  ]);
});
