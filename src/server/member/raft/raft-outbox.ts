/**
 * Raft's messages to other members, gathered until they leave in one write per member. What says the same as a later
 * message, or less, is joined with it: under load a leader makes three appends for a follower in one turn of the loop,
 * and the follower as many acknowledgements.
 *
 * A receiver cannot tell the result from the messages one by one, except that some were slow:
 * - appends that continue each other are one append with the entries of both and the newer commit index
 * - an acknowledgement vouches for everything before it, so the newest is enough
 * - of heartbeats and their answers the newest counts, as the reads that it names include the earlier ones
 *
 * An acknowledgement that repeats the one before it (the answer to an append that only moved the commit index) waits
 * for company: it leaves with the next message to that member, at the latest with the next tick.
 */
import { payloadsSize } from "../../../core/raft/entry-size.ts";
import { type Message, MessageType } from "../../../core/raft/types.ts";

/** What raft's own appends carry at most (etcd maxSizePerMsg). */
const JOINED_BYTES_MAX = 1024 * 1024;

export class RaftOutbox {
  #messages: Message[];
  /** The newest acknowledgement to each member. */
  readonly #acknowledged: Map<bigint, Message>;
  /** Members to whom it is to be repeated. */
  readonly #repeats: Set<bigint>;

  constructor() {
    this.#messages = [];
    this.#acknowledged = new Map();
    this.#repeats = new Set();
  }

  /** True when `take` has something to send. */
  get isReady(): boolean {
    return this.#messages.length > 0;
  }

  add(message: Message): void {
    const { type, to } = message;
    if (type === MessageType.MsgAppResp && !message.reject) {
      this.#acknowledged.set(to, message);
      this.#repeats.delete(to);
    }
    const messages = this.#messages;
    for (let i = messages.length - 1; i >= 0; i--) {
      const earlier = messages[i]!;
      if (earlier.type !== type || earlier.to !== to) continue;
      const joined = earlier.term === message.term ? join(earlier, message) : undefined;
      if (joined === undefined) break;
      messages[i] = joined;
      return;
    }
    messages.push(message);
  }

  /** The answer to an append that only moved the commit index: it waits when it says nothing new. */
  addCommitAnswer(message: Message): void {
    const before = this.#acknowledged.get(message.to);
    const isRepeated =
      message.type === MessageType.MsgAppResp &&
      !message.reject &&
      before !== undefined &&
      before.term === message.term &&
      before.index >= message.index;
    if (isRepeated) this.#repeats.add(message.to);
    else this.add(message);
  }

  /** Time passes: what waits for company has waited long enough. */
  tick(): void {
    for (const to of this.#repeats) this.#messages.push(this.#acknowledged.get(to)!);
    this.#repeats.clear();
  }

  /** All that is to leave now; none of it is left. */
  take(): readonly Message[] {
    const messages = this.#messages;
    if (messages.length === 0) return messages;
    for (const to of this.#repeats) {
      if (!messages.some((message) => message.to === to)) continue;
      messages.push(this.#acknowledged.get(to)!);
      this.#repeats.delete(to);
    }
    this.#messages = [];
    return messages;
  }
}

/** One message that does what both do; undefined: there is none. Both are of one type and term and go to one member. */
function join(earlier: Message, later: Message): Message | undefined {
  switch (later.type) {
    case MessageType.MsgApp:
      return joinAppends(earlier, later);
    case MessageType.MsgAppResp:
      return earlier.reject || later.reject || later.index < earlier.index ? undefined : later;
    case MessageType.MsgHeartbeat:
    case MessageType.MsgHeartbeatResp:
      // One without a context confirms no read.
      return later.context.length === 0 && earlier.context.length > 0 ? undefined : later;
    default:
      return undefined;
  }
}

function joinAppends(earlier: Message, later: Message): Message | undefined {
  const { entries } = earlier;
  const lastTerm = entries.length === 0 ? earlier.logTerm : entries[entries.length - 1]!.term;
  if (later.index !== earlier.index + entries.length || later.logTerm !== lastTerm) return undefined;
  if (later.entries.length === 0) return { ...earlier, commit: later.commit };
  if (payloadsSize(entries) + payloadsSize(later.entries) > JOINED_BYTES_MAX) return undefined;
  return { ...earlier, entries: entries.concat(later.entries), commit: later.commit };
}
