/**
 * One stream of LeaseKeepAlive. Its requests are answered in order: one for an expired lease holds up the answers
 * behind it until the lease is revoked, as in etcd. DIVERGES: different leases are renewed side by side, or a follower
 * would renew one for each round trip to the leader (ADR 0051).
 */

import { Fifo } from "../../base/collections/fifo.ts";
import type { EtcdError } from "../../base/errors/etcd-error.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse, type ResponseHeader } from "../../proto/generated/rpc.ts";
import type { CallGate } from "./call-gate.ts";
import type { LeaseServer, RenewSettle } from "./lease-server.ts";
import { malformedMessage } from "./malformed-message.ts";
import type { OpenStreams } from "./open-streams.ts";
import { decoded } from "./received-message.ts";

/** Requests that wait before the stream stops receiving. */
const WAITING_MAX = 256;
/** Of each. The window of a stream that has stopped lets in 400,000 more. */
const WAITING_BYTES = 32;
/** A request takes two. A client that did not read for a while has left tens of thousands of requests. */
const STEPS_PER_TURN = 512;
/** Renewals that have begun and are not answered. */
const BEGUN_MAX = 128;
/** Clients count a TTL from its arrival. A lease whose answer has waited longer for its turn is renewed again. */
const HELD_MS_MAX = 250;

interface Renewal {
  readonly id: bigint;
  /** Made before the renewal: its revision must not be later than a revocation that the renewal did not see. */
  readonly header: ResponseHeader;
  /** The TTL in seconds, 0 of a lease that is gone, or what ends the stream. Undefined while it is under way. */
  outcome: number | EtcdError | undefined;
  /** Clock time of a TTL that could not be sent at once. */
  heldSinceMs: number | undefined;
  attempts: number;
}

export class KeepAliveCall {
  readonly #gate: CallGate;
  readonly #server: LeaseServer;
  readonly #call: ServerCall;
  readonly #streams: OpenStreams;
  readonly #waiting: Fifo<bigint>;
  /** In the order of their requests, each of another lease. */
  readonly #begun: Renewal[];
  /** Steps are being taken, or will be in the next turn. */
  #busy: boolean;
  /**
   * Renewals whose caller is being identified, or was refused. No other begins meanwhile: a bad token is verified and
   * logged once.
   */
  #unidentified: number;
  #halfClosed: boolean;
  #ended: boolean;
  #blocked: boolean;
  #receivingPaused: boolean;
  /** Requests that wait have been charged. Most are answered at once. */
  #isCounted: boolean;

  constructor(gate: CallGate, server: LeaseServer, call: ServerCall, streams: OpenStreams) {
    this.#gate = gate;
    this.#server = server;
    this.#call = call;
    this.#streams = streams;
    this.#waiting = new Fifo();
    this.#begun = [];
    this.#busy = false;
    this.#unidentified = 0;
    this.#halfClosed = false;
    this.#ended = false;
    this.#blocked = false;
    this.#receivingPaused = false;
    this.#isCounted = false;
  }

  start(): void {
    const call = this.#call;
    setCallbacks(call, {
      onMessage: (message) => this.#receive(message),
      onHalfClose: () => {
        this.#halfClosed = true;
        this.#next();
      },
      onCancel: () => this.#end(),
      onDrain: () => {
        this.#blocked = false;
        this.#next();
      },
    });
    this.#streams.add(this);
  }

  #receive(message: Uint8Array): void {
    if (this.#ended) return;
    const request = decoded(this, LeaseKeepAliveRequest.decode, message, malformedMessage);
    if (request === undefined) return;
    this.#waiting.push(request.id);
    if (this.#waiting.length >= WAITING_MAX && !this.#receivingPaused) {
      this.#receivingPaused = true;
      this.#call.pauseReceiving();
    }
    this.#next();
    if (this.#waiting.length > 0) this.#count();
  }

  #count(): void {
    this.#isCounted = this.#waiting.length > 0;
    this.#call.charge.set("request", this.#waiting.length * WAITING_BYTES);
  }

  /** Answers and begins renewals until all have to wait. A loop, not a recursion: most are settled at once. */
  #next(): void {
    if (this.#busy) return;
    this.#busy = true;
    for (let left = STEPS_PER_TURN; left > 0; left--) {
      const isOpen = !this.#blocked && !this.#ended;
      if (isOpen && (this.#answerFirst() || this.#beginNext())) continue;
      this.#busy = false;
      if (isOpen && this.#waiting.length === 0) this.#onAllBegun();
      return;
    }
    this.#server.nextTurn(() => {
      this.#busy = false;
      this.#next();
    });
  }

  #onAllBegun(): void {
    if (this.#isCounted) this.#count();
    if (this.#halfClosed && this.#begun.length === 0) {
      this.#end();
      this.#call.end();
    } else if (this.#receivingPaused) {
      this.#receivingPaused = false;
      this.#call.resumeReceiving();
    }
  }

  /** False if there is no outcome yet. */
  #answerFirst(): boolean {
    const first = this.#begun[0];
    if (first?.outcome === undefined) return false;
    const { header, id, outcome } = first;
    if (typeof outcome !== "number") this.fail(outcome);
    else if (this.#isStale(first)) {
      // The others go along once: with every slow one they would multiply the load of a leader that is slow already.
      for (const each of this.#begun)
        if (each === first || (each.attempts === 1 && this.#isStale(each))) this.#renew(each);
    } else {
      this.#begun.shift();
      if (!this.#call.send(LeaseKeepAliveResponse.encode({ header, id, ttl: outcome }))) this.#blocked = true;
    }
    return true;
  }

  #isStale({ heldSinceMs }: Renewal): boolean {
    return heldSinceMs !== undefined && this.#server.now() - heldSinceMs > HELD_MS_MAX;
  }

  /** False if it has to wait. */
  #beginNext(): boolean {
    const id = this.#waiting.peek();
    if (id === undefined || (this.#begun.length > 0 && !this.#mayBeginBeside(id))) return false;
    this.#waiting.shift();
    const renewal: Renewal = {
      id,
      header: this.#server.header(),
      outcome: undefined,
      heldSinceMs: undefined,
      attempts: 0,
    };
    this.#begun.push(renewal);
    this.#renew(renewal);
    return true;
  }

  #mayBeginBeside(id: bigint): boolean {
    if (this.#begun.length >= BEGUN_MAX || this.#unidentified > 0 || !this.#server.hasRoomForRenewals()) return false;
    // Clients repeat a request until it is answered: nothing is gained by sending the copies on.
    return this.#begun.every((each) => each.id !== id);
  }

  #renew(renewal: Renewal): void {
    renewal.attempts++;
    renewal.outcome = undefined;
    renewal.heldSinceMs = undefined;
    const settle: RenewSettle = (ttlSeconds, error) => {
      renewal.outcome = error?.kind === "LeaseNotFound" ? 0 : (error ?? ttlSeconds);
      if (error === undefined && (renewal !== this.#begun[0] || this.#blocked))
        renewal.heldSinceMs = this.#server.now();
      this.#next();
    };
    this.#unidentified++;
    this.#gate.identify(this.#call, (identity, refusal) => {
      if (refusal !== undefined) settle(0, refusal);
      else if (!this.#ended) {
        this.#unidentified--;
        this.#server.leaseRenew(renewal.id, identity, this.#call, settle);
        this.#next();
      }
    });
  }

  fail(error: EtcdError): void {
    this.#end();
    this.#call.fail(error);
  }

  #end(): void {
    this.#ended = true;
    this.#streams.delete(this);
  }
}
