/**
 * One LeaseKeepAlive stream. Responses are sent in request order. As in etcd, a request for an expired lease blocks
 * later responses until that lease is revoked.
 * DIVERGES: different leases are renewed concurrently. Otherwise a follower could renew only one lease per round trip
 * to the leader (ADR 0051).
 */

import { Fifo } from "../../../base/collections/fifo.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import {
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  type ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import type { LeaseServer, RenewSettle } from "./lease-server.ts";
import { malformedMessage } from "./malformed-message.ts";
import type { OpenStreams } from "./open-streams.ts";
import { decoded } from "./received-message.ts";

/** The stream pauses receiving when this many requests are queued. */
const WAITING_MAX = 256;
/**
 * The bytes that each queued request counts against the clients' memory budget (client-memory.ts). They are counted
 * because even a paused stream's flow-control window still admits 400,000 requests.
 */
const WAITING_BYTES = 32;
/**
 * The maximum number of steps per turn. A request takes two: starting the renewal and responding. A client that stopped
 * reading for a while can have tens of thousands of requests queued.
 */
const STEPS_PER_TURN = 512;
/** The maximum number of renewals that have started but whose responses are not sent yet. */
const IN_FLIGHT_MAX = 128;
/**
 * Clients count a TTL from the arrival of the response. If a response has been held back longer than this, the lease is
 * renewed again.
 */
const HELD_MS_MAX = 250;

interface Renewal {
  readonly id: bigint;
  /**
   * The response header. It is created before the renewal, so that its revision is not later than a revocation that the
   * renewal did not see.
   */
  readonly header: ResponseHeader;
  /** The TTL in seconds, 0 if the lease is gone, or the error that fails the stream. Undefined while in progress. */
  outcome: number | EtcdError | undefined;
  /** The time at which the renewal completed, if its response could not be sent immediately. */
  heldSinceMs: number | undefined;
  attempts: number;
}

export class KeepAliveCall {
  readonly #gate: CallGate;
  readonly #server: LeaseServer;
  readonly #call: ServerCall;
  readonly #streams: OpenStreams;
  readonly #waiting = new Fifo<bigint>();
  /** The renewals in progress, in request order. Each is for a different lease. */
  readonly #inFlight: Renewal[] = [];
  /** True while `#next()` is running, or is scheduled for the next turn. */
  #busy = false;
  /**
   * The number of renewals whose caller is still being identified or was rejected. No other renewal starts while it is
   * non-zero, so a bad token is verified and logged only once.
   */
  #unidentified = 0;
  #halfClosed = false;
  #ended = false;
  #blocked = false;
  #receivingPaused = false;
  /**
   * True if queued requests are currently counted against the memory budget. Most requests complete immediately and are
   * never counted.
   */
  #isCounted = false;

  constructor(gate: CallGate, server: LeaseServer, call: ServerCall, streams: OpenStreams) {
    this.#gate = gate;
    this.#server = server;
    this.#call = call;
    this.#streams = streams;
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

  /**
   * Sends responses and starts renewals until neither can proceed. It loops instead of recursing, because most renewals
   * complete synchronously.
   */
  #next(): void {
    if (this.#busy) return;
    this.#busy = true;
    for (let left = STEPS_PER_TURN; left > 0; left--) {
      const isOpen = !this.#blocked && !this.#ended;
      if (isOpen && (this.#respondToOldest() || this.#startNext())) continue;
      this.#busy = false;
      if (isOpen && this.#waiting.length === 0) this.#onAllStarted();
      return;
    }
    this.#server.nextTurn(() => {
      this.#busy = false;
      this.#next();
    });
  }

  #onAllStarted(): void {
    if (this.#isCounted) this.#count();
    if (this.#halfClosed && this.#inFlight.length === 0) {
      this.#end();
      this.#call.end();
    } else if (this.#receivingPaused) {
      this.#receivingPaused = false;
      this.#call.resumeReceiving();
    }
  }

  /** Handles the result of the oldest renewal. Returns false if there is no result yet. */
  #respondToOldest(): boolean {
    const first = this.#inFlight[0];
    if (first?.outcome === undefined) return false;
    const { header, id, outcome } = first;
    if (typeof outcome !== "number") this.fail(outcome);
    else if (this.#isStale(first)) {
      // This response was held back too long, so renew its lease again. Also repeat the other renewals that were held
      // back too long, but only once each. Repeating them after every slow renewal would multiply the load on a leader
      // that is already slow.
      for (const each of this.#inFlight)
        if (each === first || (each.attempts === 1 && this.#isStale(each))) this.#renew(each);
    } else {
      this.#inFlight.shift();
      if (!this.#call.send(LeaseKeepAliveResponse.encode({ header, id, ttl: outcome }))) this.#blocked = true;
    }
    return true;
  }

  #isStale({ heldSinceMs }: Renewal): boolean {
    return heldSinceMs !== undefined && this.#server.now() - heldSinceMs > HELD_MS_MAX;
  }

  /** Starts the renewal for the next queued request. Returns false if there is none, or it must wait. */
  #startNext(): boolean {
    const id = this.#waiting.peek();
    if (id === undefined || (this.#inFlight.length > 0 && !this.#canStartConcurrently(id))) return false;
    this.#waiting.shift();
    const renewal: Renewal = {
      id,
      header: this.#server.header(),
      outcome: undefined,
      heldSinceMs: undefined,
      attempts: 0,
    };
    this.#inFlight.push(renewal);
    this.#renew(renewal);
    return true;
  }

  #canStartConcurrently(id: bigint): boolean {
    if (this.#inFlight.length >= IN_FLIGHT_MAX || this.#unidentified > 0 || !this.#server.hasRenewalCapacity())
      return false;
    // Clients repeat a request until they get a response. Forwarding the duplicates concurrently would gain nothing.
    return this.#inFlight.every((each) => each.id !== id);
  }

  #renew(renewal: Renewal): void {
    renewal.attempts++;
    renewal.outcome = undefined;
    renewal.heldSinceMs = undefined;
    const settle: RenewSettle = (ttlSeconds, error) => {
      renewal.outcome = error?.kind === "LeaseNotFound" ? 0 : (error ?? ttlSeconds);
      if (error === undefined && (renewal !== this.#inFlight[0] || this.#blocked))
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
