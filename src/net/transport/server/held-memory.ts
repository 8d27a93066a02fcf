/** What a server holds for one HTTP/2 connection, kept in its account (`socket/client-memory.ts`). A call that is answered at once costs two additions. */
import { TransientMap } from "../../../base/collections/transient-map.ts";
import type { Clock } from "../../../io/clock.ts";
import type { TurnBudget } from "../../../io/turn-budget.ts";
import { UnsentReplies } from "../grpc/unsent-replies.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { Charge } from "../socket/charge.ts";
import type { MemoryAccount } from "../socket/client-memory.ts";
import type { TransportLimits } from "../socket/limits.ts";
import type { RequestHead } from "./request-head.ts";

/** An open call without its headers: a stream of watches that has none yet (`test/memory/client-memory.test.ts`). */
const CALL_BYTES = 2048;
/** The same as JSON (`test/memory/counted-memory.test.ts`). */
const PLAIN_CALL_BYTES = 6144;
/** Unsent replies from which on large reads wait, and their share of a small budget. The kernel has further megabytes. */
const UNSENT_BYTES_MAX = 2 << 20;
const UNSENT_SHARE = 1 / 256;

function callBytes(head: RequestHead): number {
  return (head.isGrpc ? CALL_BYTES : PLAIN_CALL_BYTES) + head.ordinaryBytes;
}

export class HeldMemory {
  readonly #account: MemoryAccount;
  readonly #limits: TransportLimits;
  readonly #clock: Clock;
  readonly #replyTurns: TurnBudget;
  /** Both are made when the first call needs them. */
  #charges: TransientMap<Http2Stream, Charge> | undefined;
  #replies: UnsentReplies | undefined;
  #gatheredBytes: number;
  #bufferedBytes: number;

  constructor(account: MemoryAccount, limits: TransportLimits, clock: Clock, replyTurns: TurnBudget) {
    this.#account = account;
    this.#limits = limits;
    this.#clock = clock;
    this.#replyTurns = replyTurns;
    this.#charges = undefined;
    this.#replies = undefined;
    this.#gatheredBytes = 0;
    this.#bufferedBytes = 0;
  }

  opened(head: RequestHead): void {
    this.#account.add(callBytes(head));
  }

  /** Once for each stream that was {@link opened}. */
  closed(stream: Http2Stream, head: RequestHead): void {
    this.#account.add(-callBytes(head));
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

  /** Counts bytes of unfinished requests; false when the connection holds too many. Where memory is tight, it has room for one large request at a time. */
  gather(bytes: number): boolean {
    this.#gatheredBytes += bytes;
    this.#account.add(bytes);
    const { gatheredBytesMax, messageBytesMax } = this.#limits;
    if (this.#gatheredBytes > gatheredBytesMax) return false;
    // A message counts twice while it is handed over.
    return this.#gatheredBytes <= 2 * messageBytesMax || !this.#account.memory.isTight;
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
    return this.#replies?.isFull === true;
  }

  get replies(): UnsentReplies {
    const bytesMax = Math.min(UNSENT_BYTES_MAX, UNSENT_SHARE * this.#account.memory.bytesMax);
    return (this.#replies ??= new UnsentReplies(bytesMax, this.#clock, this.#replyTurns));
  }
}
