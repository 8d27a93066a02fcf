/**
 * Collects Raft's outgoing messages, so that each peer gets them in one write, and merges redundant messages. Under
 * load a leader produces three appends per follower in one turn, and the follower as many acknowledgements.
 *
 * To the receiver, the result looks like the original messages with some of them delayed:
 * - Consecutive appends become one append with the entries of both and the newer commit index.
 * - An acknowledgement implies all earlier ones, so only the newest is sent.
 * - Only the newest heartbeat or heartbeat response is sent, since its ReadIndex context covers the earlier reads too.
 *
 * An acknowledgement that repeats the previous one (the response to an append that only advanced the commit index) is
 * deferred. It is sent with the next message to that peer, or at the next tick at the latest.
 */
import { payloadsSize } from "../../raft/entry-size.ts";
import { type Message, MessageType } from "../../raft/types.ts";

/** The size limit of a merged append, the same as for Raft's own appends (etcd maxSizePerMsg). */
const JOINED_BYTES_MAX = 1024 * 1024;

export class RaftOutbox {
  #messages: Message[] = [];
  /** The newest acknowledgement to each member. */
  readonly #acknowledged = new Map<bigint, Message>();
  /** The members for which a repeat of the newest acknowledgement is deferred. */
  readonly #repeats = new Set<bigint>();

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

  /**
   * Adds the response to an append that only advanced the commit index. It is deferred if it acknowledges nothing new.
   */
  addCommitResponse(message: Message): void {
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

  /** Queues all deferred acknowledgements for sending. Call at every tick. */
  tick(): void {
    for (const to of this.#repeats) this.#messages.push(this.#acknowledged.get(to)!);
    this.#repeats.clear();
  }

  /** Removes and returns the messages to send now. */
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

/** Merges two messages with the same type, term and recipient. Returns undefined if they cannot be merged. */
function join(earlier: Message, later: Message): Message | undefined {
  switch (later.type) {
    case MessageType.MsgApp:
      return joinAppends(earlier, later);
    case MessageType.MsgAppResp:
      return earlier.reject || later.reject || later.index < earlier.index ? undefined : later;
    case MessageType.MsgHeartbeat:
    case MessageType.MsgHeartbeatResp:
      // A heartbeat or response without a context confirms no read, so it cannot replace one that has a context.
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
