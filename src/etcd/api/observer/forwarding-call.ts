/**
 * A ServerCall that delegates everything to another ServerCall. Subclasses override the methods that they intercept.
 */
import { setCallbacks } from "../../../base/set-callbacks.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";

export type CallStatus = Parameters<ServerCall["fail"]>[0];

export class ForwardingCall implements ServerCall {
  onMessage: ServerCall["onMessage"] = undefined;
  onHalfClose: ServerCall["onHalfClose"] = undefined;
  onCancel: ServerCall["onCancel"] = undefined;
  protected readonly inner: ServerCall;

  constructor(inner: ServerCall) {
    this.inner = inner;
    inner.onCancel = this.handleCancel.bind(this);
  }

  /** Forwards the inner call's messages to this call. For a streaming call, use this before the handler runs. */
  forwardMessages(): void {
    setCallbacks(this.inner, {
      onMessage: (message) => this.handleMessage(message),
      onHalfClose: () => this.onHalfClose?.(),
    });
  }

  protected handleMessage(message: Uint8Array): void {
    this.onMessage?.(message);
  }

  protected handleCancel(): void {
    const { onCancel } = this;
    this.onCancel = undefined;
    onCancel?.();
  }

  get method(): string {
    return this.inner.method;
  }

  get connection(): ServerCall["connection"] {
    return this.inner.connection;
  }

  get gatewayConnection(): ServerCall["gatewayConnection"] {
    return this.inner.gatewayConnection;
  }

  get meter(): ServerCall["meter"] {
    return this.inner.meter;
  }

  set meter(meter: ServerCall["meter"]) {
    this.inner.meter = meter;
  }

  get span(): ServerCall["span"] {
    return this.inner.span;
  }

  get deadlineMs(): number | undefined {
    return this.inner.deadlineMs;
  }

  get cancelled(): boolean {
    return this.inner.cancelled;
  }

  get finished(): boolean {
    return this.inner.finished;
  }

  get bufferedBytes(): number {
    return this.inner.bufferedBytes;
  }

  get freeSendBytes(): number {
    return this.inner.freeSendBytes;
  }

  get charge(): ServerCall["charge"] {
    return this.inner.charge;
  }

  get isCongested(): boolean {
    return this.inner.isCongested;
  }

  get onFinish(): ServerCall["onFinish"] {
    return this.inner.onFinish;
  }

  set onFinish(callback: ServerCall["onFinish"]) {
    this.inner.onFinish = callback;
  }

  get onDrain(): ServerCall["onDrain"] {
    return this.inner.onDrain;
  }

  set onDrain(callback: ServerCall["onDrain"]) {
    this.inner.onDrain = callback;
  }

  metadata(key: string): string | undefined {
    return this.inner.metadata(key);
  }

  afterCongestion(resume: () => void): void {
    this.inner.afterCongestion(resume);
  }

  send(...parts: Uint8Array[]): boolean {
    return this.inner.send(...parts);
  }

  sendRun(run: Uint8Array, messages: number, repeatedEvents?: number): boolean {
    return this.inner.sendRun(run, messages, repeatedEvents);
  }

  beginMessage(messageBytes: number): boolean {
    return this.inner.beginMessage(messageBytes);
  }

  continueMessage(...parts: Uint8Array[]): boolean {
    return this.inner.continueMessage(...parts);
  }

  lend(bytes: number): Uint8Array {
    return this.inner.lend(bytes);
  }

  reply(...parts: Uint8Array[]): void {
    this.inner.reply(...parts);
  }

  end(): void {
    this.inner.end();
  }

  fail(status: CallStatus): void {
    this.inner.fail(status);
  }

  pauseReceiving(): void {
    this.inner.pauseReceiving();
  }

  resumeReceiving(): void {
    this.inner.resumeReceiving();
  }
}
