/**
 * Election rules for a node "in doubt": one whose log may lack entries that it has acknowledged (ADR 0061). DIVERGES:
 * etcd-io/raft votes as if the log were complete, which can elect a leader that lacks committed entries.
 *
 * Such a node votes only once it knows the last log position of every other voter, and then only for a candidate whose
 * log is at least as up to date as all of them. It learns those positions from the voters' vote requests. While it may
 * not campaign, it still sends pre-vote requests and ignores the responses, so that other nodes in doubt learn its
 * position.
 */
import { type Message, MessageType, newMessage } from "./types.ts";

/**
 * Election timeouts between two requests for a leadership transfer. A transfer can take one election timeout, during
 * which the leader drops proposals.
 */
const TRANSFER_PAUSE_TIMEOUTS = 3;

/** A position in the Raft log: the index and term of an entry. */
export interface Position {
  readonly index: number;
  readonly term: number;
}

/** Options of `RawNode.doubt()`, for a node whose log may lack entries that it has acknowledged. */
export interface DoubtOptions {
  /** The last entry that the node has applied. The node's log may end before this entry. */
  readonly applied: Position;
  /**
   * After this many election timeouts, the node votes normally again. Infinity if there is evidence that entries are
   * missing.
   */
  readonly patienceTimeouts: number;
  /**
   * True if the node's storage is a copy of its data directory, and so may be outdated. It is then expected, and no
   * sign of a faulty disk, that the leader believes the node has entries that it lacks.
   */
  readonly isCopy: boolean;
}

/** The part of RaftState that {@link Doubt} uses. */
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

  /** Records the sender's last log position. Call it for every vote or pre-vote request, whatever its term. */
  observe({ from, index, logTerm }: Message): void {
    this.#positions.set(from, { index, term: logTerm });
  }

  /** Whether this node may vote for a candidate (possibly itself) whose log ends at the given position. */
  allows(candidate: Position): boolean {
    if (this.#patienceTicks <= 0) return true;
    const others = this.#otherVoters().map((id) => this.#positions.get(id));
    return [this.#applied, ...others].every((each) => each !== undefined && !isBefore(candidate, each));
  }

  /** Sends this node's last position to the other voters, in pre-vote requests. */
  announce(): void {
    const node = this.#node;
    const last = { index: node.log.lastIndex(), term: node.log.lastTerm() };
    const { index, term } = isBefore(last, this.#applied) ? this.#applied : last;
    for (const id of this.#otherVoters())
      node.send({ ...newMessage(MessageType.MsgPreVote, id), term: node.term + 1, index, logTerm: term });
  }

  /**
   * Forces a leader change, and returns true if one can be expected. The current leader's match index for this node is
   * too high, so it would never resend the lost entries, while a new leader probes from scratch. Requests a leadership
   * transfer to another voter. If the leader and this node are the only voters, the leader steps down because this node
   * stops responding. Returns false if neither is possible, as for a learner in a cluster with one voter.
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
