/** Wraps a call for its handler, and reports the call to the observer once, when its result is known. */

import { concatBytes, EMPTY_BYTES } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { withUserForLog } from "../../../base/io/logger.ts";
import type { MethodInfo } from "../../../base/proto/message-codec.ts";
import type { CallObservation, ServerCall } from "../../../wire/grpc/server-call.ts";
import { CANCELED, EXPIRED } from "../http/gateway-call.ts";
import { type CallSubject, keyAccess, subjectOf } from "./call-subject.ts";
import type { CallObserver, KeyAccess } from "./finished-call.ts";
import { type CallStatus, ForwardingCall } from "./forwarding-call.ts";
import { RESPONSE_HEAD_BYTES, readResponseHead } from "./response-head.ts";

/** The data that all calls of one method share. */
export interface ObservedMethod {
  readonly info: MethodInfo;
  /** The service and method name, such as `KV.Put`. */
  readonly name: string;
  /**
   * The subject of a call is the keys and names that it refers to (call-subject.ts). A call has this empty subject
   * until its request is decoded.
   */
  readonly blankSubject: CallSubject;
  readonly clock: Clock;
  readonly txnOpsMax: number;
  readonly observer: CallObserver;
  /** Called when a client disconnects while its write may still commit. The callee must call `abandon()` later. */
  readonly onOrphan: (call: ObservedCall) => void;
}

const OK: CallStatus = { code: GrpcCode.OK, message: "" };

export class ObservedCall extends ForwardingCall implements CallObservation {
  user: string = "";
  readonly #method: ObservedMethod;
  readonly #startMs: number;
  #subject: CallSubject;
  #head: Uint8Array = EMPTY_BYTES;
  #cancelStatus: CallStatus = CANCELED;
  #isReported: boolean = false;

  constructor(inner: ServerCall, method: ObservedMethod) {
    super(inner);
    this.#method = method;
    this.#startMs = method.clock.now();
    this.#subject = method.blankSubject;
  }

  get observation(): CallObservation {
    return this;
  }

  noteRequest(message: Uint8Array): void {
    this.#subject = subjectOf(this.#method.info, message, this.#method.txnOpsMax) ?? this.#subject;
  }

  watchRequested(range: { key: Uint8Array; rangeEnd: Uint8Array }, refusal: CallStatus | undefined): void {
    this.#report({ kind: "read", keys: [keyAccess("watch", range)] }, refusal ?? OK, 0);
  }

  /** Reports the call as cancelled, unless its handler has finished it. */
  abandon(): void {
    this.finish(this.#cancelStatus);
  }

  finish(status: CallStatus): void {
    if (this.#isReported) return;
    this.#isReported = true;
    this.#report(this.#subject, status, this.#method.clock.now() - this.#startMs);
    this.#subject = this.#method.blankSubject;
    this.#head = EMPTY_BYTES;
  }

  protected override handleMessage(message: Uint8Array): void {
    if (!this.#method.info.clientStreaming) this.noteRequest(message);
    super.handleMessage(message);
  }

  protected override handleCancel(): void {
    if (this.#method.clock.now() >= (this.deadlineMs ?? Infinity)) this.#cancelStatus = EXPIRED;
    if (this.#subject.kind === "read" || this.#method.info.serverStreaming) this.abandon();
    super.handleCancel();
    if (!this.#isReported) this.#method.onOrphan(this);
  }

  override send(...parts: Uint8Array[]): boolean {
    this.#keepHead(parts);
    return super.send(...parts);
  }

  override continueMessage(...parts: Uint8Array[]): boolean {
    this.#keepHead(parts);
    return super.continueMessage(...parts);
  }

  override reply(...parts: Uint8Array[]): void {
    // A single part needs no copy, because `finish()` reads it immediately.
    if (parts.length === 1) this.#head = parts[0] ?? EMPTY_BYTES;
    else this.#keepHead(parts);
    this.finish(OK);
    super.reply(...parts);
  }

  override end(): void {
    this.finish(OK);
    super.end();
  }

  override fail(status: CallStatus): void {
    this.finish(status);
    super.fail(status);
  }

  #keepHead(parts: readonly Uint8Array[]): void {
    if (this.#method.info.serverStreaming) return;
    for (const part of parts) {
      if (this.#head.length >= RESPONSE_HEAD_BYTES) return;
      this.#head = concatBytes([this.#head, part.subarray(0, RESPONSE_HEAD_BYTES)]);
    }
  }

  #report(subject: CallSubject, status: CallStatus, durationMs: number): void {
    const { gatewayConnection } = this.inner;
    const { tls, remoteAddress } = gatewayConnection ?? this.connection;
    const head = readResponseHead(this.#method.info.name, this.#head);
    const isUserRefused = status.code !== OK.code && /^Auth\.(User|Authenticate$)/.test(this.#method.name);
    const details = isUserRefused && subject.details !== undefined ? withUserForLog(subject.details) : subject.details;
    this.#method.observer({
      method: this.#method.name,
      kind: subject.kind,
      user: this.user,
      certificate: tls?.authorized ? tls.peerCommonName : "",
      address: remoteAddress,
      isGateway: gatewayConnection !== undefined,
      keys: accessedKeys(subject, head?.details?.succeeded),
      details: head?.details === undefined ? details : { ...details, ...head.details },
      revision: head?.revision ?? 0,
      code: status.code,
      error: status.message,
      durationMs,
    });
  }
}

/**
 * Returns the keys that a call accessed. For a transaction these are the compared keys and those of the branch that
 * ran, or of both branches if the result is unknown.
 */
function accessedKeys({ keys, branches }: CallSubject, succeeded: unknown): readonly KeyAccess[] {
  if (branches === undefined) return keys;
  return [...(succeeded === false ? [] : branches.success), ...(succeeded === true ? [] : branches.failure), ...keys];
}
