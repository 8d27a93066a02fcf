/**
 * A simulated proxy, whose connection survives the members that it routes to. A `balancer` routes each call separately,
 * as nginx does. A `grpc-proxy` also serves watches itself, as etcd's does, and would resume them on whichever cluster
 * it reaches next.
 */
import { GrpcCode } from "../../../src/base/errors/grpc-code.ts";
import { WatchResponse, WatchService } from "../../../src/base/proto/generated/rpc.ts";
import type { SourceLink } from "../../../src/features/standby/source-link.ts";
import type { CallOptions } from "../../../src/wire/client/grpc-channel.ts";
import type { CallListener } from "../../../src/wire/client/grpc-client-call.ts";
import type { SimulatedNode } from "../node.ts";
import type { ProcessClock } from "../process-clock.ts";
import { enveloped, type LinkWorld, SimulatedLink, unaryOver } from "./simulated-link.ts";

export interface ProxyOptions {
  readonly kind: "balancer" | "grpc-proxy";
  /** The members to which calls are currently routed. */
  backends(): readonly SimulatedNode[];
}

export class SimulatedProxy implements SourceLink {
  readonly #shared: LinkWorld;
  readonly #client: ProcessClock;
  readonly #options: ProxyOptions;
  readonly #links: Map<SimulatedNode["running"], SimulatedLink> = new Map();
  #isClosed = false;

  constructor(shared: LinkWorld, client: ProcessClock, options: ProxyOptions) {
    this.#shared = shared;
    this.#client = client;
    this.#options = options;
  }

  close(): void {
    this.#isClosed = true;
    for (const link of this.#links.values()) link.close();
  }

  unary(path: string, request: Uint8Array, options: CallOptions): Promise<Uint8Array> {
    return unaryOver(this, path, request, options);
  }

  open(path: string, listener: CallListener, options: CallOptions): ReturnType<SourceLink["open"]> {
    const nodes = this.#options.backends().filter(({ alive, running }) => alive && running!.member.isPublished);
    if (this.#isClosed || nodes.length === 0) return this.#answer(listener, undefined);
    if (path === WatchService.watch.path && this.#options.kind === "grpc-proxy")
      return this.#answer(listener, WatchResponse.encode({ header: {}, watchId: -1, created: true, canceled: true }));
    const node = nodes[this.#shared.random.integer(nodes.length)]!;
    if (this.#links.get(node.running)?.isClosed !== false)
      this.#links.set(node.running, new SimulatedLink(this.#shared, this.#client, node));
    return this.#links.get(node.running)!.open(path, listener, options);
  }

  #answer(listener: CallListener, response: Uint8Array | undefined): ReturnType<SourceLink["open"]> {
    this.#client.setTimer(1, () => {
      if (response !== undefined) listener.onBody!(enveloped(response));
      listener.onEnd({ code: GrpcCode.Unavailable, message: "no healthy upstream", trailers: [], unprocessed: false });
    });
    const nothing = (): void => undefined;
    return { send: () => true, sendLast: nothing, cancel: nothing, pauseReceiving: nothing, resumeReceiving: nothing };
  }
}
