/**
 * Long-running calls that overlap with faults: lists of megabytes, backups, hashes and physical compactions. Clients
 * read the responses slowly, and some give up. Each call must get a response as long as its member keeps running. The
 * response is checked against the revision log, and an error must be one that etcd defines.
 */
import { concatBytes, latin1, utf8 } from "../../src/base/bytes.ts";
import { GrpcCode as Code, type GrpcCode } from "../../src/base/errors/grpc-code.ts";
import { KeyValue } from "../../src/base/proto/generated/kv.ts";
import {
  CompactionRequest,
  DefragmentRequest,
  HashKVRequest,
  HashKVResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  SnapshotRequest,
  SnapshotResponse,
} from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { checkBackup } from "./backup-check.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { ignore } from "./harm-tools.ts";
import type { SimulatedNode } from "./node.ts";
import type { SeededRandom } from "./random.ts";
import { SlowCall } from "./slow-call.ts";

const KV = "/etcdserverpb.KV";
const MAINTENANCE = "/etcdserverpb.Maintenance";

/** Together, these values exceed what a range serves in one event-loop iteration. */
const LARGE_VALUES = 12;
const LARGE_VALUE_BYTES = 100_000;
const LARGE_PREFIX = "large/";
const ALL_KEYS = { key: utf8("\0"), rangeEnd: utf8("\0") };

type Kind = "list" | "stream" | "backup" | "hash" | "compaction" | "defragmentation";
const KINDS: readonly Kind[] = [
  "list",
  "list",
  "stream",
  "stream",
  "backup",
  "backup",
  "hash",
  "compaction",
  "defragmentation",
];

interface OpenCall {
  readonly what: string;
  readonly isOpen: () => boolean;
}

export class LongCalls {
  readonly #cluster: SimulatedCluster;
  readonly #random: SeededRandom;
  #open: OpenCall[];
  /** Hashes by revision and compact revision. They must be equal on every member. */
  readonly #hashes: Map<string, number>;
  /** The number of correct responses, by kind. */
  readonly answered: Map<Kind, number>;

  constructor(cluster: SimulatedCluster, random: SeededRandom) {
    this.#cluster = cluster;
    this.#random = random;
    this.#open = [];
    this.#hashes = new Map();
    this.answered = new Map();
  }

  /** The calls that still lack a response, on members that are able to respond. */
  get unanswered(): string[] {
    this.#open = this.#open.filter((call) => call.isOpen());
    return this.#open.map(({ what }) => what);
  }

  /** Writes large values, to make lists and databases large. */
  fill(): void {
    const { leader } = this.#cluster;
    if (leader?.running?.member.isPublished === true)
      for (let i = 0; i < LARGE_VALUES; i++) this.#writeLarge(leader, i);
  }

  /** Writes enough entries that the leader compacts its log. */
  writeMany(): void {
    const { leader } = this.#cluster;
    for (let i = 0; i < 120 && leader !== undefined; i++) {
      const put = PutRequest.create({ key: utf8(`many/${i % 10}`), value: utf8("value") });
      leader.running!.member.proposer.request(RequestField.Put, PutRequest.encode(put)).catch(ignore);
    }
  }

  /** Starts several concurrent calls on a member, if it is serving. */
  begin(node: SimulatedNode, calls: number): void {
    if (!node.alive || node.process.stopped || !node.running!.member.isPublished) return;
    for (let i = 0; i < calls; i++) this.#begin(node);
  }

  #begin(node: SimulatedNode): void {
    const random = this.#random;
    if (random.chance(0.3)) this.#writeLarge(node, random.integer(LARGE_VALUES));
    const kind = KINDS[random.integer(KINDS.length)]!;
    const { store } = node.running!.member.state;
    switch (kind) {
      case "list":
        this.#call(node, kind, `${KV}/Range`, this.#rangeRequest(), (messages) =>
          this.#checkList([RangeResponse.decode(concatBytes(messages))]),
        );
        return;
      case "stream":
        this.#call(node, kind, `${KV}/RangeStream`, this.#rangeRequest(), (messages) =>
          this.#checkList(messages.map((bytes) => RangeStreamResponse.decode(bytes).rangeResponse!)),
        );
        return;
      case "backup":
        this.#call(node, kind, `${MAINTENANCE}/Snapshot`, SnapshotRequest.encode({}), (messages) => {
          const blobs = messages.map((bytes) => SnapshotResponse.decode(bytes).blob);
          // The last blob is the digest.
          checkBackup(this.#cluster, concatBytes(blobs.slice(0, -1))).catch((error: unknown) =>
            this.#cluster.findings.report(`a backup of ${node.name}: ${String(error)}`),
          );
        });
        return;
      case "hash": {
        const revision = random.chance(0.5) ? 0 : store.revision;
        this.#call(node, kind, `${MAINTENANCE}/HashKV`, HashKVRequest.encode({ revision }), (messages) =>
          this.#checkHash(node, HashKVResponse.decode(messages[0]!)),
        );
        return;
      }
      case "compaction": {
        const revision = Math.max(1, store.revision - random.integer(50));
        const request = CompactionRequest.encode({ revision, physical: true });
        this.#call(node, kind, `${KV}/Compact`, request, () => undefined);
        return;
      }
      case "defragmentation":
        this.#call(node, kind, `${MAINTENANCE}/Defragment`, DefragmentRequest.encode({}), () => undefined);
    }
  }

  #rangeRequest(): Uint8Array {
    return RangeRequest.encode(RangeRequest.create({ ...ALL_KEYS, serializable: this.#random.chance(0.7) }));
  }

  #writeLarge(node: SimulatedNode, number: number): void {
    const key = utf8(`${LARGE_PREFIX}${number}`);
    const value = new Uint8Array(LARGE_VALUE_BYTES).fill(this.#random.integer(256));
    this.#call(node, undefined, `${KV}/Put`, PutRequest.encode(PutRequest.create({ key, value })), () => undefined);
  }

  #call(
    node: SimulatedNode,
    kind: Kind | undefined,
    path: string,
    request: Uint8Array,
    check: (messages: readonly Uint8Array[]) => void,
  ): void {
    const { running, process } = node;
    const { findings, world, log } = this.#cluster;
    const note = (message: string): void =>
      log.add({ atMs: world.now(), node: "client", level: "info", message, fields: { node: node.name, path } });
    note("begins a call");
    const isServed = (): boolean => process.alive && node.running === running && node.end === undefined;
    const method = running!.methods.get(path)!;
    const call = new SlowCall({
      clock: process,
      random: this.#random,
      settle: (error) => {
        node.calls.delete(hangUp);
        if (!isServed()) return;
        note(error === undefined ? "has its answer" : error.message);
        if (error !== undefined) {
          findings.check(this.#isExpected(node, kind, error), () => `${path} of ${node.name} failed: ${error.message}`);
          return;
        }
        check(call.messages);
        if (kind !== undefined) this.answered.set(kind, (this.answered.get(kind) ?? 0) + 1);
      },
    });
    const hangUp = (): void => call.cancel();
    node.calls.add(hangUp);
    const what = `${path} of ${node.name} since ${world.now().toFixed(0)} ms`;
    this.#open.push({ what, isOpen: () => isServed() && !call.finished });
    if (method.kind === "unary") {
      method.handle(call, request);
      return;
    }
    method.open(call);
    call.onMessage?.(request);
    call.onHalfClose?.();
  }

  /** Errors that etcd does not define have the code Unknown, and are expected only in a few cases. */
  #isExpected(
    node: SimulatedNode,
    kind: Kind | undefined,
    error: { readonly code: GrpcCode; readonly message: string },
  ): boolean {
    if (error.code !== Code.Unknown) return true;
    // As in etcd, a removed leader drops all proposals until it exits.
    const { state, memberId } = node.running!.member;
    if (error.message === "raft proposal dropped" && state.cluster.isRemoved(memberId)) return true;
    // A snapshot from the leader may replace the database that was to be defragmented.
    return kind === "defragmentation" || this.#cluster.isDiskBlamed(node);
  }

  #checkList(responses: readonly RangeResponse[]): void {
    const { findings, revisions } = this.#cluster;
    const { revision } = responses.find(({ header }) => header !== undefined)!.header!;
    const kvs = responses.flatMap((response) => response.kvs);
    const expected = revisions.keysAt("", revision);
    const keys = kvs.map((kv) => latin1(kv.key));
    findings.check(
      keys.join() === expected.join(),
      () => `a large list at revision ${revision} has ${keys.join()}; there are ${expected.join()}`,
    );
    for (const [i, kv] of kvs.entries()) {
      const change = revisions.changeOf(keys[i]!, revision);
      findings.check(
        change?.revision === kv.modRevision && KeyValue.decode(change.kv).value.length === kv.value.length,
        () => `a large list at revision ${revision} has ${keys[i]} of ${kv.modRevision}, not of ${change?.revision}`,
      );
    }
  }

  #checkHash(node: SimulatedNode, { hash, hashRevision, compactRevision }: HashKVResponse): void {
    const at = `${hashRevision}, compacted at ${compactRevision}`;
    const known = this.#hashes.get(at);
    this.#hashes.set(at, hash);
    this.#cluster.findings.check(
      known === undefined || known === hash,
      () => `${node.name} has the hash ${hash} at revision ${at}; it was ${known} before`,
    );
  }
}
