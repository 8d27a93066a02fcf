/**
 * What a server holds for one HTTP/2 connection, kept in its account (`socket/client-memory.ts`). A call that is
 * answered at once costs two additions.
 */
import { TransientMap } from "../../../base/collections/transient-map.ts";
import type { Clock } from "../../../io/clock.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";
import { UnsentReplies } from "../grpc/unsent-replies.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { Charge } from "../socket/charge.ts";
import type { TransportLimits } from "../socket/limits.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { RequestHead } from "./request-head.ts";

/** An open call without its headers (`test/memory/client-memory.test.ts`). */
const CALL_BYTES = 2048;
/** A stream of watches that has none yet, or one of renewals. */
const STREAM_BYTES = 2560;
/** One of watches and one of renewals: a client whose renewals are refused loses its leases. */
const STREAMS_ALWAYS_ADMITTED = 2;
/** A connection with fewer open calls may begin another one however tight memory is. */
const CALLS_ALWAYS_ADMITTED = 16;
/** The same for the bytes of its requests. */
const BYTES_ALWAYS_TAKEN = 32 << 10;
/** The same as JSON (`test/memory/counted-memory.test.ts`). */
const PLAIN_CALL_BYTES = 6144;
/**
 * Unsent replies from which on large reads wait, and their share of a small budget. The kernel has further megabytes.
 */
const UNSENT_BYTES_MAX = 2 << 20;
const UNSENT_SHARE = 1 / 256;

function callBytes(head: RequestHead): number {
  return (head.isGrpc ? CALL_BYTES : PLAIN_CALL_BYTES) + head.ordinaryBytes;
}

/** Its client decides how long it stays open. */
function isLasting({ route }: RequestHead): boolean {
  return route?.kind === "stream" && route.clientStreams === true;
}

export class HeldMemory {
  readonly #account: MemoryAccount;
  readonly #limits: TransportLimits;
  readonly #clock: Clock;
  readonly #replyTurns: TurnBudget;
  /** Both are made when the first call needs them. */
  #charges: TransientMap<Http2Stream, Charge> | undefined;
  #replies: UnsentReplies | undefined;
  /** Open calls that are lasting, and the others. */
  #streams: number;
  #calls: number;
  #gatheredBytes: number;
  #bufferedBytes: number;

  constructor(account: MemoryAccount, limits: TransportLimits, clock: Clock, replyTurns: TurnBudget) {
    this.#account = account;
    this.#limits = limits;
    this.#clock = clock;
    this.#replyTurns = replyTurns;
    this.#charges = undefined;
    this.#replies = undefined;
    this.#streams = 0;
    this.#calls = 0;
    this.#gatheredBytes = 0;
    this.#bufferedBytes = 0;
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

  /** Whether a gRPC call that was just {@link opened} may go on. */
  admits(head: RequestHead): boolean {
    if (isLasting(head))
      return this.#streams <= STREAMS_ALWAYS_ADMITTED ? this.#account.admitsConnection() : this.#account.admits();
    return this.#calls <= CALLS_ALWAYS_ADMITTED || !this.#account.memory.isFull || this.#refuse("calls");
  }

  #refuse(what: string): false {
    this.#account.memory.refused(what, this.#account.connection.remoteAddress);
    return false;
  }

  /** Of the bytes in transit of an open stream, those that wait for the server. */
  waitingBytes(stream: Http2Stream, head: RequestHead, gatheredBytes: number): number {
    const requestBytes = stream.remoteEnded && !isLasting(head) ? callBytes(head) + gatheredBytes : 0;
    return requestBytes + (this.#charges?.get(stream)?.waitingBytes ?? 0);
  }

  /** Once for each stream that was {@link opened}. */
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

  /** Counts bytes of unfinished requests. */
  gather(bytes: number): void {
    this.#gatheredBytes += bytes;
    this.#account.add(bytes);
  }

  /**
   * Whether a large request may go on arriving. Where memory is tight, a connection that has others begins no more,
   * so that those under way can finish.
   */
  takesMore(isBeginning: boolean): boolean {
    const { gatheredBytesMax, messageBytesMax } = this.#limits;
    const { memory } = this.#account;
    if (this.#gatheredBytes > gatheredBytesMax) return false;
    if (!memory.isTight || this.#gatheredBytes <= BYTES_ALWAYS_TAKEN) return true;
    // A message counts twice while it is handed over.
    const hasOthers = this.#gatheredBytes > 2 * messageBytesMax;
    return !(memory.isFull || (isBeginning && hasOthers)) || this.#refuse("large requests");
  }

  release(bytes: number): void {
    this.#gatheredBytes -= bytes;
    this.#account.add(-bytes);
  }

  /** So many bytes belong to no stream: those in the socket, and those of a header block. */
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
