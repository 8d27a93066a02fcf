/** A follower's connection to a simulated member: calls go through that member's gRPC handlers, and bodies come in odd chunks. */
import { concatBytes } from "../../../src/base/bytes.ts";
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import { ENVELOPE_BYTES, forEachMessage, writeEnvelope } from "../../../src/codec/grpc/envelope.ts";
import type { Timer } from "../../../src/io/clock.ts";
import type { CallOptions } from "../../../src/net/transport/client/grpc-channel.ts";
import type { CallListener } from "../../../src/net/transport/client/grpc-client-call.ts";
import { GrpcError } from "../../../src/net/transport/client/grpc-error.ts";
import type { SourceLink } from "../../../src/server/follow/source-link.ts";
import { FakeCall } from "../../support/fake-call.ts";
import type { SimulatedClock } from "../clock.ts";
import type { SimulatedNode } from "../node.ts";
import type { ProcessClock } from "../process-clock.ts";
import type { SeededRandom } from "../random.ts";

const LATENCY_MS = 2;

export interface LinkWorld {
  readonly world: SimulatedClock;
  readonly random: SeededRandom;
  /** Nothing crosses between follower and source, and no error tells. */
  isCut: boolean;
  /** The paths of all calls. */
  readonly calls: string[];
}

export function unavailable(message: string): GrpcError {
  return new GrpcError({ code: GrpcCode.Unavailable, message, trailers: [], unprocessed: true });
}

export class SimulatedLink implements SourceLink {
  readonly #shared: LinkWorld;
  readonly #client: ProcessClock;
  readonly #node: SimulatedNode;
  readonly #running: SimulatedNode["running"];
  readonly #aborts: Set<(code: GrpcCode, message: string) => void> = new Set();
  readonly #watch: Timer;
  #closedFor: string | undefined;
  /** It has lost bytes, so it stays silent. */
  #isBroken = false;

  constructor(shared: LinkWorld, client: ProcessClock, node: SimulatedNode) {
    this.#shared = shared;
    this.#client = client;
    this.#node = node;
    this.#running = node.running;
    this.#watch = shared.world.setRepeating(100, () => {
      if (!client.alive || (!this.#isServing && !shared.isCut)) this.close("the connection was reset");
    });
  }

  get #isServing(): boolean {
    return this.#node.alive && this.#node.running === this.#running;
  }

  close(reason = "the channel was closed"): void {
    this.#closedFor ??= reason;
    this.#watch.cancel();
    for (const abort of this.#aborts) abort(GrpcCode.Unavailable, reason);
  }

  #later(side: "client" | "server", action: () => void): void {
    this.#shared.world.setTimer(LATENCY_MS, () => {
      this.#isBroken ||= this.#shared.isCut;
      if (!this.#isBroken && (side === "client" ? this.#client.alive : this.#isServing)) action();
    });
  }

  unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      const body: Uint8Array[] = [];
      const listener: CallListener = {
        onMessage: () => undefined,
        onBody: (bytes) => void body.push(bytes),
        onEnd: (status) =>
          status.code === GrpcCode.OK ? forEachMessage(concatBytes(body), resolve) : reject(new GrpcError(status)),
      };
      this.open(path, listener, options).sendLast(request);
    });
  }

  open(path: string, listener: CallListener, { metadata, timeoutMs }: CallOptions): ReturnType<SourceLink["open"]> {
    this.#shared.calls.push(path);
    const served = Object.assign(new FakeCall(), { method: path, metadata: (name: string) => metadata?.[name] });
    const end = (code: GrpcCode, message: string): void => {
      if (!this.#aborts.delete(end)) return;
      deadline?.cancel();
      if (this.#isServing && !served.finished) served.cancel();
      if (this.#client.alive) listener.onEnd({ code, message, trailers: [], unprocessed: false });
    };
    const deadline = timeoutMs
      ? this.#client.setTimer(timeoutMs, () => end(GrpcCode.DeadlineExceeded, "context deadline exceeded"))
      : undefined;
    this.#aborts.add(end);
    if (this.#closedFor !== undefined) this.#client.nextTurn(() => this.close());
    served.send = (...parts) => {
      const message = concatBytes([new Uint8Array(ENVELOPE_BYTES), ...parts]);
      writeEnvelope(message, 0, message.length - ENVELOPE_BYTES);
      const cut = this.#shared.random.integer(message.length);
      for (const chunk of [message.subarray(0, cut), message.subarray(cut)])
        this.#later("client", () => this.#aborts.has(end) && listener.onBody!(chunk));
      return true;
    };
    served.fail = ({ code, message }) => {
      served.ended = true;
      this.#later("client", () => end(code, message));
    };
    served.end = () => served.fail({ code: GrpcCode.OK, message: "" });
    const send = (request: Uint8Array, isLast: boolean): boolean => {
      this.#later("server", () => {
        const method = this.#running!.methods.get(path)!;
        if (!this.#aborts.has(end)) return;
        if (method.kind === "unary") return method.handle(served, request);
        method.open(served);
        served.onMessage?.(request);
        if (isLast) served.onHalfClose?.();
      });
      return true;
    };
    return {
      send: (request) => send(request!, false),
      sendLast: (request) => void send(request!, true),
      cancel: (message?: string) => end(GrpcCode.Canceled, message ?? "context canceled"),
      pauseReceiving: () => undefined,
      resumeReceiving: () => undefined,
    };
  }
}
