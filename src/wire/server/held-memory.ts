/**
 * Accounts for the memory that a server holds for one HTTP/2 connection (see `client-memory.ts`). For a call that is
 * served immediately, the accounting costs two additions. Memory is *tight* when the clients' memory budget is nearly
 * used up.
 */
import { TransientMap } from "../../base/collections/transient-map.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { TurnBudget } from "../../base/io/turn-budget.ts";
import { UnsentReplies } from "../grpc/unsent-replies.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { Charge } from "../socket/charge.ts";
import type { TransportLimits } from "../socket/limits.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { RequestHead } from "./request-head.ts";

/** Memory of an open gRPC call, excluding its headers (measured by `test/etcd/memory/client-memory.test.ts`). */
const CALL_BYTES = 2048;
/** Memory of a watch stream without watches, or of a lease keep-alive stream. */
const STREAM_BYTES = 2560;
/**
 * A connection may always open one watch stream and one keep-alive stream, because a client that cannot send
 * keep-alives loses its leases.
 */
const STREAMS_ALWAYS_ADMITTED = 2;
/** A connection may have this many open calls however tight memory is. */
const CALLS_ALWAYS_ADMITTED = 16;
/** A connection may buffer this many request bytes however tight memory is. */
const BYTES_ALWAYS_TAKEN = 32 << 10;
/** Memory of an open HTTP/JSON call (measured by `test/etcd/memory/counted-memory.test.ts`). */
const PLAIN_CALL_BYTES = 6144;
/**
 * Large reads wait once a connection has this many unsent response bytes, or `UNSENT_SHARE` of the memory budget if
 * that is less. The kernel buffers several more megabytes.
 */
const UNSENT_BYTES_MAX = 2 << 20;
const UNSENT_SHARE = 1 / 256;

function callBytes(head: RequestHead): number {
  return (head.isGrpc ? CALL_BYTES : PLAIN_CALL_BYTES) + head.ordinaryBytes;
}

/** True for a client-streaming call, which is long-lived because the client decides when it ends. */
function isLasting({ route }: RequestHead): boolean {
  return route?.kind === "stream" && route.clientStreams === true;
}

export class HeldMemory {
  readonly #account: MemoryAccount;
  readonly #limits: TransportLimits;
  readonly #clock: Clock;
  readonly #replyTurns: TurnBudget;
  /** `#charges` and `#replies` are created on first use. */
  #charges: TransientMap<Http2Stream, Charge> | undefined;
  #replies: UnsentReplies | undefined;
  /** `#streams` counts the open client-streaming calls, and `#calls` all other open calls. */
  #streams = 0;
  #calls = 0;
  #gatheredBytes = 0;
  #bufferedBytes = 0;

  constructor(account: MemoryAccount, limits: TransportLimits, clock: Clock, replyTurns: TurnBudget) {
    this.#account = account;
    this.#limits = limits;
    this.#clock = clock;
    this.#replyTurns = replyTurns;
  }

  opened(head: RequestHead): void {
    if (isLasting(head)) {
      this.#streams++;
      this.#account.addLasting("streams", STREAM_BYTES + head.ordinaryBytes);
    } else {
      this.#calls++;
      this.#account.add(callBytes(head));
    }
  }

  /** Whether there is memory for a gRPC call that was just passed to {@link opened}. */
  admits(head: RequestHead): boolean {
    if (isLasting(head))
      return this.#streams <= STREAMS_ALWAYS_ADMITTED ? this.#account.admitsConnection() : this.#account.admits();
    return this.#calls <= CALLS_ALWAYS_ADMITTED || !this.#account.memory.isFull || this.#refuse("calls");
  }

  #refuse(what: string): false {
    this.#account.memory.refused(what, this.#account.connection.remoteAddress);
    return false;
  }

  /**
   * The bytes held for an open stream that are waiting for the server rather than for the client. They do not count
   * when deciding whether the client has stalled.
   */
  waitingBytes(stream: Http2Stream, head: RequestHead, gatheredBytes: number): number {
    const requestBytes = stream.remoteEnded && !isLasting(head) ? callBytes(head) + gatheredBytes : 0;
    return requestBytes + (this.#charges?.get(stream)?.waitingBytes ?? 0);
  }

  /** Releases a stream's memory. Call this once for each stream that was passed to {@link opened}. */
  closed(stream: Http2Stream, head: RequestHead): void {
    if (isLasting(head)) {
      this.#streams--;
      this.#account.addLasting("streams", -STREAM_BYTES - head.ordinaryBytes);
    } else {
      this.#calls--;
      this.#account.add(-callBytes(head));
    }
    this.#charges?.take(stream)?.end();
    this.#replies?.ended(stream);
  }

  chargeOf(stream: Http2Stream): Charge {
    if (stream.closed) return new Charge();
    this.#charges ??= new TransientMap();
    let charge = this.#charges.get(stream);
    if (charge === undefined) this.#charges.set(stream, (charge = new Charge(this.#account)));
    return charge;
  }

  /** Adds to the buffered bytes of unfinished requests. */
  gather(bytes: number): void {
    this.#gatheredBytes += bytes;
    this.#account.add(bytes);
  }

  /**
   * Whether more bytes of a large request may be buffered. When memory is tight, a connection that is already receiving
   * other large requests may not start a new one, so that those in progress can finish.
   */
  takesMore(isBeginning: boolean): boolean {
    const { gatheredBytesMax, messageBytesMax } = this.#limits;
    const { memory } = this.#account;
    if (this.#gatheredBytes > gatheredBytesMax) return false;
    if (!memory.isTight || this.#gatheredBytes <= BYTES_ALWAYS_TAKEN) return true;
    // Compare with twice the message limit, because a single message can be counted twice while it is being passed to
    // its handler.
    const hasOthers = this.#gatheredBytes > 2 * messageBytesMax;
    return !(memory.isFull || (isBeginning && hasOthers)) || this.#refuse("large requests");
  }

  release(bytes: number): void {
    this.#gatheredBytes -= bytes;
    this.#account.add(-bytes);
  }

  /** Sets the bytes that belong to no stream: unsent bytes in the socket, and an incomplete header block. */
  setBuffered(bytes: number): void {
    if (bytes === this.#bufferedBytes) return;
    this.#account.add(bytes - this.#bufferedBytes);
    this.#bufferedBytes = bytes;
  }

  get hasBuffered(): boolean {
    return this.#bufferedBytes > 0;
  }

  get isCongested(): boolean {
    return this.#replies?.isFull === true || this.#account.memory.isTight;
  }

  get replies(): UnsentReplies {
    const { memory } = this.#account;
    const bytesMax = Math.min(UNSENT_BYTES_MAX, UNSENT_SHARE * memory.transitBytesMax);
    return (this.#replies ??= new UnsentReplies(bytesMax, this.#clock, this.#replyTurns, memory));
  }
}
