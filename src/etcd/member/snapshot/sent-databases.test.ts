import assert from "node:assert/strict";
import { test } from "node:test";
import { FileError } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { MemoryStorage } from "../../raft/memory-storage.ts";
import { MessageType, newMessage } from "../../raft/types.ts";
import { Features } from "../features.ts";
import type { MemberHost } from "../member-host.ts";
import { MemberMetrics } from "../metrics/member-metrics.ts";
import { SentDatabases } from "./sent-databases.ts";

/**
 * Member 1 of four, which cannot read its database to the end and sends it to member 2. It stays leader after every
 * transfer attempt.
 */
function damagedLeader() {
  const asked: bigint[] = [];
  const transfer = { isDelivered: false, isExhausted: true, closings: 0 };
  const chunks = (): never => {
    throw new FileError("read", "db", "EIO");
  };
  const reader = { get: () => undefined, scan: () => true };
  const close = (): void => void transfer.closings++;
  const snapshot = async () => ({ reader, sizeBytes: 0, isExhausted: transfer.isExhausted, chunks, close });
  const host = {
    damage: { isOutvoted: false },
    features: new Features(SILENT_LOGGER),
    isLeader: true,
    isStopping: false,
    logger: SILENT_LOGGER,
    memberId: 1n,
    clock: { now: () => 0 },
    metrics: new MemberMetrics(),
    node: { basicStatus: () => ({ hardState: { commit: 0 } }), withProgress() {} },
    peers: { sendSnapshot: async () => transfer.isDelivered, activeSinceMs: Number },
    state: { cluster: { votingMembers: () => [1n, 2n, 3n, 4n].map((id) => ({ id })) }, backend: { snapshot } },
    transferLeader: (id: bigint) => asked.push(id),
  };
  const databases = new SentDatabases(host as unknown as MemberHost, new MemoryStorage());
  return { asked, transfer, send: () => databases.send(newMessage(MessageType.MsgSnap, 2n)) };
}

test("a leader with a damaged database prefers untried voters, and transfers at most three times until a database is delivered", async () => {
  const { asked, transfer, send } = damagedLeader();
  for (let i = 0; i < 5; i++) await send();
  assert.deepEqual(asked.splice(0), [3n, 4n, 3n]);
  transfer.isDelivered = true;
  await send();
  transfer.isDelivered = false;
  await send();
  assert.deepEqual(asked, [3n]);
});

test("a transfer that the follower aborted does not make the leader check its whole database", async () => {
  const { asked, transfer, send } = damagedLeader();
  transfer.isExhausted = false;
  assert.deepEqual([await send(), asked], [false, []]);
});

test("a pinned database is released even if none of it was read, so that its pages can be reused", async () => {
  const { transfer, send } = damagedLeader();
  transfer.isExhausted = false;
  await send();
  assert.equal(transfer.closings, 1);
});
