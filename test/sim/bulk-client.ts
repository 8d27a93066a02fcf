/**
 * A client that writes many keys, with or without a lease, and removes them all at once: by a range deletion, by a
 * transaction with a condition on all of them, or by revoking their lease. That takes a member many event-loop
 * iterations, so faults can occur in the middle. Concurrent reads must see all of the keys or none.
 */
import { latin1, utf8, utf8Text } from "../../src/base/bytes.ts";
import { KeyValue } from "../../src/base/proto/generated/kv.ts";
import {
  Compare,
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  DeleteRangeResponse,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  PutRequest,
  RangeRequest,
  TxnRequest,
  TxnResponse,
} from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { executeRange } from "../../src/etcd/state/kv/range.ts";
import type { ClientWorld } from "./kv-client.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";

const BULK_PREFIX = "bulk/";
const ALL = { key: utf8(BULK_PREFIX), rangeEnd: utf8("bulk0") };
const KEYS_PER_TXN = 100;
const PATIENCE_MS = 5000;

export class BulkClient {
  readonly #name: string;
  readonly #shared: ClientWorld;
  readonly #random: SeededRandom;
  readonly #keys: number;
  #value: string;
  #lease: bigint;
  #round: number;
  #stopped: boolean;
  /** The number of keys that acknowledged calls have deleted. */
  deleted: number;

  constructor(name: string, shared: ClientWorld, random: SeededRandom) {
    this.#name = name;
    this.#shared = shared;
    this.#random = random;
    this.#keys = [20, 150, 600][random.integer(3)]!;
    this.#value = "";
    this.#lease = 0n;
    this.#round = 0;
    this.#stopped = false;
    this.deleted = 0;
  }

  start(): void {
    this.#later(() => this.#fill());
    this.#look();
  }

  stop(): void {
    this.#stopped = true;
  }

  #later(action: () => void): void {
    this.#shared.world.setTimer(this.#random.integer(400), () => {
      if (!this.#stopped) action();
    });
  }

  #member(): SimulatedNode | undefined {
    const nodes = this.#shared.nodes().filter((node) => node.alive && !node.process.stopped);
    return nodes.length === 0 ? undefined : nodes[this.#random.integer(nodes.length)]!;
  }

  /**
   * Makes a call, and continues with `next` after the response or a timeout. `before` is the newest revision that was
   * known when the call began.
   */
  #call(
    field: RequestField,
    request: Uint8Array,
    next: () => void,
    answered?: (response: Uint8Array, before: number) => void,
  ): void {
    const node = this.#member();
    const before = this.#shared.acknowledgedRevision;
    let waits = true;
    const goOn = (): void => {
      if (waits) this.#later(next);
      waits = false;
    };
    this.#shared.world.setTimer(PATIENCE_MS, goOn);
    if (node === undefined) return;
    const { process } = node;
    node.running!.member.proposer.request(field, request).then(({ response }) => {
      if (!process.alive || !waits) return;
      answered?.(response, before);
      goOn();
    }, goOn);
  }

  #fill(): void {
    const round = this.#round++;
    this.#value = `${this.#name}.${round}`;
    this.#lease = 0n;
    if (this.#random.chance(0.4)) {
      this.#put(0);
      return;
    }
    const id = BigInt(this.#random.u32()) * 65536n + BigInt(round + 1);
    this.#lease = id;
    const request = LeaseGrantRequest.encode({ id, ttl: 3 + this.#random.integer(5) });
    this.#call(RequestField.LeaseGrant, request, () => this.#put(0));
  }

  #put(from: number): void {
    const success = Array.from({ length: Math.min(KEYS_PER_TXN, this.#keys - from) }, (_, i) => ({
      requestPut: PutRequest.create({
        key: utf8(`${BULK_PREFIX}${String(from + i).padStart(4, "0")}`),
        value: utf8(this.#value),
        lease: this.#lease,
      }),
    }));
    const next = from + KEYS_PER_TXN;
    this.#call(RequestField.Txn, TxnRequest.encode({ success }), () => {
      if (next < this.#keys) this.#put(next);
      else this.#takeAway();
    });
  }

  #takeAway(): void {
    const again = (): void => this.#fill();
    const requestDeleteRange = DeleteRangeRequest.create({ ...ALL, prevKv: this.#random.chance(0.5) });
    const dice = this.#random.integer(this.#lease === 0n ? 2 : 4);
    if (dice === 0) {
      this.#call(RequestField.DeleteRange, DeleteRangeRequest.encode(requestDeleteRange), again, (response, before) =>
        this.#checkDeletion(DeleteRangeResponse.decode(response), before, requestDeleteRange.prevKv),
      );
    } else if (dice === 1) {
      // The range may include another client's keys.
      const compare = [
        Compare.create({
          ...ALL,
          target: CompareTarget.VALUE,
          result: CompareResult.EQUAL,
          value: utf8(this.#value),
        }),
      ];
      const requestRange = RangeRequest.create(ALL);
      const requestPut = PutRequest.create({ key: utf8("bulk-taken"), value: utf8(this.#value) });
      // The deletion is not always the first write.
      const success = this.#round % 2 === 0 ? [{ requestDeleteRange }] : [{ requestPut }, { requestDeleteRange }];
      const txn = { compare, success, failure: [{ requestRange }] };
      this.#call(RequestField.Txn, TxnRequest.encode(txn), again, (response, before) => {
        const { header, succeeded, responses } = TxnResponse.decode(response);
        const deletion = responses.at(-1)?.responseDeleteRange;
        const { revision } = header!;
        if (deletion !== undefined)
          this.#checkDeletion({ ...deletion, header }, before, requestDeleteRange.prevKv, this.#value);
        else this.#checkKeys(responses[0]!.responseRange!.kvs, revision, "a failed transaction");
        const values = this.#valuesAt(revision);
        // A compare on the value fails for an empty range.
        this.#shared.findings.check(
          succeeded || values.length === 0 || values.some((value) => value !== this.#value),
          () =>
            `all of ${BULK_PREFIX} was ${this.#value} at revision ${revision}, and a condition on that did not hold`,
        );
      });
    } else if (dice === 2) {
      const id = this.#lease;
      this.#call(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id }), again, (response) => {
        const { revision } = LeaseRevokeResponse.decode(response).header!;
        const { revisions, findings } = this.#shared;
        const left = revisions.keysAt(BULK_PREFIX, revision);
        findings.check(
          left.every((key) => KeyValue.decode(revisions.valueAt(key, revision)!).lease !== id),
          () => `at revision ${revision} there are keys of a lease that had ended`,
        );
      });
    } else this.#later(again);
  }

  #valuesAt(revision: number): string[] {
    const { revisions } = this.#shared;
    return revisions
      .keysAt(BULK_PREFIX, revision)
      .map((key) => utf8Text(KeyValue.decode(revisions.valueAt(key, revision)!).value));
  }

  #checkDeletion(
    { header, deleted, prevKvs }: Pick<DeleteRangeResponse, "header" | "deleted" | "prevKvs">,
    before: number,
    prevKv: boolean,
    value?: string,
  ): void {
    const { revisions, findings } = this.#shared;
    const { revision } = header!;
    findings.check(revision >= before, () => `a deletion of many keys at revision ${revision}, behind ${before}`);
    const state = deleted === 0 ? revision : revision - 1;
    const expected = revisions.keysAt(BULK_PREFIX, state);
    const left = revisions.keysAt(BULK_PREFIX, revision);
    findings.check(
      deleted === expected.length && left.length === 0,
      () => `revision ${revision} deleted ${deleted} of ${expected.length} keys and left ${left.length}`,
    );
    if (prevKv) this.#checkKeys(prevKvs, state, "a deletion of many keys");
    if (value !== undefined)
      findings.check(
        this.#valuesAt(state).every((each) => each === value),
        () => `at revision ${state} not all of ${BULK_PREFIX} was ${value}, and a condition on that held`,
      );
    this.#shared.acknowledgedRevision = Math.max(this.#shared.acknowledgedRevision, revision);
    this.deleted += deleted;
  }

  #checkKeys(kvs: readonly KeyValue[], revision: number, what: string): void {
    const { revisions, findings } = this.#shared;
    const found = kvs.map(({ key, modRevision }) => `${latin1(key)}@${modRevision}`).join();
    const expected = revisions.keysAt(BULK_PREFIX, revision);
    const wanted = expected.map((key) => `${key}@${revisions.changeOf(key, revision)!.revision}`).join();
    findings.check(found === wanted, () => `${what} at revision ${revision} gave [${found}]; there are [${wanted}]`);
  }

  /** Periodically lists and checks the keys, whatever else is in progress. */
  #look(): void {
    this.#shared.world.setTimer(this.#random.integer(200), () => {
      if (this.#stopped) return;
      const store = this.#member()?.running?.member.state.store;
      if (store !== undefined) {
        const { revision, kvs } = executeRange(store, RangeRequest.create(ALL));
        this.#checkKeys(
          kvs.map((kv) => KeyValue.decode(kv.slice())),
          revision,
          "a list of many keys",
        );
      }
      this.#look();
    });
  }
}
