/**
 * Gives followers the database that a MsgSnap stands for (etcd server/etcdserver/server.go, sendMergedSnap).
 *
 * DIVERGES: a leader whose file cannot be read back hands over, or the follower would never catch up (ADR 0032). It
 * judges that by its own disk: a refusal may be the follower's fault.
 */
import { idHex } from "../../../base/bytes.ts";
import { loadConsistentIndex } from "../../../core/apply/consistent-index.ts";
import { confStateOf } from "../../../core/membership/conf-state-json.ts";
import { loadMembership } from "../../../core/membership/membership-store.ts";
import { encodeV2Membership } from "../../../core/membership/v2-snapshot.ts";
import type { MemoryStorage } from "../../../core/raft/memory-storage.ts";
import { type Message, NONE } from "../../../core/raft/types.ts";
import { type BoltSnapshot, SNAPSHOT_PIECE_BYTES } from "../../../storage/bolt/snapshot.ts";
import { entryCheck } from "../entry-check.ts";
import type { MemberHost } from "../member-host.ts";
import { CountedTransfer } from "../metrics/catch-up-metrics.ts";
import { type SuccessorHost, successorOf } from "../raft/leadership-transfer.ts";
import { isReadFailure } from "../reading-turns.ts";

export type SentDatabasesHost = SuccessorHost &
  Pick<MemberHost, "clock" | "isLeader" | "isStopping" | "logger" | "metrics" | "transferLeader">;

/** Members with the same damage would pass the leadership around for ever, and each change prolongs all leases. */
const HANDOVERS_MAX = 3;

export class SentDatabases {
  readonly #member: SentDatabasesHost;
  readonly #storage: MemoryStorage;
  /** Who was asked to take over since a database was last delivered. */
  #asked: bigint[];

  constructor(member: SentDatabasesHost, storage: MemoryStorage) {
    this.#member = member;
    this.#storage = storage;
    this.#asked = [];
  }

  /**
   * Sends the database as it is now; resolves to whether the follower has it. Rejects when it cannot be committed or
   * read.
   */
  async send(message: Message): Promise<boolean> {
    const { clock, logger, metrics, peers } = this.#member;
    const database = await this.#pin();
    const { sending } = metrics.catchUp;
    const transfer = new CountedTransfer(clock.now(), database.sizeBytes);
    sending.set(message.to, transfer);
    try {
      // Entries were applied while the snapshot was being made. Its index is the one inside it, or they would be
      // applied twice.
      const { index, term: storedTerm } = loadConsistentIndex(database.reader);
      // A database of etcd 3.4 has none until an entry is applied to it. No entries would ever match behind a wrong
      // one.
      const term = storedTerm > 0 ? storedTerm : this.#storage.term(index);
      if (typeof term !== "number") return false;
      const membership = loadMembership(database.reader);
      // From the members, not from the configuration stored beside them: in a restored backup that is the old
      // cluster's.
      const confState = confStateOf(membership.members);
      const merged: Message = {
        ...message,
        snapshot: { data: encodeV2Membership(membership), metadata: { confState, index, term } },
      };
      logger.info("sending merged snapshot", { to: idHex(message.to), bytes: database.sizeBytes, index });
      if (await peers.sendSnapshot(merged, { totalBytes: database.sizeBytes, pieces: transfer.count(database) })) {
        this.#asked = [];
        return true;
      }
    } finally {
      if (sending.get(message.to) === transfer) sending.delete(message.to);
      database.close();
    }
    // A transfer that the other end broke off says nothing about the file.
    if (database.isExhausted) await this.#handOverIfDamaged(message.to);
    return false;
  }

  async #pin(): Promise<BoltSnapshot> {
    const database = await this.#member.state.backend.snapshot();
    // One buffer for all pieces: with a fresh one each V8 would collect the whole heap again and again.
    const memory = new Uint8Array(SNAPSHOT_PIECE_BYTES);
    database.allocate = (bytes) => memory.subarray(0, bytes);
    return database;
  }

  get #mayHandOver(): boolean {
    return this.#member.isLeader && !this.#member.isStopping && this.#asked.length < HANDOVERS_MAX;
  }

  async #handOverIfDamaged(follower: bigint): Promise<void> {
    if (!this.#mayHandOver) return;
    const member = this.#member;
    const damage = await this.#findDamage();
    if (damage === undefined || !this.#mayHandOver) return;
    member.logger.error("the database is damaged: a follower cannot be given it", { error: damage.message });
    const untried = successorOf(member, new Set([follower, ...this.#asked]));
    const transferee = untried === NONE ? successorOf(member, new Set([follower])) : untried;
    if (transferee === NONE) return;
    this.#asked.push(transferee);
    member.transferLeader(transferee);
  }

  /** Reads the file as a backup would. */
  async #findDamage(): Promise<Error | undefined> {
    const database = await this.#pin();
    try {
      for await (const _ of database.pieces(entryCheck(this.#member.state.backend.path)));
      return undefined;
    } catch (error) {
      if (!isReadFailure(error)) throw error;
      return error;
    }
  }
}
