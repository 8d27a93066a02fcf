/**
 * The elections of a node whose log may lack entries that it has acknowledged (ADR 0061). DIVERGES: etcd-io/raft votes
 * as if the log were whole, which can elect a leader that lacks committed entries.
 *
 * Such a node takes part in an election only once it knows where the log of every other voter ends, and then only for a
 * log that is at least as up to date as all of them. It learns that from their vote requests. While it may not campaign
 * it sends pre-vote requests all the same, and ignores the responses, so that other nodes in doubt learn its position.
 */
import { type Message, MessageType, newMessage } from "./types.ts";

/** A transfer has one election timeout, during which the leader takes no proposals. */
const TRANSFER_PAUSE_TIMEOUTS = 3;

/** An entry of the log. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** For `RawNode.doubt()`. */
export interface DoubtOptions {
  /** The last entry that the node has applied. Its log may end before it. */
  readonly applied: Position;
  /**
   * After this many election timeouts it votes like any node. Infinity if there is evidence that entries are missing.
   */
  readonly patienceTimeouts: number;
  /** Its storage is an older copy. A leader that counts on entries which it lacks is then no sign of a faulty disk. */
  readonly isCopy: boolean;
}

/** What this file needs of a node. */
interface Node {
  readonly id: bigint;
  readonly term: number;
  readonly config: { readonly electionTick: number };
  readonly log: { lastIndex(): number; lastTerm(): number };
  readonly tracker: { readonly config: { readonly voters: { ids(): { readonly ids: readonly bigint[] } } } };
  send(message: Message): void;
}

export class Doubt {
  readonly isCopy: boolean;
  readonly #node: Node;
  readonly #applied: Position;
  readonly #positions: Map<bigint, Position>;
  #patienceTicks: number;
  #transferPauseTicks: number;
  #transfers: number;

  constructor(node: Node, { applied, patienceTimeouts, isCopy }: DoubtOptions) {
    this.isCopy = isCopy;
    this.#node = node;
    this.#applied = applied;
    this.#positions = new Map();
    this.#patienceTicks = patienceTimeouts * node.config.electionTick;
    this.#transferPauseTicks = 0;
    this.#transfers = 0;
  }

  tick(): void {
    this.#patienceTicks--;
    this.#transferPauseTicks--;
  }

  /** To be called with every vote request, of any term. */
  observe({ from, index, logTerm }: Message): void {
    this.#positions.set(from, { index, term: logTerm });
  }

  /** Whether the node may vote for a candidate, itself included, whose log ends there. */
  allows(candidate: Position): boolean {
    if (this.#patienceTicks <= 0) return true;
    const others = this.#otherVoters().map((id) => this.#positions.get(id));
    return [this.#applied, ...others].every((each) => each !== undefined && !isBefore(candidate, each));
  }

  /** Tells the other voters how far this node has got. */
  announce(): void {
    const node = this.#node;
    const last = { index: node.log.lastIndex(), term: node.log.lastTerm() };
    const { index, term } = isBefore(last, this.#applied) ? this.#applied : last;
    for (const id of this.#otherVoters())
      node.send({ ...newMessage(MessageType.MsgPreVote, id), term: node.term + 1, index, logTerm: term });
  }

  /**
   * The leader remembers that this node had more entries, and never sends those again. A new leader starts afresh, so
   * this asks for a transfer. A leader with no other voter steps down when this node stays silent. Returns false if
   * neither can happen, as for the learner of a single voter.
   */
  replaceLeader(leader: bigint): boolean {
    const node = this.#node;
    const successors = this.#otherVoters().filter((id) => id !== leader);
    this.#patienceTicks = Number.POSITIVE_INFINITY;
    if (successors.length === 0) return node.tracker.config.voters.ids().ids.includes(node.id);
    if (this.#transferPauseTicks > 0) return true;
    this.#transferPauseTicks = TRANSFER_PAUSE_TIMEOUTS * node.config.electionTick;
    const from = successors[this.#transfers++ % successors.length]!;
    node.send({ ...newMessage(MessageType.MsgTransferLeader, leader), from });
    return true;
  }

  #otherVoters(): bigint[] {
    const { id, tracker } = this.#node;
    return tracker.config.voters.ids().ids.filter((each) => each !== id);
  }
}

function isBefore(a: Position, b: Position): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}
