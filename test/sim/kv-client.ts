/**
 * A KV client of the simulated cluster. It makes one call at a time on a few keys, to any member, with its own timeout.
 * Every response is checked immediately against the revision log and against real-time order: a call that starts after
 * another has finished must see its effect.
 */

import { latin1, latin1Bytes, utf8, utf8Text } from "../../src/base/bytes.ts";
import { KeyValue } from "../../src/base/proto/generated/kv.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  DeleteRangeResponse,
  PutRequest,
  PutResponse,
  RangeRequest,
  RequestOp,
  TxnRequest,
  TxnResponse,
} from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { inOneBuffer } from "../../src/etcd/state/kv/encoded-chunks.ts";
import { executeRange } from "../../src/etcd/state/kv/range.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import type { SimulatedClock } from "./clock.ts";
import type { KeyCall, TimedCall } from "./linearizability.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";
import type { RevisionLog } from "./revision-log.ts";
import type { Findings } from "./violation.ts";

/** What all clients share. */
export class ClientWorld {
  readonly world: SimulatedClock;
  readonly findings: Findings;
  readonly revisions: RevisionLog;
  /** Members that a client may call. */
  readonly nodes: () => readonly SimulatedNode[];
  /** The newest revision that any client has seen. */
  acknowledgedRevision: number;
  /** Calls by key, for the linearizability check. */
  readonly calls: Map<string, TimedCall[]>;
  /** The calls in flight. */
  readonly #open: Set<Call>;
  /** The election timeouts that members were started with. */
  readonly electionsMs: Set<number>;
  #order: number;
  answered: number;
  unanswered: number;

  constructor(options: {
    world: SimulatedClock;
    findings: Findings;
    revisions: RevisionLog;
    nodes: () => readonly SimulatedNode[];
  }) {
    this.world = options.world;
    this.findings = options.findings;
    this.revisions = options.revisions;
    this.nodes = options.nodes;
    this.acknowledgedRevision = 1;
    this.calls = new Map();
    this.#open = new Set();
    this.electionsMs = new Set();
    this.#order = 0;
    this.answered = 0;
    this.unanswered = 0;
  }

  /**
   * How much too early a lease may end; 0 if all members have one election timeout. A leader that is cut off renews for
   * up to two of its own. Its successor waits for one of its own, and adds another to all leases (ADR 0031).
   */
  get leaseSlackMs(): number {
    return 2 * (Math.max(...this.electionsMs) - Math.min(...this.electionsMs));
  }

  nextOrder(): number {
    return this.#order++;
  }

  begun(call: Call): void {
    if (call.keys.length > 0) this.#open.add(call);
  }

  ended(call: Call, end: number, what: KeyCall = call.what): void {
    this.#open.delete(call);
    const timed = { call: what, start: call.start, end };
    for (const key of call.keys) {
      const calls = this.calls.get(key);
      if (calls === undefined) this.calls.set(key, [timed]);
      else calls.push(timed);
    }
  }

  /** Ends the history: calls still in flight get an unknown outcome, and may have taken effect. */
  endAll(): void {
    for (const call of this.#open) this.ended(call, Number.POSITIVE_INFINITY);
  }
}

const SMALL_PUT = PutRequest.encode({ value: new Uint8Array(100) });
const KEYS = 6;
export const KV_PREFIX = "kv/";
const KV_PREFIX_END = "kv0";

interface Call {
  /** The name of the call's key in reports. */
  readonly key: string;
  /** The keys whose histories include this call. */
  readonly keys: readonly string[];
  readonly start: number;
  /** The newest revision that any client had seen when the call began. */
  readonly before: number;
  readonly what: KeyCall;
}

export class KvClient {
  readonly #name: string;
  readonly #shared: ClientWorld;
  readonly #random: SeededRandom;
  #value: number;
  #node: SimulatedNode | undefined;
  #stopped: boolean;
  readonly #readsOnly: boolean;

  constructor(name: string, shared: ClientWorld, random: SeededRandom, options: { readonly readsOnly?: boolean } = {}) {
    this.#readsOnly = options.readsOnly ?? false;
    this.#name = name;
    this.#shared = shared;
    this.#random = random;
    this.#value = 0;
    this.#node = undefined;
    this.#stopped = false;
  }

  start(): void {
    this.#think();
  }

  stop(): void {
    this.#stopped = true;
  }

  #think(): void {
    if (this.#stopped) return;
    this.#shared.world.setTimer(this.#random.integer(60), () => this.#call());
  }

  #call(): void {
    if (this.#stopped) return;
    const random = this.#random;
    const nodes = this.#shared.nodes().filter((node) => node.alive && !node.process.stopped);
    if (nodes.length === 0) {
      this.#think();
      return;
    }
    if (this.#node === undefined || !nodes.includes(this.#node) || random.chance(0.1))
      this.#node = nodes[random.integer(nodes.length)]!;
    const node = this.#node;
    const running = node.running!;
    if (!this.#readsOnly && !running.kv.hasSpaceForPut(SMALL_PUT)) {
      void running.kv.noSpaceRefusal();
      this.#node = undefined;
      this.#think();
      return;
    }
    const key = `${KV_PREFIX}${random.integer(KEYS)}`;
    const dice = this.#readsOnly ? 50 : random.integer(100);
    if (dice < 35) this.#put(node, running, key);
    else if (dice < 60) this.#get(node, running, key);
    else if (dice < 75) this.#exchange(node, running, key);
    else if (dice < 82) this.#delete(node, running, key);
    else if (dice < 83) this.#deleteAll(node, running);
    else if (dice < 92) this.#list(node, running);
    else this.#serializable(running, key);
  }

  #newValue(): string {
    return `${this.#name}.${this.#value++}`;
  }

  #begin(key: string, what: KeyCall, keys: readonly string[] = key === "" ? [] : [key]): Call {
    return { key, keys, start: this.#shared.nextOrder(), before: this.#shared.acknowledgedRevision, what };
  }

  /** Runs a call with a timeout, and settles it once. A late response is dropped, as on a closed connection. */
  #patience(node: SimulatedNode, call: Call, body: (settle: (answer: (() => void) | undefined) => void) => void): void {
    const { world } = this.#shared;
    this.#shared.begun(call);
    let settled = false;
    const finish = (answer: (() => void) | undefined): void => {
      if (settled) return;
      settled = true;
      timer.cancel();
      if (answer === undefined) {
        this.#shared.unanswered++;
        this.#shared.ended(call, Number.POSITIVE_INFINITY);
        this.#node = undefined;
        world.setTimer(20 + this.#random.integer(200), () => this.#think());
        return;
      }
      this.#shared.answered++;
      answer();
      this.#think();
    };
    const timer = world.setTimer(1000 + this.#random.integer(4000), () => finish(undefined));
    const { process } = node;
    body((answer) => {
      // A response from a process that has died reaches no client.
      if (process.alive) finish(answer);
    });
  }

  #ended(call: Call, what: KeyCall): void {
    this.#shared.ended(call, this.#shared.nextOrder(), what);
  }

  #acknowledge(revision: number): void {
    this.#shared.acknowledgedRevision = Math.max(this.#shared.acknowledgedRevision, revision);
  }

  #propose(
    node: SimulatedNode,
    running: RunningMember,
    call: Call,
    request: { readonly field: RequestField; readonly bytes: Uint8Array },
    answered: (response: Uint8Array) => void,
  ): void {
    this.#patience(node, call, (settle) => {
      running.member.proposer.propose(request.field, request.bytes, running.member.state.auth.rootInfo(), {
        settle: (response, error) => settle(error === undefined ? () => answered(inOneBuffer(response!)) : undefined),
      });
    });
  }

  /**
   * Checks a write that was acknowledged with a new revision. That revision must hold exactly this write, and come
   * after everything that was acknowledged before the write began.
   */
  #checkWrite(call: Call, revision: number, written: { readonly isDelete: boolean; readonly value: string }): void {
    const { findings, revisions } = this.#shared;
    findings.check(
      revision > call.before,
      () =>
        `a write of ${call.key} got revision ${revision}, older than ${call.before}, which was answered before it began`,
    );
    const change = revisions.changesAt(revision).find(({ key }) => key === call.key);
    findings.check(
      change !== undefined &&
        change.isDelete === written.isDelete &&
        (written.isDelete || storedValue(change.kv) === written.value),
      () => `a write of ${call.key} was answered with revision ${revision}, which does not hold it`,
    );
    this.#acknowledge(revision);
  }

  /**
   * A read must return the state at its revision, which must not be older than any that was acknowledged before the
   * read began.
   */
  #checkRead(call: Call, revision: number, value: string | undefined, what: string): void {
    const { findings, revisions } = this.#shared;
    findings.check(
      revision >= call.before,
      () => `${what} of ${call.key} at revision ${revision}, though ${call.before} was answered before it began`,
    );
    this.#checkValue(call.key, revision, value, what);
    findings.check(revision <= revisions.newest, () => `${what} of ${call.key} at revision ${revision} of the future`);
    this.#acknowledge(revision);
  }

  #checkValue(key: string, revision: number, value: string | undefined, what: string): void {
    const { findings, revisions } = this.#shared;
    const expected = storedValue(revisions.valueAt(key, revision));
    findings.check(
      expected === value,
      () => `${what} of ${key} at revision ${revision} gave ${String(value)}; it holds ${String(expected)}`,
    );
  }

  #put(node: SimulatedNode, running: RunningMember, key: string): void {
    const value = this.#newValue();
    const call = this.#begin(key, { kind: "put", value });
    const bytes = PutRequest.encode(PutRequest.create({ key: latin1Bytes(key), value: utf8(value) }));
    this.#propose(node, running, call, { field: RequestField.Put, bytes }, (response) => {
      const { revision } = PutResponse.decode(response).header!;
      this.#checkWrite(call, revision, { isDelete: false, value });
      this.#ended(call, call.what);
    });
  }

  #delete(node: SimulatedNode, running: RunningMember, key: string): void {
    const call = this.#begin(key, { kind: "delete" });
    const bytes = DeleteRangeRequest.encode(DeleteRangeRequest.create({ key: latin1Bytes(key) }));
    this.#propose(node, running, call, { field: RequestField.DeleteRange, bytes }, (response) => {
      const { header, deleted } = DeleteRangeResponse.decode(response);
      if (deleted > 0) this.#checkWrite(call, header!.revision, { isDelete: true, value: "" });
      else this.#checkRead(call, header!.revision, undefined, "a deletion that found nothing");
      this.#ended(call, call.what);
    });
  }

  /** Deletes all keys in one request, which may take a member several event-loop iterations. */
  #deleteAll(node: SimulatedNode, running: RunningMember): void {
    const keys = Array.from({ length: KEYS }, (_, i) => `${KV_PREFIX}${i}`);
    const call = this.#begin("all keys", { kind: "delete" }, keys);
    const bytes = DeleteRangeRequest.encode(
      DeleteRangeRequest.create({ key: utf8(KV_PREFIX), rangeEnd: utf8(KV_PREFIX_END) }),
    );
    this.#propose(node, running, call, { field: RequestField.DeleteRange, bytes }, (response) => {
      const { header, deleted } = DeleteRangeResponse.decode(response);
      const { revision } = header!;
      const { findings, revisions } = this.#shared;
      const changes = deleted === 0 ? [] : revisions.changesAt(revision);
      findings.check(
        changes.length === deleted && changes.every(({ isDelete }) => isDelete),
        () => `a deletion of all keys told of ${deleted}; revision ${revision} holds ${changes.length} changes`,
      );
      for (const key of keys) this.#checkValue(key, revision, undefined, "a deletion of all keys");
      this.#acknowledge(revision);
      this.#ended(call, call.what);
    });
  }

  /** A compare-and-swap on the value from a serializable read, which may be stale. */
  #exchange(node: SimulatedNode, running: RunningMember, key: string): void {
    const found = this.#read(running, key).value;
    const value = this.#newValue();
    const call = this.#begin(key, { kind: "cas", expected: found, value, succeeded: undefined });
    const compare =
      found === undefined
        ? Compare.create({
            key: latin1Bytes(key),
            target: CompareTarget.VERSION,
            result: CompareResult.EQUAL,
            version: 0,
          })
        : Compare.create({
            key: latin1Bytes(key),
            target: CompareTarget.VALUE,
            result: CompareResult.EQUAL,
            value: utf8(found),
          });
    const requestPut = PutRequest.create({ key: latin1Bytes(key), value: utf8(value) });
    const requestRange = RangeRequest.create({ key: latin1Bytes(key) });
    const bytes = TxnRequest.encode({
      compare: [compare],
      success: [RequestOp.create({ requestPut })],
      failure: [RequestOp.create({ requestRange })],
    });
    this.#propose(node, running, call, { field: RequestField.Txn, bytes }, (response) => {
      const { header, succeeded, responses } = TxnResponse.decode(response);
      if (succeeded) this.#checkWrite(call, header!.revision, { isDelete: false, value });
      else {
        const kv = responses[0]?.responseRange?.kvs[0];
        this.#checkRead(call, header!.revision, kv === undefined ? undefined : utf8Text(kv.value), "a failed exchange");
      }
      this.#ended(call, { kind: "cas", expected: found, value, succeeded });
    });
  }

  #read(running: RunningMember, key: string): { readonly revision: number; readonly value: string | undefined } {
    const { revision, kvs } = executeRange(running.member.state.store, RangeRequest.create({ key: latin1Bytes(key) }));
    return { revision, value: storedValue(kvs[0]) };
  }

  #get(node: SimulatedNode, running: RunningMember, key: string): void {
    const call = this.#begin(key, { kind: "get", result: undefined });
    this.#patience(node, call, (settle) => {
      running.member.reads.add((error) => {
        if (error !== undefined) {
          settle(undefined);
          return;
        }
        const { revision, value } = this.#read(running, key);
        settle(() => {
          this.#checkRead(call, revision, value, "a read");
          this.#ended(call, { kind: "get", result: value });
        });
      });
    });
  }

  /** Reads all keys at one revision. */
  #list(node: SimulatedNode, running: RunningMember): void {
    const call = this.#begin("", { kind: "get", result: undefined });
    this.#patience(node, call, (settle) => {
      running.member.reads.add((error) => {
        if (error !== undefined) {
          settle(undefined);
          return;
        }
        const { revision, kvs } = executeRange(
          running.member.state.store,
          RangeRequest.create({ key: utf8(KV_PREFIX), rangeEnd: utf8(KV_PREFIX_END) }),
        );
        const found = kvs.map((kv) => KeyValue.decode(kv.slice()));
        settle(() => {
          const { findings, revisions } = this.#shared;
          findings.check(revision >= call.before, () => `a list at revision ${revision}, behind ${call.before}`);
          const keys = found.map((kv) => latin1(kv.key));
          const expected = revisions.keysAt(KV_PREFIX, revision);
          findings.check(
            keys.join() === expected.join(),
            () => `a list at revision ${revision} has ${keys.join()}; there are ${expected.join()}`,
          );
          for (const kv of found) this.#checkValue(latin1(kv.key), revision, utf8Text(kv.value), "a list");
          this.#acknowledge(revision);
        });
      });
    });
  }

  /** A serializable read may be stale, but must match the state at its revision. */
  #serializable(running: RunningMember, key: string): void {
    const { revision, value } = this.#read(running, key);
    this.#checkValue(key, revision, value, "a serializable read");
    this.#think();
  }
}

/** Extracts the value from an encoded KeyValue. */
export function storedValue(kv: Uint8Array | undefined): string | undefined {
  return kv === undefined ? undefined : utf8Text(KeyValue.decode(kv.slice()).value);
}
