/**
 * Sends Raft messages to a peer as individual POST requests, at most four at a time. It is used while the streams are
 * down, and for members that are not in the membership yet. Source of behaviour: etcd rafthttp/pipeline.go.
 */
import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { Message } from "../../raft/types.ts";
import type { Dialed } from "./dialer.ts";
import { MemberRemovedError } from "./peer-error.ts";
import { requestHeaders } from "./peer-headers.ts";
import type { PeerLink } from "./peer-link.ts";
import type { PeerSearch } from "./peer-search.ts";
import { postFailure } from "./post-response.ts";
import { StallWatch } from "./stall-watch.ts";

const CONNECTIONS_MAX = 4;
const PIPELINE_QUEUE_MAX = 64;
/**
 * A request that takes longer is assumed to have lost its connection. It must not occupy one of the four slots for
 * minutes.
 */
const POST_TIMEOUT_MS = 10_000;
/**
 * The timeout is extended by the time that the body takes at this rate. The rate is a quarter of 256 kbit/s, since four
 * requests share the link. Bodies can be large: a member that does not know its leader yet opens no streams to it, and
 * so receives entries only through the pipeline, a megabyte at a time.
 */
const BYTES_PER_MS_MIN = 8;

export interface PipelineLink extends PeerLink {
  /**
   * Knows from the peer's streams whether the peer is unreachable (peer-search.ts). Absent for a member that is not in
   * the membership yet.
   */
  readonly search?: PeerSearch | undefined;
}

export class Pipeline {
  readonly #link: PipelineLink;
  readonly #posts = new Set<Dialed>();
  #queue: Message[] = [];
  #stopped = false;

  constructor(link: PipelineLink) {
    this.#link = link;
    link.logger.info("started HTTP pipelining with remote peer", this.#fields());
  }

  /** Queues a message. Returns false if the queue is full and the message was dropped. */
  send(message: Message): boolean {
    if (this.#stopped) return true;
    const refusal = this.#link.search?.refusal;
    if (refusal !== undefined) {
      this.#lost(refusal);
      return true;
    }
    if (this.#queue.length >= PIPELINE_QUEUE_MAX) return false;
    this.#queue.push(message);
    this.#pump();
    return true;
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#queue = [];
    for (const post of this.#posts) post.abort("stopped");
    this.#link.logger.info("stopped HTTP pipelining with remote peer", this.#fields());
  }

  #pump(): void {
    while (this.#posts.size < CONNECTIONS_MAX) {
      const message = this.#queue.shift();
      if (message === undefined) return;
      void this.#post(message);
    }
  }

  async #post(message: Message): Promise<void> {
    const body = Message.encode(message);
    const { local, dialer, picker, clock, status, counters, onRemoved } = this.#link;
    const base = picker.pick();
    const dialed = dialer.dial({
      method: "POST",
      url: `${base}/raft`,
      headers: { "Content-Type": "application/protobuf", ...requestHeaders(local) },
      body,
      onStep: () => watch.touch(),
    });
    this.#posts.add(dialed);
    const timeoutMs = POST_TIMEOUT_MS + Math.floor(body.length / BYTES_PER_MS_MIN);
    const watch = new StallWatch(clock, timeoutMs, () => dialed.abort("request timed out"));
    try {
      const failure = await postFailure(await dialed.response, this.#link);
      if (failure !== undefined) throw failure;
      status.activate();
      counters.sentBytes += body.length;
    } catch (error) {
      if (!this.#stopped) {
        picker.unreachable(base);
        // Raft also forwards other members' messages. A "removed" response to a forwarded message concerns the member
        // that first sent it.
        if (error instanceof MemberRemovedError && message.from === local.memberId) onRemoved();
        this.#lost(reasonOf(error));
      }
    } finally {
      watch.stop();
      this.#posts.delete(dialed);
    }
    this.#pump();
  }

  #lost(reason: string): void {
    const { status, counters, onUnreachable } = this.#link;
    status.requestFailed("pipeline", "write", reason);
    counters.sentFailures++;
    onUnreachable();
  }

  #fields(): Record<string, string> {
    return { "local-member-id": idHex(this.#link.local.memberId), "remote-peer-id": idHex(this.#link.peerId) };
  }
}
