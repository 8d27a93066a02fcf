/**
 * Election rules for a node "in doubt": one whose log may lack entries that it has acknowledged (ADR 0061). DIVERGES:
 * etcd-io/raft votes as if the log were complete, which can elect a leader that lacks committed entries.
 *
 * Such a node votes only once it knows the last log position of every other voter, and then only for a candidate whose
 * log is at least as up to date as all of them. It learns those positions from the voters' vote requests. While it may
 * not campaign, it still sends pre-vote requests, so that other nodes in doubt learn its position. A voter that grants
 * one has no later log. That is all that a voter can tell which does not know yet that it is one.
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
   * True if the node's storage is a copy of its data directory, and so may be outdated. It is then expected, and no
   * sign of a faulty disk, that the leader believes the node has entries that it lacks.
   */
  readonly isCopy: boolean;
  /** An index that is known to be committed. The node votes for no log that ends before it. */
  readonly committedIndex?: number;
  /** True if the node's log has all that the node acknowledged. It then needs no other voter's position. */
  readonly isLogComplete?: boolean;
  /**
   * The term of the entries with which every log of a new cluster begins. For a candidate whose log ends in this term,
   * the node need not know every voter's position, so that a majority can hold the first election.
   */
  readonly firstTerm?: number;
  /** Voters whose positions the node needs too, although its own configuration may lack them. */
  readonly formerVoters?: readonly bigint[];
  /** The positions of voters that send no vote requests, and have reported them in another way. */
  readonly reported?: ReadonlyMap<bigint, Position>;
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
  readonly #options: DoubtOptions;
  readonly #positions: Map<bigint, Position>;
  /** The position in this node's last pre-vote requests. */
  #announced: Position | undefined = undefined;
  #transferPauseTicks = 0;
  #transfers = 0;

  constructor(node: Node, options: DoubtOptions) {
    this.isCopy = options.isCopy;
    this.#node = node;
    this.#options = options;
    this.#positions = new Map(options.reported);
  }

  tick(): void {
    this.#transferPauseTicks--;
  }

  /** Records what a message shows of its sender's last log position. Call it for every message, whatever its term. */
  observe({ type, from, index, logTerm, reject }: Message): void {
    if (type === MessageType.MsgVote || type === MessageType.MsgPreVote)
      this.#positions.set(from, { index, term: logTerm });
    else if (type === MessageType.MsgPreVoteResp && !reject && this.#announced !== undefined)
      this.#positions.set(from, this.#positions.get(from) ?? this.#announced);
  }

  /** Whether this node may vote for a candidate (possibly itself) whose log ends at the given position. */
  allows(candidate: Position): boolean {
    const { applied, committedIndex = 0, isLogComplete, firstTerm = -1 } = this.#options;
    if (candidate.index < committedIndex || isBefore(candidate, applied)) return false;
    if (isLogComplete === true) return true;
    return this.#otherVoters().every((id) => {
      const position = this.#positions.get(id);
      return position === undefined ? candidate.term <= firstTerm : !isBefore(candidate, position);
    });
  }

  /** Sends this node's last position to the other voters, in pre-vote requests. */
  announce(): void {
    const node = this.#node;
    const last = { index: node.log.lastIndex(), term: node.log.lastTerm() };
    const { applied } = this.#options;
    const { index, term } = isBefore(last, applied) ? applied : last;
    this.#announced = { index, term };
    for (const id of this.#otherVoters())
      node.send({ ...newMessage(MessageType.MsgPreVote, id), term: node.term + 1, index, logTerm: term });
  }

  /**
   * Forces a new term. The current leader's match index for this node is too high, so it would never resend the lost
   * entries, while the leader of a new term probes from scratch. Requests a leadership transfer to each other voter in
   * turn. This node's member list may be outdated, so that none of them can take over. It then makes the leader step
   * down, which costs the cluster an election.
   */
  replaceLeader(leader: bigint): void {
    const node = this.#node;
    const successors = this.#otherVoters().filter((id) => id !== leader);
    if (this.#transferPauseTicks > 0) return;
    this.#transferPauseTicks = TRANSFER_PAUSE_TIMEOUTS * node.config.electionTick;
    const from = successors[this.#transfers++ % (successors.length + 1)];
    if (from !== undefined) node.send({ ...newMessage(MessageType.MsgTransferLeader, leader), from });
    // A rejected pre-vote of a later term makes any leader step down, and promises nothing.
    else node.send({ ...newMessage(MessageType.MsgPreVoteResp, leader), term: node.term + 1, reject: true });
  }

  #otherVoters(): bigint[] {
    const { id, tracker } = this.#node;
    const voters = new Set([...tracker.config.voters.ids().ids, ...(this.#options.formerVoters ?? [])]);
    return [...voters].filter((each) => each !== id);
  }
}

function isBefore(a: Position, b: Position): boolean {
  return a.term < b.term || (a.term === b.term && a.index < b.index);
}
