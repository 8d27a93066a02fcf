/**
 * A standby's connection to a simulated member. Calls go through that member's gRPC handlers, and bodies arrive in
 * irregular chunks, under flow control. As over TCP, the member does not notice a standby that is frozen, partitioned
 * or powered off, so only the deadline ends that standby's calls.
 */
import { concatBytes } from "../../../src/base/bytes.ts";
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import type { Timer } from "../../../src/base/io/clock.ts";
import { FOLLOW_STATUS } from "../../../src/base/proto/follow-methods.ts";
import { MaintenanceService, StatusResponse } from "../../../src/base/proto/generated/rpc.ts";
import type { SourceLink } from "../../../src/features/standby/source-link.ts";
import type { CallOptions } from "../../../src/wire/client/grpc-channel.ts";
import type { CallListener } from "../../../src/wire/client/grpc-client-call.ts";
import { GrpcError } from "../../../src/wire/client/grpc-error.ts";
import { ENVELOPE_BYTES, forEachMessage, writeEnvelope } from "../../../src/wire/grpc/format/envelope.ts";
import { FakeCall } from "../../support/fake-call.ts";
import type { SimulatedClock } from "../clock.ts";
import type { SimulatedNode } from "../node.ts";
import type { ProcessClock } from "../process-clock.ts";
import type { SeededRandom } from "../random.ts";
import type { ServedCall, SourceMeter } from "./source-meter.ts";

const LATENCY_MS = 2;
const WINDOW_BYTES = 32 * 1024;
const CHUNK_BYTES_MAX = 8192;

export interface LinkWorld {
  readonly world: SimulatedClock;
  readonly random: SeededRandom;
  /** All traffic between standby and source is dropped, without any error. */
  isCut: boolean;
  /** The bandwidth of each call, from the source to the standby. */
  bytesPerMs: number;
  /** If set, the source appears to be stock etcd, and its database to have at least this size. */
  stockBytes: number | undefined;
  /** Processes that lost power, so their connections are not closed. */
  readonly powerless: WeakSet<ProcessClock>;
  readonly meter: SourceMeter;
  /** The paths of all calls. */
  readonly calls: string[];
  onServed?: ((call: ServedCall) => void) | undefined;
}

export function unavailable(message: string): GrpcError {
  return new GrpcError({ code: GrpcCode.Unavailable, message, trailers: [], unprocessed: true });
}

export function unaryOver(
  link: SourceLink,
  path: string,
  request: Uint8Array,
  options: CallOptions,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const body: Uint8Array[] = [];
    const listener: CallListener = {
      onMessage: () => undefined,
      onBody: (bytes) => void body.push(bytes),
      onEnd: (status) =>
        status.code === GrpcCode.OK ? forEachMessage(concatBytes(body), resolve) : reject(new GrpcError(status)),
    };
    link.open(path, listener, options).sendLast(request);
  });
}

export function enveloped(...parts: Uint8Array[]): Uint8Array {
  const message = concatBytes([new Uint8Array(ENVELOPE_BYTES), ...parts]);
  writeEnvelope(message, 0, message.length - ENVELOPE_BYTES);
  return message;
}

export class SimulatedLink implements SourceLink {
  readonly #shared: LinkWorld;
  readonly #client: ProcessClock;
  readonly #node: SimulatedNode;
  readonly #running: SimulatedNode["running"];
  readonly #aborts: Set<(code: GrpcCode, message: string) => void> = new Set();
  readonly #watch: Timer;
  #closedFor: string | undefined;
  /** The connection has lost bytes, so it delivers nothing more. */
  #isBroken = false;

  constructor(shared: LinkWorld, client: ProcessClock, node: SimulatedNode) {
    this.#shared = shared;
    this.#client = client;
    this.#node = node;
    this.#running = node.running;
    this.#watch = shared.world.setRepeating(100, () => {
      if (!client.alive || (!this.#isServing && !shared.isCut && !client.stopped))
        this.close("the connection was reset");
    });
  }

  get isClosed(): boolean {
    return this.#closedFor !== undefined;
  }

  get #isServing(): boolean {
    return this.#node.alive && this.#node.running === this.#running;
  }

  close(reason = "the channel was closed"): void {
    this.#closedFor ??= reason;
    this.#watch.cancel();
    for (const abort of this.#aborts) abort(GrpcCode.Unavailable, reason);
  }

  #crosses(): boolean {
    this.#isBroken ||= this.#shared.isCut || this.#shared.powerless.has(this.#client);
    return !this.#isBroken;
  }

  unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return unaryOver(this, path, request, options);
  }

  open(path: string, listener: CallListener, { metadata, timeoutMs }: CallOptions): ReturnType<SourceLink["open"]> {
    const shared = this.#shared;
    const { world } = shared;
    shared.calls.push(path);
    const served = Object.assign(new FakeCall(), { method: path, metadata: (name: string) => metadata?.[name] });
    let metered: ServedCall | undefined;
    let servedDeadline: Timer | undefined;
    const release = (): void => {
      servedDeadline?.cancel();
      if (metered !== undefined) metered.closedMs ??= world.now();
    };
    const cancelServed = (): void => {
      if (this.#isServing && !served.finished) served.cancel();
      release();
    };
    const end = (code: GrpcCode, message: string): void => {
      if (!this.#aborts.delete(end)) return;
      deadline?.cancel();
      if (!this.#isServing || this.#crosses()) cancelServed();
      if (this.#client.alive) listener.onEnd({ code, message, trailers: [], unprocessed: false });
    };
    const deadline = timeoutMs
      ? this.#client.setTimer(timeoutMs, () => end(GrpcCode.DeadlineExceeded, "context deadline exceeded"))
      : undefined;
    this.#aborts.add(end);
    if (this.#closedFor !== undefined) this.#client.nextTurn(() => this.close());

    const outbox: (Uint8Array | { readonly code: GrpcCode; readonly message: string })[] = [];
    let [queuedBytes, isPaused, isFlowing, isFull] = [0, false, false, false];
    let partial: Uint8Array = new Uint8Array(0);
    const deliver = (bytes: Uint8Array): void => {
      if (listener.onBody !== undefined) {
        listener.onBody(bytes);
        return;
      }
      // No chunk spans two messages.
      partial = concatBytes([partial, bytes]);
      const length = partial.length - ENVELOPE_BYTES;
      if (length < 0 || length < new DataView(partial.buffer).getUint32(1)) listener.onPartialMessage?.();
      else {
        listener.onMessage(partial.subarray(ENVELOPE_BYTES));
        partial = new Uint8Array(0);
      }
    };
    const flow = (delayMs: number): void => {
      const [next] = outbox;
      if (isFlowing || isPaused || next === undefined) return;
      isFlowing = true;
      this.#client.setTimer(delayMs + (next instanceof Uint8Array ? next.length / shared.bytesPerMs : 0), () => {
        if (!this.#aborts.has(end) || !this.#crosses()) return;
        isFlowing = false;
        outbox.shift();
        if (!(next instanceof Uint8Array)) return end(next.code, next.message);
        queuedBytes -= next.length;
        deliver(next);
        flow(0);
        if (!isFull || queuedBytes >= WINDOW_BYTES || !this.#isServing || served.finished) return;
        isFull = false;
        served.onDrain?.();
      });
    };
    served.send = (...parts) => {
      const message = enveloped(...(path === MaintenanceService.status.path ? [this.#status(parts)] : parts));
      for (let at = 0; at < message.length;) {
        const bytes = at === 0 ? 1 + shared.random.integer(Math.min(message.length, CHUNK_BYTES_MAX)) : CHUNK_BYTES_MAX;
        outbox.push(message.subarray(at, (at += bytes)));
      }
      queuedBytes += message.length;
      flow(LATENCY_MS);
      isFull ||= queuedBytes >= WINDOW_BYTES;
      return !isFull;
    };
    served.fail = ({ code, message }) => {
      if (served.finished) return;
      served.ended = true;
      metered!.isComplete = code === GrpcCode.OK;
      release();
      outbox.push({ code, message });
      flow(LATENCY_MS);
    };
    served.end = () => served.fail({ code: GrpcCode.OK, message: "" });

    const serve = (request: Uint8Array, isLast: boolean): void => {
      if (!this.#crosses() || !this.#isServing || !this.#aborts.has(end)) return;
      const { revision } = this.#running!.member.state.store;
      const times = { timeoutMs, openedMs: world.now(), closedMs: undefined };
      metered = { method: path.split("/").at(-1)!, request, revision, ...times, isComplete: false };
      shared.meter.calls.push(metered);
      shared.onServed?.(metered);
      if (timeoutMs) servedDeadline = world.setTimer(timeoutMs, cancelServed);
      const method = this.#running!.methods.get(path)!;
      if (path === FOLLOW_STATUS.path && shared.stockBytes !== undefined)
        served.fail({ code: GrpcCode.Unimplemented, message: "unknown service" });
      else if (method.kind === "unary") method.handle(served, request);
      else {
        method.open(served);
        served.onMessage?.(request);
        if (isLast) served.onHalfClose?.();
      }
    };
    const send = (request: Uint8Array, isLast: boolean): boolean => {
      world.setTimer(LATENCY_MS, () => serve(request, isLast));
      return true;
    };
    return {
      send: (request) => send(request!, false),
      sendLast: (request) => void send(request!, true),
      cancel: (message?: string) => end(GrpcCode.Canceled, message ?? "context canceled"),
      pauseReceiving: () => {
        isPaused = true;
      },
      resumeReceiving: () => {
        isPaused = false;
        flow(0);
      },
    };
  }

  #status(parts: readonly Uint8Array[]): Uint8Array {
    const status = StatusResponse.decode(concatBytes(parts));
    const dbSize = Math.max(status.dbSize, this.#shared.stockBytes ?? 0);
    return StatusResponse.encode({ ...status, dbSize });
  }
}
