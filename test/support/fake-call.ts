/**
 * Fakes for tests of services: a gRPC call without a connection, a manually stepped clock, and a request gate that
 * admits every caller.
 */
import assert from "node:assert/strict";
import type { EtcdError } from "../../src/base/errors/etcd-error.ts";
import type { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../src/base/io/clock.ts";
import type { CallGate } from "../../src/etcd/api/grpc/call-gate.ts";
import type { AuthInfo } from "../../src/etcd/state/auth/auth-info.ts";
import { forEachMessage } from "../../src/wire/grpc/format/envelope.ts";
import { RUN_BYTES_MAX, type ServerCall } from "../../src/wire/grpc/server-call.ts";
import { Charge } from "../../src/wire/socket/charge.ts";

export class FakeCall implements ServerCall {
  readonly method = "";
  readonly connection: ServerCall["connection"] = {
    remoteAddress: "127.0.0.1:1",
    localAddress: "127.0.0.1:2",
    tls: undefined,
  };
  readonly span = undefined;
  readonly deadlineMs = undefined;
  readonly bufferedBytes = 0;
  readonly charge: Charge = new Charge();
  isCongested = false;
  /** Callbacks that wait for the congestion to end. */
  readonly delayed: (() => void)[] = [];
  cancelled = false;
  onMessage: ((message: Uint8Array) => void) | undefined;
  onHalfClose: (() => void) | undefined;
  onCancel: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  readonly sent: Uint8Array[] = [];
  /** The number of sends until `send` signals backpressure. */
  room: number = Number.POSITIVE_INFINITY;
  ended = false;
  error: { readonly code: GrpcCode; readonly message: string } | undefined;
  receiving = true;
  /** The chunks of the message that is being sent. */
  readonly #pieces: Uint8Array[] = [];
  #missingBytes = 0;

  get finished(): boolean {
    return this.ended || this.cancelled;
  }
  metadata(_name: string): string | undefined {
    return undefined;
  }
  send(...parts: Uint8Array[]): boolean {
    this.sent.push(Buffer.concat(parts));
    return --this.room > 0;
  }
  /** Zero if `room` is limited, so that the sender passes messages one at a time. */
  get freeSendBytes(): number {
    return Number.isFinite(this.room) ? 0 : Number.POSITIVE_INFINITY;
  }
  sendRun(run: Uint8Array, messages: number): boolean {
    let sent = 0;
    let hasSpace = true;
    forEachMessage(run, (message) => {
      sent++;
      hasSpace = this.send(message);
    });
    assert.equal(sent, messages);
    assert.ok(run.length <= RUN_BYTES_MAX);
    return hasSpace;
  }
  beginMessage(messageBytes: number): boolean {
    this.#missingBytes = messageBytes;
    return true;
  }
  continueMessage(...parts: Uint8Array[]): boolean {
    const piece = Buffer.concat(parts);
    this.#pieces.push(piece);
    this.#missingBytes -= piece.length;
    return this.#missingBytes !== 0 || this.send(Buffer.concat(this.#pieces.splice(0)));
  }
  lend(bytes: number): Uint8Array {
    return new Uint8Array(bytes);
  }
  reply(...parts: Uint8Array[]): void {
    this.send(...parts);
    this.end();
  }
  end(): void {
    this.ended = true;
  }
  fail(error: { readonly code: GrpcCode; readonly message: string }): void {
    this.error = error;
    this.ended = true;
  }
  afterCongestion(goOn: () => void): void {
    this.delayed.push(goOn);
  }
  pauseReceiving(): void {
    this.receiving = false;
  }
  resumeReceiving(): void {
    this.receiving = true;
  }
  cancel(): void {
    this.cancelled = true;
    this.onCancel?.();
  }
  drain(room: number): void {
    this.room = room;
    this.onDrain?.();
  }
}

export class HandClock implements Clock {
  #nowMs = 0;
  #turns: (() => void)[] = [];
  #timers: { dueMs: number; periodMs: number; callback: () => void }[] = [];

  now(): number {
    return this.#nowMs;
  }
  wallNow(): number {
    return this.#nowMs;
  }
  setTimer(delayMs: number, callback: () => void): Timer {
    return this.#set(delayMs, 0, callback);
  }
  setRepeating(periodMs: number, callback: () => void): Timer {
    return this.#set(periodMs, periodMs, callback);
  }
  #set(delayMs: number, periodMs: number, callback: () => void): Timer {
    const timer = { dueMs: this.#nowMs + delayMs, periodMs, callback };
    this.#timers.push(timer);
    return {
      cancel: () => {
        this.#timers = this.#timers.filter((other) => other !== timer);
      },
    };
  }
  nextTurn(callback: () => void): void {
    this.#turns.push(callback);
  }
  ioEvents(): number {
    return 0;
  }
  get timers(): number {
    return this.#timers.length;
  }
  /** Runs one event-loop iteration. Returns false if there was nothing to do. */
  turn(): boolean {
    const turns = this.#turns;
    this.#turns = [];
    for (const callback of turns) callback();
    return turns.length > 0;
  }
  /** Runs iterations until there is nothing to do. */
  settle(): void {
    while (this.turn());
  }
  advance(ms: number): void {
    this.#nowMs += ms;
    for (const timer of this.#timers.slice()) {
      if (timer.dueMs > this.#nowMs) continue;
      timer.callback();
      if (timer.periodMs > 0) timer.dueMs += timer.periodMs;
      else this.#timers = this.#timers.filter((other) => other !== timer);
    }
  }
}

/**
 * A gate that admits every call as `identity`. If `later` is set, the identification completes only when the test calls
 * the callbacks collected there.
 */
export class OpenGate implements CallGate {
  identity: AuthInfo | undefined;
  error: EtcdError | undefined;
  refusal: EtcdError | undefined;
  later: (() => void)[] | undefined;
  /** Calls that hold their tokens. */
  holding: number = 0;

  admitUnary(): EtcdError | undefined {
    return this.refusal;
  }
  admitStream(): EtcdError | undefined {
    return this.refusal;
  }
  identify(_call: ServerCall, settle: (identity: AuthInfo | undefined, error: EtcdError | undefined) => void): void {
    if (this.later === undefined) settle(this.identity, this.error);
    else this.later.push(() => settle(this.identity, this.error));
  }
  trackLogin(): () => boolean {
    return () => true;
  }

  whilePermitted(): void {
    // Users and roles never change in tests that use this gate.
  }

  holdToken(): () => void {
    this.holding++;
    return () => void this.holding--;
  }
  requireAdmin(): void {}
  requireUser(): void {
    if (this.error !== undefined) throw this.error;
  }
}
