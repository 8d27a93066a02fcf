/**
 * One watch stream to each of two members, given the same requests. Responses are compared watch by watch, with their
 * events concatenated, because timing decides how many revisions share a message.
 */
import { setTimeout as pause } from "node:timers/promises";
import { EventType } from "../../../src/base/proto/generated/kv.ts";
import { WatchRequest, WatchResponse } from "../../../src/base/proto/generated/rpc.ts";
import type { GrpcAnswer, GrpcStream, Headers } from "./grpc-wire.ts";
import type { Twin, Twins } from "./twins.ts";
import { unequalParts } from "./unequal-parts.ts";

const PATIENCE_MS = 3000;
const PAUSE_MS = 5;

/**
 * Maps each watch ID to what it received, in order. `asksProgress` has an element for each create request. A watch that
 * asked for progress notifications may get any number, since ours also sends them before a compaction.
 */
function told(messages: readonly Uint8Array[], asksProgress: readonly boolean[]): Record<string, string[]> {
  const asked = new Map<number, boolean | undefined>();
  let creations = 0;
  const byWatch: Record<string, string[]> = {};
  for (const message of messages) {
    const response = WatchResponse.decode(message);
    const { header, events, created, canceled, compactRevision, cancelReason, watchId } = response;
    const lines = (byWatch[watchId] ??= []);
    for (const event of events) {
      const { kv, prevKv } = event;
      lines.push(JSON.stringify([event.type === EventType.PUT ? "put" : "delete", shown(kv), shown(prevKv)]));
    }
    if (events.length > 0 && !created && !canceled) continue;
    if (created) asked.set(watchId, asksProgress[creations++] && !canceled);
    else if (!canceled && asked.get(watchId) === true) continue;
    const revision = header?.revision;
    lines.push(JSON.stringify({ revision, created, canceled, compactRevision, cancelReason }));
  }
  return byWatch;
}

function shown(kv: object | undefined): unknown {
  return kv === undefined
    ? null
    : Object.values(kv).map((value) =>
        value instanceof Uint8Array ? Buffer.from(value).toString("latin1") : String(value),
      );
}

export class WatchPair {
  readonly #real: GrpcStream;
  readonly #ours: GrpcStream;
  readonly #asksProgress: boolean[] = [];

  constructor(twins: Twins, headers: (twin: Twin) => Headers = () => ({})) {
    const open = (twin: Twin): GrpcStream => twin.wire.open("/etcdserverpb.Watch/Watch", headers(twin));
    this.#real = open(twins.real);
    this.#ours = open(twins.ours);
  }

  send(request: WatchRequest): void {
    const bytes = WatchRequest.encode(request);
    const { createRequest } = WatchRequest.decode(bytes);
    if (createRequest !== undefined) this.#asksProgress.push(createRequest.progressNotify);
    this.#real.send(bytes);
    this.#ours.send(bytes);
  }

  /** How many events each message has, and whether more fragments follow. */
  get shapes(): readonly [real: string[], ours: string[]] {
    const shape = (message: Uint8Array): string => {
      const { events, fragment } = WatchResponse.decode(message);
      return `${events.length}${fragment ? "+" : ""}`;
    };
    return [this.#real.messages.map(shape), this.#ours.messages.map(shape)];
  }

  /** Waits until both streams have delivered the same. Returns the differences if they never do. */
  async differences(): Promise<readonly string[]> {
    for (;;) {
      const asks = this.#asksProgress;
      const parts = unequalParts(told(this.#real.messages, asks), told(this.#ours.messages, asks));
      if (parts.length === 0 || !(await this.#hearsMore())) return parts;
    }
  }

  /**
   * Waits for another message. Only waiting counts against the timeout, because comparing megabytes can take longer
   * than all of it.
   */
  async #hearsMore(): Promise<boolean> {
    const heard = (): number => this.#real.messages.length + this.#ours.messages.length;
    const before = heard();
    for (let waitedMs = 0; waitedMs < PATIENCE_MS && heard() === before; waitedMs += PAUSE_MS) await pause(PAUSE_MS);
    return heard() > before;
  }

  /** Ends the client's side and compares how the calls end. */
  async finish(): Promise<[real: GrpcAnswer, ours: GrpcAnswer]> {
    this.#real.finish();
    this.#ours.finish();
    return Promise.all([this.#real.ended, this.#ours.ended]);
  }

  close(): void {
    this.#real.cancel();
    this.#ours.cancel();
  }
}
