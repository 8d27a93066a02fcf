/**
 * One stream of LeaseKeepAlive. Its requests are answered one after another, in order: one for an expired lease holds up those behind it until the
 * lease is revoked, as in etcd.
 */
import type { EtcdError } from "../../base/etcd-error.ts";
import { Fifo } from "../../base/fifo.ts";
import { setCallbacks } from "../../base/set-callbacks.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from "../../proto/generated/rpc.ts";
import type { CallGate } from "./call-gate.ts";
import type { LeaseServer } from "./lease-server.ts";
import { malformedMessage } from "./malformed-message.ts";
import type { OpenStreams } from "./open-streams.ts";
import { decoded } from "./received-message.ts";

/** Requests that wait before the stream stops receiving. */
const WAITING_MAX = 256;
/** Of those that waited. A client that did not read for a while has left tens of thousands. */
const RENEWALS_PER_TURN = 256;

export class KeepAliveCall {
  readonly #gate: CallGate;
  readonly #server: LeaseServer;
  readonly #call: ServerCall;
  readonly #streams: OpenStreams;
  readonly #waiting: Fifo<bigint>;
  #busy: boolean;
  #halfClosed: boolean;
  #ended: boolean;
  #blocked: boolean;
  #receivingPaused: boolean;

  constructor(gate: CallGate, server: LeaseServer, call: ServerCall, streams: OpenStreams) {
    this.#gate = gate;
    this.#server = server;
    this.#call = call;
    this.#streams = streams;
    this.#waiting = new Fifo();
    this.#busy = false;
    this.#halfClosed = false;
    this.#ended = false;
    this.#blocked = false;
    this.#receivingPaused = false;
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
  }

  /** Answers requests until one has to wait. A loop, not a recursion: most are settled at once. */
  #next(): void {
    for (let left = RENEWALS_PER_TURN; !this.#busy && !this.#blocked && !this.#ended; left--) {
      const id = this.#waiting.shift();
      if (id === undefined) {
        if (this.#halfClosed) {
          this.#end();
          this.#call.end();
        } else if (this.#receivingPaused) {
          this.#receivingPaused = false;
          this.#call.resumeReceiving();
        }
        return;
      }
      this.#busy = true;
      if (left > 0) this.#renew(id);
      else
        this.#server.nextTurn(() => {
          if (this.#ended) return;
          this.#renew(id);
          this.#next();
        });
    }
  }

  #renew(id: bigint): void {
    // The header is made before the renewal: its revision must not be later than a revocation that the renewal did not see.
    const header = this.#server.header();
    let atOnce = true;
    const done = (): void => {
      this.#busy = false;
      if (!atOnce) this.#next();
    };
    this.#gate.identify(this.#call, (identity, refusal) => {
      if (this.#ended) return;
      if (refusal !== undefined) {
        this.fail(refusal);
        return;
      }
      this.#server.leaseRenew(id, identity, this.#call, (ttl, error) => {
        if (this.#ended) return;
        if (error !== undefined && error.kind !== "LeaseNotFound") {
          this.fail(error);
          return;
        }
        const response = LeaseKeepAliveResponse.encode({ header, id, ttl: error === undefined ? ttl : 0 });
        if (!this.#call.send(response)) this.#blocked = true;
        done();
      });
    });
    atOnce = false;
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
