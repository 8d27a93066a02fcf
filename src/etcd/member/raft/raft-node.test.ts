import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { MemoryStorage } from "../../raft/memory-storage.ts";
import { MessageType, newEntry, newMessage } from "../../raft/types.ts";
import type { BootstrappedRaft } from "../bootstrap/bootstrap.ts";
import { createRaftNode } from "./raft-node.ts";

test("small entries in flight to a slow follower are counted with their memory overhead", () => {
  const storage = new MemoryStorage();
  const confState = { voters: [1n], learners: [2n], votersOutgoing: [], learnersNext: [], autoLeave: false };
  storage.applySnapshot({ data: new Uint8Array(0), metadata: { confState, index: 1, term: 1 } });
  const raft = { memberId: 1n, storage, peers: [] } as unknown as BootstrappedRaft;
  const config = { electionTicks: 10, catchupBytes: 1 << 20, preVote: false };
  const options = { config, random: { integer: () => 0 }, logger: SILENT_LOGGER };
  const node = createRaftNode(raft, options as unknown as Parameters<typeof createRaftNode>[1]);
  node.campaign();
  for (const vote of node.ready().messages.flatMap(({ responses }) => responses)) node.step(vote);
  const { term } = node.basicStatus().hardState;
  node.step({ ...newMessage(MessageType.MsgAppResp, 1n), from: 2n, term, index: 2 });
  node.ready();

  const data = new Uint8Array(44);
  for (let i = 0; i < 10; i++) node.proposeEntries(Array.from({ length: 1000 }, () => newEntry(data)));
  const sent = node.ready().messages.flatMap(({ to, entries }) => (to === 2n ? entries : []));
  assert.equal(sent.length, 4000);
});
