/**
 * A client that watches all keys. When its member goes down, it resumes on another one after the last revision that it
 * has seen. It must receive exactly the changes that happened, once each, in order, and grouped by revision. A progress
 * notification guarantees that no earlier change is missing.
 */

import { concatBytes, END_OF_KEYS, latin1 } from "../../src/base/bytes.ts";
import { EventType } from "../../src/base/proto/generated/kv.ts";
import { WatchResponse } from "../../src/base/proto/generated/rpc.ts";
import { responseParts } from "../../src/etcd/state/watch/response-bytes.ts";
import { type WatchSignals, type WatchStream, watchSpec } from "../../src/etcd/state/watch/watcher.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { ClientWorld } from "./kv-client.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";
import type { Change } from "./revision-log.ts";

export class WatchClient implements WatchSignals {
  readonly #name: string;
  readonly #shared: ClientWorld;
  readonly #random: SeededRandom;
  /** All earlier revisions were delivered. */
  nextRevision: number;
  delivered: number;
  resumes: number;
  #node: SimulatedNode | undefined;
  #running: RunningMember | undefined;
  #stream: WatchStream | undefined;
  #hangUp: (() => void) | undefined;
  #stopped: boolean;
  /** A slow client reads one message at a time, with pauses. Its watch falls behind, and catches up from the store. */
  #isSlow: boolean;

  constructor(name: string, shared: ClientWorld, random: SeededRandom) {
    this.#name = name;
    this.#shared = shared;
    this.#random = random;
    this.nextRevision = 2;
    this.delivered = 0;
    this.resumes = 0;
    this.#node = undefined;
    this.#running = undefined;
    this.#stream = undefined;
    this.#hangUp = undefined;
    this.#stopped = false;
    this.#isSlow = false;
  }

  start(): void {
    this.#watchOver();
  }

  stop(): void {
    this.#stopped = true;
    this.#leave();
  }

  /**
   * Periodically resumes the watch on another member, if its member is gone or at random. Also triggers requested and
   * periodic progress notifications.
   */
  #watchOver(): void {
    if (this.#stopped) return;
    const random = this.#random;
    this.#shared.world.setTimer(100 + random.integer(200), () => {
      if (this.#stopped) return;
      const gone = this.#node === undefined || !this.#node.alive || this.#node.running !== this.#running;
      if (gone || random.chance(0.02)) this.#resume();
      else if (random.chance(0.2)) this.#running!.member.hub.requestProgress(this.#stream!);
      else if (random.chance(0.5)) this.#running!.member.hub.progressTick(this.#stream!);
      this.#watchOver();
    });
  }

  #leave(): void {
    if (this.#node?.alive === true && this.#node.running === this.#running) this.#hangUp?.();
    if (this.#hangUp !== undefined) this.#node?.calls.delete(this.#hangUp);
    this.#stream = undefined;
    this.#running = undefined;
    this.#node = undefined;
  }

  #resume(): void {
    this.#leave();
    const nodes = this.#shared.nodes().filter((node) => node.alive);
    if (nodes.length === 0) return;
    this.resumes++;
    this.#isSlow = this.#random.chance(0.4);
    const node = nodes[this.#random.integer(nodes.length)]!;
    const running = node.running!;
    const { hub } = running.member;
    this.#node = node;
    this.#running = running;
    const stream = hub.openStream(this);
    this.#stream = stream;
    this.#hangUp = () => hub.closeStream(stream);
    node.calls.add(this.#hangUp);
    hub.create(
      this.#stream,
      watchSpec({
        key: "\0",
        end: END_OF_KEYS,
        startRevision: this.nextRevision,
        progressNotify: true,
        prevKv: this.#random.chance(0.5),
      }),
    );
  }

  streamReady(stream: WatchStream): void {
    const running = this.#running;
    this.#node?.process.nextTurn(() => {
      if (running !== undefined) this.#drain(running, stream);
    });
  }

  catchUpReady(): void {
    this.#running?.watches.scheduleCatchUp();
  }

  #drain(running: RunningMember, stream: WatchStream): void {
    const { hub } = running.member;
    while (stream === this.#stream) {
      const response = hub.take(stream);
      if (response === undefined) return;
      const header = running.watches.headerField(response.headerRevision);
      this.#received(WatchResponse.decode(concatBytes(responseParts(response, header))));
      if (this.#isSlow) {
        const pauseMs = this.#random.integer(200);
        this.#node?.process.setTimer(pauseMs, () => this.#drain(running, stream));
        return;
      }
    }
  }

  #received({ header, events, created, canceled, compactRevision }: WatchResponse): void {
    const { findings, revisions } = this.#shared;
    if (canceled) {
      findings.check(
        compactRevision > this.nextRevision,
        () => `${this.#name}: cancelled at ${this.nextRevision} with compact revision ${compactRevision}`,
      );
      // The compacted events are lost. A real client would list the keys, and resume after that revision.
      this.nextRevision = Math.max(this.nextRevision, compactRevision + 1);
      this.#leave();
      return;
    }
    const { revision } = header!;
    if (events.length === 0) {
      if (created) return;
      this.#expect([], revision, `progress at ${revision}`);
      this.nextRevision = Math.max(this.nextRevision, revision + 1);
      return;
    }
    const last = events.at(-1)!.kv!.modRevision;
    findings.check(last <= revisions.newest, () => `${this.#name}: an event of revision ${last}, which nobody made`);
    const received = events.map(
      ({ type, kv, prevKv }): ReceivedEvent => ({
        key: latin1(kv!.key),
        revision: kv!.modRevision,
        isDelete: type === EventType.DELETE,
        previous: prevKv?.modRevision,
      }),
    );
    this.#expect(received, last, "events");
    for (const event of received) {
      if (event.previous === undefined) continue;
      findings.check(event.previous < event.revision, () => `${this.#name}: prev_kv of ${event.key} is not older`);
    }
    this.delivered += events.length;
    this.nextRevision = Math.max(this.nextRevision, last + 1);
  }

  #expect(received: readonly ReceivedEvent[], to: number, what: string): void {
    const { findings, revisions } = this.#shared;
    const expected = revisions.changesOf("", this.nextRevision, to);
    const text = (events: readonly (ReceivedEvent | Change)[]): string =>
      events.map(({ key, revision, isDelete }) => `${isDelete ? "-" : "+"}${key}@${revision}`).join(" ");
    findings.check(
      text(received) === text(expected),
      () =>
        `${this.#name}: ${what} from ${this.nextRevision} to ${to} on ${this.#node?.name}: got [${text(received)}], there are [${text(expected)}]`,
    );
  }
}

interface ReceivedEvent {
  readonly key: string;
  readonly revision: number;
  readonly isDelete: boolean;
  readonly previous: number | undefined;
}
