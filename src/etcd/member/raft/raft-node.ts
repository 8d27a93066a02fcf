/** Creates a member's Raft node with etcd's settings (etcd server/etcdserver/bootstrap.go, raftConfig). */
import { assert } from "../../../base/assert.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { Random } from "../../../base/io/random.ts";
import type { OlderEntries } from "../../raft/older-entries.ts";
import { RawNode } from "../../raft/raw-node.ts";
import type { BootstrappedRaft } from "../bootstrap/bootstrap.ts";
import type { MemberConfig } from "../config/member-config.ts";
import { ENTRY_OVERHEAD_BYTES } from "../config/memory-budget.ts";
import { STREAM_QUEUE_BYTES_MAX } from "../peer/stream-writer.ts";

const MAX_SIZE_PER_MESSAGE = 1024 * 1024;
const MAX_INFLIGHT_MESSAGES = 512;
/**
 * The in-flight entries must fit into a peer stream's queue, or the excess is dropped and resent. This limit allows 500
 * MB/s at a round trip of 100 ms.
 */
const INFLIGHT_BYTES_MAX = (3 / 4) * STREAM_QUEUE_BYTES_MAX;

export function createRaftNode(
  raft: BootstrappedRaft,
  options: { config: MemberConfig; random: Random; logger: Logger },
  olderEntries?: OlderEntries,
): RawNode {
  const { config, random } = options;
  const logger = options.logger.with({ logger: "raft" });
  const node = new RawNode({
    id: raft.memberId,
    electionTick: config.electionTicks,
    heartbeatTick: 1,
    storage: raft.storage,
    olderEntries,
    randomInt: (bound) => random.integer(bound),
    logger: {
      debug: (message) => logger.debug(message),
      info: (message) => logger.info(message),
      warn: (message) => logger.warn(message),
      error: (message) => logger.error(message),
    },
    asyncStorageWrites: true,
    // DIVERGES: etcd applies an entry only after its own WAL has it (ADR 0068).
    applyUnstableEntries: true,
    maxSizePerMsg: MAX_SIZE_PER_MESSAGE,
    maxInflightMsgs: MAX_INFLIGHT_MESSAGES,
    // DIVERGES: etcd does not limit the in-flight bytes. An etcd-ts follower with the same memory would drop anything
    // beyond this limit (`backlog.ts`).
    maxInflightBytes: Math.max(MAX_SIZE_PER_MESSAGE, Math.min(config.catchupBytes, INFLIGHT_BYTES_MAX)),
    inflightEntryBytes: ENTRY_OVERHEAD_BYTES,
    checkQuorum: true,
    preVote: config.preVote,
  });
  if (raft.peers.length > 0) {
    const refused = node.bootstrap(raft.peers);
    assert(refused === undefined, "an empty log takes the first members");
  }
  return node;
}
