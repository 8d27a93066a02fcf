/** Sends random calls to both members of a pair, one at a time. Both must give the same response. */

import { setTimeout as delay } from "node:timers/promises";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import type { MethodInfo } from "../../../src/base/proto/message-codec.ts";
import { GATEWAY_ROUTES } from "../../../src/etcd/api/http/gateway-routes.ts";
import { mayCrashEtcd } from "../../support/kv-requests.ts";
import { Prng } from "../../support/prng.ts";
import { Callers } from "./callers.ts";
import { comparableGrpc, comparableHttp } from "./comparable-answers.ts";
import { enveloped } from "./grpc-wire.ts";
import { httpRequest } from "./http-requests.ts";
import { Known } from "./known.ts";
import { oddBytes } from "./odd-bytes.ts";
import { jsonBody } from "./odd-json.ts";
import { RandomMessages } from "./random-messages.ts";
import type { Twins } from "./twins.ts";
import { unequalParts } from "./unequal-parts.ts";
import { WatchPair } from "./watch-pair.ts";

const {
  KVService: KV,
  LeaseService: Lease,
  ClusterService: Cluster,
  MaintenanceService: Maintenance,
  AuthService: Auth,
} = rpc;

const METHODS = new Map<MethodInfo, number>([
  [KV.range, 30],
  [KV.put, 22],
  [KV.txn, 25],
  [KV.deleteRange, 6],
  [KV.compact, 2],
  [KV.rangeStream, 4],
  [Lease.leaseGrant, 3],
  [Lease.leaseRevoke, 2],
  [Lease.leaseTimeToLive, 3],
  [Lease.leaseLeases, 1],
  [Lease.leaseKeepAlive, 2],
  [Cluster.memberList, 1],
  [Cluster.memberUpdate, 1],
  [Cluster.memberPromote, 1],
  [Maintenance.alarm, 1],
  [Maintenance.status, 1],
  [Maintenance.hashKV, 2],
  [Maintenance.moveLeader, 1],
  [Auth.authStatus, 1],
  [Auth.authenticate, 1],
  [Auth.userAdd, 1],
  [Auth.userGet, 1],
  [Auth.userList, 1],
  [Auth.userDelete, 0.5],
  [Auth.userChangePassword, 1],
  [Auth.userGrantRole, 2],
  [Auth.userRevokeRole, 0.5],
  [Auth.roleAdd, 1],
  [Auth.roleGet, 1],
  [Auth.roleList, 1],
  [Auth.roleDelete, 0.5],
  [Auth.roleGrantPermission, 2],
  [Auth.roleRevokePermission, 1],
] as unknown as [MethodInfo, number][]);

/** A call without a response after this time is abandoned on both members. */
const PATIENCE_MS = 3000;

/**
 * Methods that never get odd encodings. A grant that lost its ID would get a different one on each server, an unknown
 * alarm would stay active, and a stream or a compaction could get a sort order or revision that is excluded below.
 */
const ALWAYS_PLAIN: ReadonlySet<string> = new Set(["LeaseGrant", "Alarm", "RangeStream", "Compact"]);

const ALARM = Maintenance.alarm as unknown as MethodInfo;
const PATHS = new Map([...GATEWAY_ROUTES].map(([path, method]) => [method, path]));

/** Excludes requests that crash real etcd, deliberate differences, and leases whose ID the server chooses. */
function isLeftOut(method: MethodInfo, request: object): boolean {
  switch (method.name) {
    case "Txn":
      return mayCrashEtcd(request as rpc.TxnRequest);
    case "Alarm":
      return (
        (request as rpc.AlarmRequest).action > rpc.AlarmAction.DEACTIVATE || (request as rpc.AlarmRequest).action < 0
      );
    case "Compact":
      return (request as rpc.CompactionRequest).revision <= 0;
    case "LeaseGrant":
      return (request as rpc.LeaseGrantRequest).id === 0n;
    // etcd-ts sends chunks in key order, whatever the sort target: src/etcd/state/kv/range-stream.ts.
    case "RangeStream":
      return (request as rpc.RangeRequest).sortTarget !== rpc.SortTarget.KEY;
    // Root's password never changes, because root's calls set up the other callers.
    case "UserChangePassword":
      return (request as rpc.AuthUserChangePasswordRequest).name === "root";
    default:
      return false;
  }
}

export interface Difference {
  readonly step: number;
  /** The request. */
  readonly what: string;
  readonly parts: readonly string[];
}

export interface RunOptions {
  readonly seed: number;
  /** The share of requests in encodings that no client writes. */
  readonly odd: number;
  /** The share of requests on the watch stream; each waits about 100 ms. */
  readonly watches: number;
  /** Whether authentication is on, with users, roles and tokens. */
  readonly auth: boolean;
}

export class RandomRun {
  readonly known: Known = new Known();
  readonly #twins: Twins;
  readonly #random: Prng;
  readonly #messages: RandomMessages;
  readonly #odd: number;
  readonly #watchShare: number;
  readonly #callers: Callers | undefined;
  #watches: WatchPair | undefined;
  #steps = 0;

  private constructor(twins: Twins, options: RunOptions) {
    this.#twins = twins;
    this.#random = new Prng(options.seed);
    this.#messages = new RandomMessages(this.#random, this.known);
    this.#odd = options.odd;
    this.#watchShare = options.watches;
    this.#callers = options.auth ? new Callers(twins) : undefined;
  }

  static async start(twins: Twins, options: RunOptions): Promise<RandomRun> {
    const run = new RandomRun(twins, options);
    await run.#callers?.enable();
    run.#openWatches();
    return run;
  }

  #openWatches(): void {
    this.#watches = new WatchPair(this.#twins, (twin) => this.#callers?.headers(twin, "root") ?? {});
  }

  /**
   * Restarts both members, with swapped data directories if `exchange` is set. Returns any difference that the watches
   * showed before the restart.
   */
  async restart(exchange: boolean): Promise<Difference | undefined> {
    const difference = await this.#compareWatches("watches before a restart");
    this.#watches!.close();
    if (exchange) await this.#twins.exchange();
    else await this.#twins.restart();
    await this.#callers?.logIn();
    this.#openWatches();
    return difference;
  }

  #method(): MethodInfo {
    let at = this.#random.next() * [...METHODS.values()].reduce((a, b) => a + b, 0);
    for (const [method, weight] of METHODS) if ((at -= weight) < 0) return method;
    return KV.range as unknown as MethodInfo;
  }

  /** Sends one call to both members. Returns undefined if their responses are equal. */
  async step(): Promise<Difference | undefined> {
    this.#steps++;
    const random = this.#random;
    if (random.chance(this.#watchShare)) return this.#watch();
    if (random.chance(0.03)) return this.#plainHttp();
    if (random.chance(0.005)) await this.#callers?.logIn();
    // An alarm that stayed active would block most of the interesting requests.
    const alarm = this.known.alarms[0];
    if (alarm !== undefined && random.chance(0.1)) {
      const request = rpc.AlarmRequest.create({ ...alarm, action: rpc.AlarmAction.DEACTIVATE });
      return this.#overGrpc(ALARM, request, rpc.AlarmRequest.encode(request), "root");
    }
    const method = this.#method();
    const request = this.#messages.message(method.request);
    if (isLeftOut(method, request)) return undefined;
    const caller = this.#callers?.pick(random);
    const path = PATHS.get(method);
    const isPlain = ALWAYS_PLAIN.has(method.name);
    if (path !== undefined && !isPlain && random.chance(this.#odd * 2))
      return this.#overHttp(method, path, jsonBody(random, method.request.toJson(request)), caller);
    const encoded = method.request.encode(request);
    const bytes = !isPlain && random.chance(this.#odd) ? oddBytes(random, encoded) : encoded;
    return this.#overGrpc(method, request, bytes, caller);
  }

  async #overGrpc(
    method: MethodInfo,
    request: object,
    bytes: Uint8Array,
    caller: string | undefined,
  ): Promise<Difference | undefined> {
    const [real, ours] = await this.#twins.both((twin) =>
      twin.wire.call(method.path, enveloped(bytes), PATIENCE_MS, this.#callers?.headers(twin, caller)),
    );
    if (real.messages.length > 0 && !method.serverStreaming) this.known.learn(method, request, real.messages[0]!);
    const sent = `${JSON.stringify(method.request.toJson(request))} ${Buffer.from(bytes).toString("hex")}`;
    const parts = unequalParts(comparableGrpc(method, real), comparableGrpc(method, ours));
    return this.#difference(`${method.name} by ${caller}: ${sent}`, parts);
  }

  async #overHttp(
    method: MethodInfo,
    path: string,
    body: string,
    caller: string | undefined,
  ): Promise<Difference | undefined> {
    const [real, ours] = await this.#twins.both((twin) => {
      const token = caller === undefined ? undefined : this.#callers?.token(twin, caller);
      return twin.http(path, {
        body,
        readMs: PATIENCE_MS,
        headers: token === undefined ? {} : { authorization: token },
      });
    });
    const parts = unequalParts(comparableHttp(method, real), comparableHttp(method, ours));
    return this.#difference(`${path} by ${caller}: ${body}`, parts);
  }

  async #plainHttp(): Promise<Difference | undefined> {
    const [path, asked] = httpRequest(this.#random);
    const [real, ours] = await this.#twins.both((twin) => twin.http(path, { ...asked, readMs: PATIENCE_MS }));
    const parts = unequalParts(comparableHttp(undefined, real), comparableHttp(undefined, ours));
    return this.#difference(`${asked.method} ${path} ${JSON.stringify(asked.headers)} ${asked.body ?? ""}`, parts);
  }

  /** Sends a request on the watch stream. */
  async #watch(): Promise<Difference | undefined> {
    const request = this.#messages.message(rpc.WatchRequest, 1);
    const before = await this.#compareWatches("watches");
    if (before !== undefined) return before;
    this.#watches!.send(request);
    // etcd syncs watches that start in the past every 100 ms. Wait, so that a compaction cannot overtake that sync, nor
    // a write a progress request.
    await delay(130);
    return this.#compareWatches(`Watch ${JSON.stringify(rpc.WatchRequest.toJson(request))}`);
  }

  async #compareWatches(what: string): Promise<Difference | undefined> {
    const difference = this.#difference(what, await this.#watches!.differences());
    if (difference === undefined) return undefined;
    // Reopens the streams, because a difference would otherwise persist in every later comparison.
    this.#watches!.close();
    this.#openWatches();
    return difference;
  }

  #difference(what: string, parts: readonly string[]): Difference | undefined {
    return parts.length === 0 ? undefined : { step: this.#steps, what, parts };
  }
}
