/**
 * A member dials its peers while it starts, and they may respond faster than its disk. The simulated network delivers
 * only to members that have started, so these tests use the real peer network over a scripted dialer.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SILENT_LOGGER } from "../../src/base/io/logger.ts";
import type { DialRequest, DialResponse, PeerDialer } from "../../src/etcd/member/peer/dialer.ts";
import { MemberRemovedError } from "../../src/etcd/member/peer/peer-error.ts";
import { MESSAGE_STREAM } from "../../src/etcd/member/peer/stream-kind.ts";
import { MessageType, newMessage } from "../../src/etcd/raft/types.ts";
import { createPeers } from "../../src/start/listeners/peers.ts";
import { runMember } from "../../src/start/running-member.ts";
import { SimulatedClock } from "./clock.ts";
import { LogRing, SimulatedNode } from "./node.ts";
import { SeededRandom } from "./random.ts";

/**
 * Responds to a stream request with `status` in the next event-loop iteration. A message stream begins with a
 * heartbeat.
 */
function promptPeer(clock: SimulatedClock, status: number): PeerDialer {
  const answer = ({ url, headers }: DialRequest): DialResponse => ({
    status,
    header: () => "3.7.1",
    body: () => Promise.resolve(new Uint8Array(0)),
    stream: (onChunk) => {
      if (!url.includes(MESSAGE_STREAM.path)) return;
      const heartbeat = newMessage(MessageType.MsgHeartbeat, BigInt(`0x${url.split("/").at(-1)}`));
      const from = BigInt(`0x${headers["X-Raft-To"]}`);
      onChunk(MESSAGE_STREAM.createEncoder().encode([{ ...heartbeat, from, term: 5 }]));
    },
  });
  return {
    dial: (request) => ({
      response: new Promise((resolve) => request.isStream && clock.nextTurn(() => resolve(answer(request)))),
      abort: () => undefined,
    }),
    close: () => undefined,
  };
}

/** Starts a member with a slow disk up to the point at which the server would listen, and lets 100 ms pass. */
async function startBeside(status: number) {
  const clock = new SimulatedClock();
  const random = new SeededRandom(1);
  const node = new SimulatedNode({ name: "a", world: clock, random, log: new LogRing(), diskLatencyMs: 20 });
  const initialCluster = new Map([...node.config.initialCluster, ["b", ["http://b:2380"]]]);
  const config = { ...node.config, initialCluster, autoMaintenance: true };
  const platform = { clock, random, fileSystem: node.disk, logger: SILENT_LOGGER };
  const peers = createPeers({ ...platform, config, dialer: promptPeer(clock, status) });
  const network = { ...peers.network, verifyFirstStart: async () => initialCluster };
  const ends: Error[] = [];
  const { member } = await clock.runUntil(
    runMember(config, platform, { network, onEnd: (reason) => ends.push(reason) }).then((running) => {
      peers.attach(running);
      return running;
    }),
  );
  await clock.run(100);
  return { member, ends };
}

test("a starting member follows a leader that answers at once", async () => {
  const { member, ends } = await startBeside(200);
  assert.deepEqual(ends, []);
  assert.equal(member.state.cluster.member(member.leader)?.name, "b");
});

test("a starting member exits as removed when a peer reports that immediately", async () => {
  const { ends } = await startBeside(410);
  assert.ok(ends[0] instanceof MemberRemovedError);
});
