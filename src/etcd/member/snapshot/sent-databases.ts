/**
 * Sends the database to a follower together with a MsgSnap (etcd server/etcdserver/server.go, sendMergedSnap).
 *
 * DIVERGES: a leader that cannot read its own database transfers its leadership, or the follower would never catch up
 * (ADR 0032). The leader verifies its own file first, because a rejected snapshot may be the follower's fault.
 */
import { idHex } from "../../../base/bytes.ts";
import { remedyText, withLead } from "../../../base/remedy/problem.ts";
import { recoverCluster } from "../../../base/remedy/procedures.ts";
import { type BoltSnapshot, SNAPSHOT_CHUNK_BYTES } from "../../disk/bolt/snapshot.ts";
import type { MemoryStorage } from "../../raft/memory-storage.ts";
import { type Message, NONE } from "../../raft/types.ts";
import { loadConsistentIndex } from "../../state/apply/consistent-index.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import { loadMembership } from "../../state/membership/membership-store.ts";
import { encodeV2Membership } from "../../state/membership/v2-snapshot.ts";
import { isReadFailure } from "../disk-error-guard.ts";
import { entryCheck } from "../entry-check.ts";
import type { MemberHost } from "../member-host.ts";
import { CountedTransfer } from "../metrics/catch-up-metrics.ts";
import { type SuccessorHost, successorOf } from "../raft/leadership-transfer.ts";

export type SentDatabasesHost = SuccessorHost &
  Pick<
    MemberHost,
    "clock" | "damage" | "features" | "isLeader" | "isStopping" | "logger" | "metrics" | "transferLeader"
  >;

/**
 * The limit on leadership transfers. Members with the same damage would otherwise pass the leadership around forever,
 * and each leader change extends all leases.
 */
const HANDOVERS_MAX = 3;
const REFUSAL_STEP = remedyText([
  { text: "Start the other voters." },
  ...withLead("If they are lost for good,", recoverCluster({ member: { name: "" } })),
]);

export class SentDatabases {
  readonly #member: SentDatabasesHost;
  readonly #storage: MemoryStorage;
  /** The members that were asked to take over the leadership since a database was last delivered. */
  #triedVoters: bigint[] = [];

  constructor(member: SentDatabasesHost, storage: MemoryStorage) {
    this.#member = member;
    this.#storage = storage;
  }

  /**
   * Sends the current database. Resolves to true if the follower has received it. Rejects if the database cannot be
   * committed or read.
   */
  async send(message: Message): Promise<boolean> {
    const { clock, damage, features, logger, metrics, peers } = this.#member;
    // The follower would agree with this member afterwards, and give wrong data a majority.
    const compared = await features.proof.untilCompared(message.to);
    const refusal = damage.isOutvoted && !damage.isOnlyDisputed ? "unconfirmed" : compared;
    if (!this.#member.isLeader || this.#member.isStopping) return false;
    if (refusal !== undefined) {
      const fields = { to: idHex(message.to), "next-step": REFUSAL_STEP };
      if (refusal === "unconfirmed")
        logger.warn("this member sends no snapshot until a majority holds the same data", fields);
      else
        logger.error(
          "this member sends no snapshot to a member whose keys contradict its own, until a majority agrees",
          fields,
        );
      // The receiver may side with another voter, whose snapshot then ends the dispute.
      if (damage.isOnlyDisputed && this.#mayHandOver) this.#handOver(message.to);
      return false;
    }
    const database = await this.#pin();
    const { sending } = metrics.catchUp;
    const transfer = new CountedTransfer(clock.now(), database.sizeBytes);
    sending.set(message.to, transfer);
    try {
      // Use the database's own consistent index, not the message's index. More entries were applied since Raft created
      // the message, and the follower would apply them twice.
      const { index, term: storedTerm } = loadConsistentIndex(database.reader);
      // A database from etcd 3.4 stores no term until an entry is applied to it. With a wrong term, no later append
      // would match on the follower.
      const term = storedTerm > 0 ? storedTerm : this.#storage.term(index);
      if (typeof term !== "number") return false;
      const membership = loadMembership(database.reader);
      // Derive the configuration from the member list. In a restored backup, the stored ConfState is still the old
      // cluster's.
      const confState = confStateOf(membership.members);
      const merged: Message = {
        ...message,
        snapshot: { data: encodeV2Membership(membership), metadata: { confState, index, term } },
      };
      logger.info("sending merged snapshot", { to: idHex(message.to), bytes: database.sizeBytes, index });
      if (await peers.sendSnapshot(merged, { totalBytes: database.sizeBytes, chunks: transfer.count(database) })) {
        logger.info("sent merged snapshot", { to: idHex(message.to), bytes: database.sizeBytes, index });
        this.#triedVoters = [];
        return true;
      }
    } finally {
      if (sending.get(message.to) === transfer) sending.delete(message.to);
      database.close();
    }
    // Check the file only if it was read to the end or to an error. A transfer that the follower aborted says nothing
    // about the file.
    if (database.isExhausted) await this.#handOverIfDamaged(message.to);
    return false;
  }

  async #pin(): Promise<BoltSnapshot> {
    const database = await this.#member.state.backend.snapshot();
    // Reuse one buffer for all chunks. Allocating a buffer per chunk would trigger one full garbage collection after
    // another.
    const memory = new Uint8Array(SNAPSHOT_CHUNK_BYTES);
    database.allocate = (bytes) => memory.subarray(0, bytes);
    return database;
  }

  get #mayHandOver(): boolean {
    return this.#member.isLeader && !this.#member.isStopping && this.#triedVoters.length < HANDOVERS_MAX;
  }

  async #handOverIfDamaged(follower: bigint): Promise<void> {
    if (!this.#mayHandOver) return;
    const member = this.#member;
    const damage = await this.#findDamage();
    if (damage === undefined || !this.#mayHandOver) return;
    member.logger.error("the database is damaged: a follower cannot be given it", { error: damage.message });
    this.#handOver(follower);
  }

  #handOver(follower: bigint): void {
    const member = this.#member;
    const untried = successorOf(member, new Set([follower, ...this.#triedVoters]));
    const transferee = untried === NONE ? successorOf(member, new Set([follower])) : untried;
    if (transferee === NONE) return;
    this.#triedVoters.push(transferee);
    member.transferLeader(transferee);
  }

  /** Reads and verifies the whole database, as a backup would. Returns the read error, if any. */
  async #findDamage(): Promise<Error | undefined> {
    const database = await this.#pin();
    try {
      for await (const _ of database.chunks(entryCheck(this.#member.state.backend.path)));
      return undefined;
    } catch (error) {
      if (!isReadFailure(error)) throw error;
      return error;
    }
  }
}
