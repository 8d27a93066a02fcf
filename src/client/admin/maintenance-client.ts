/**
 * Member maintenance: status, hash, snapshot, defragmentation, alarms, leader transfer, downgrade (clientv3
 * Maintenance).
 */

import { utf8, utf8Text } from "../../base/bytes.ts";
import type { MemberLoad } from "../../base/client-load.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import {
  type CertificateTrial,
  LIST_CERTIFICATES,
  type ListCertificatesRequest,
  type MemberCertificates,
  TRY_CERTIFICATES,
  type TryCertificatesRequest,
} from "../../base/proto/certificate-methods.ts";
import { CLIENT_LOAD } from "../../base/proto/client-load-method.ts";
import {
  FOLLOW_PROMOTE,
  FOLLOW_RESET,
  FOLLOW_STATUS,
  type FollowStatus,
  type Promotion,
  type PromotionRefusal,
} from "../../base/proto/follow-methods.ts";
import { HealthService, ServingStatus } from "../../base/proto/generated/health.ts";
import {
  AlarmAction,
  type AlarmMember,
  AlarmType,
  type DefragmentResponse,
  DowngradeAction,
  type DowngradeResponse,
  type HashKVResponse,
  KVService,
  MaintenanceService,
  type MoveLeaderResponse,
  type StatusResponse,
} from "../../base/proto/generated/rpc.ts";
import { RESOURCE_METRICS } from "../../base/proto/resource-metrics-method.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import { ChecksumMismatch, verifiedChunks } from "../../wire/client/snapshot-download.ts";
import { onlyAttemptLimits } from "../../wire/client/snapshot-limits.ts";
import { checkedId, lookUpOption } from "../argument-checks.ts";
import type { CallOptions, Pin } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { type ReplyOptions, replies } from "../connection/reply-stream.ts";
import { EtcdError } from "../errors.ts";
import {
  CURRENCY_TIMEOUT_MS,
  type Currency,
  checkCurrency,
  type MemberCalls,
  SnapshotCurrency,
} from "./member-currency.ts";

export type { AlarmMember, HashKVResponse, StatusResponse } from "../../base/proto/generated/rpc.ts";
export { AlarmType } from "../../base/proto/generated/rpc.ts";

const SIZE_TIMEOUT_MS = 1000;

/**
 * Options for a call that concerns one member. `endpoint` selects the member and must be spelled as in the client's
 * endpoints. Without it, the call goes to the next endpoint in round-robin order.
 */
export interface MemberOptions extends CallOptions {
  readonly endpoint?: string | undefined;
}

/** Options for a snapshot. */
export interface SnapshotOptions extends MemberOptions {
  /** If true, the member's data is accepted however old it is. That works without a quorum, and on a learner. */
  readonly serializable?: boolean | undefined;
}

/** Maintenance operations on members and the cluster: `client.maintenance`. */
export class MaintenanceClient {
  readonly #caller: Caller;

  /**
   * Use `client.maintenance`.
   * @internal
   */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Returns one member's version, database sizes in bytes, leader and Raft log indexes. */
  async status(options: MemberOptions = {}): Promise<StatusResponse> {
    return await this.#caller.unary(MaintenanceService.status, {}, "read", options, this.#pin(options));
  }

  /**
   * Returns an etcd-ts member's resource metrics, including the resource names that `/metrics` hides. Needs the root
   * role.
   * @internal
   */
  async resourceMetrics(options: MemberOptions = {}): Promise<string> {
    return utf8Text((await this.#caller.unary(RESOURCE_METRICS, {}, "read", options, this.#pin(options))).blob);
  }

  /** @internal */
  async listCertificates(request: ListCertificatesRequest): Promise<MemberCertificates> {
    const blob = utf8(JSON.stringify(request));
    return JSON.parse(
      utf8Text((await this.#caller.unary(LIST_CERTIFICATES, { blob }, "read", {}, this.#pin({}))).blob),
    );
  }

  /** @internal */
  async tryCertificates(request: TryCertificatesRequest): Promise<CertificateTrial> {
    const blob = utf8(JSON.stringify(request));
    return JSON.parse(utf8Text((await this.#caller.unary(TRY_CERTIFICATES, { blob }, "read", {}, this.#pin({}))).blob));
  }

  /**
   * Returns an etcd-ts member's clients and their load. Needs the permission to read all keys.
   * @internal
   */
  async clientLoad(options: MemberOptions = {}): Promise<MemberLoad> {
    return JSON.parse(utf8Text((await this.#caller.unary(CLIENT_LOAD, {}, "read", options, this.#pin(options))).blob));
  }

  /**
   * Returns the status of a standby: a member that runs with --follow and keeps a read-only copy of another cluster.
   * Returns null for any other etcd-ts member. Stock etcd rejects with Unimplemented.
   * @internal
   */
  async followStatus(options: MemberOptions = {}): Promise<FollowStatus | null> {
    return JSON.parse(
      utf8Text((await this.#caller.unary(FOLLOW_STATUS, {}, "read", options, this.#pin(options))).blob),
    );
  }

  /** @internal */
  async followPromote(options: MemberOptions & { readonly force: boolean }): Promise<Promotion | PromotionRefusal> {
    const request = { blob: utf8(JSON.stringify({ force: options.force })) };
    return JSON.parse(
      utf8Text((await this.#caller.unary(FOLLOW_PROMOTE, request, "write", options, this.#pin(options))).blob),
    );
  }

  /** @internal */
  async followReset(options: MemberOptions = {}): Promise<void> {
    await this.#caller.unary(FOLLOW_RESET, {}, "write", options, this.#pin(options));
  }

  /** Returns the hash of a member's key-value history up to `revision`. 0 or absent means the latest revision. */
  async hashKv(options: MemberOptions & { readonly revision?: number | undefined } = {}): Promise<HashKVResponse> {
    return await this.#caller.unary(
      MaintenanceService.hashKV,
      { revision: options.revision },
      "read",
      options,
      this.#pin(options),
    );
  }

  /**
   * Defragments one member's database, which returns its free pages to the file system. Set `endpoint` to select the
   * member.
   */
  async defragment(options: MemberOptions = {}): Promise<DefragmentResponse> {
    return await this.#caller.unary(MaintenanceService.defragment, {}, "write", options, this.#pin(options));
  }

  /**
   * Streams a member's database in chunks, in the format of `etcdctl snapshot save`: the last 32 bytes are the SHA-256
   * of the bytes before them. If they are not, the stream fails after the last chunk.
   *
   * An open snapshot blocks the member's defragmentation, which in turn blocks its writes. So without `timeoutMs`, the
   * stream fails with kind `CallTimeout` if nothing is read for a minute, or after ten minutes plus the transfer time
   * at 20 kB/s.
   *
   * If the member is not confirmed to be up to date within five seconds, the stream delivers all chunks, and then fails
   * with kind `Stale`.
   */
  async *snapshot(options: SnapshotOptions = {}): AsyncGenerator<Uint8Array, void, void> {
    const pin = this.#pin(options);
    const limits = options.timeoutMs === undefined ? await this.#snapshotLimits(options) : undefined;
    let checked: Currency | undefined;
    const received = options.serializable === true ? undefined : new SnapshotCurrency();
    const before = async (connection: GrpcChannel): Promise<void> => {
      if (received !== undefined) checked = await this.#checkCurrency(connection, options);
    };
    const stream = { ...options, waits: true, limits, before };
    const responses = replies(this.#caller, MaintenanceService.snapshot, {}, stream, pin);
    async function* blobs(): AsyncGenerator<Uint8Array> {
      for await (const { blob } of responses) {
        received?.take(blob);
        yield blob;
      }
    }
    try {
      yield* verifiedChunks(blobs(), "snapshot");
    } catch (error) {
      throw error instanceof ChecksumMismatch ? new EtcdError("Other", GrpcCode.DataLoss, error.message) : error;
    }
    const doubt = checked && received?.doubt(checked);
    if (doubt !== undefined)
      throw new EtcdError("Stale", GrpcCode.FailedPrecondition, `the snapshot may lack acknowledged writes: ${doubt}`);
  }

  /**
   * Waits until a member has every acknowledged write.
   * @internal
   */
  checkCurrency(endpoint: string): Promise<Currency> {
    return this.#checkCurrency(this.#pin({ endpoint })!, {});
  }

  #checkCurrency(pin: Pin, { signal, timeoutMs: limitMs }: CallOptions): Promise<Currency> {
    const caller = this.#caller;
    const member: MemberCalls = {
      clock: caller.clock,
      call: (method, request, timeoutMs) => caller.unary(method, request, "read", { signal, timeoutMs }, pin),
      readAsLearner: async () => "a learner serves no linearizable read",
    };
    return checkCurrency(member, Math.min(limitMs || CURRENCY_TIMEOUT_MS, CURRENCY_TIMEOUT_MS));
  }

  /**
   * Returns the connection to an endpoint, for callers that make their own gRPC calls.
   * @internal
   */
  async channel(endpoint: string): Promise<GrpcChannel> {
    // Make a small read first, so that the client renews its auth token if that has expired. A Status call would not do
    // that, because etcd 3.5 does not check the token there. Errors are ignored, since the caller's own call will
    // report them.
    const request = { key: Uint8Array.of(0), countOnly: true, serializable: true };
    await this.#caller.unary(KVService.range, request, "read", {}, this.#pin({ endpoint })).catch(() => undefined);
    return await this.#caller.pool.channelTo(endpoint);
  }

  /**
   * Closes the connection to an endpoint and drops all data in flight. The next call reconnects.
   * @internal
   */
  async disconnect(endpoint: string): Promise<void> {
    (await this.#caller.pool.channelTo(endpoint)).close();
  }

  /**
   * Derives the snapshot's timeout from the database size. A failed Status call is ignored: the snapshot call either
   * reports the same problem or succeeds anyway.
   */
  async #snapshotLimits(options: MemberOptions): Promise<ReplyOptions["limits"]> {
    const timeoutMs = Math.min(SIZE_TIMEOUT_MS, this.#caller.timeoutMs || SIZE_TIMEOUT_MS);
    const status = await this.status({ ...options, timeoutMs }).catch(() => undefined);
    return onlyAttemptLimits(status?.dbSize);
  }

  /** @internal False if a member's gRPC health service reports that it does not serve. */
  async isServing(options: CallOptions = {}): Promise<boolean> {
    const { status } = await this.#caller.unary(HealthService.check, { service: "" }, "read", options);
    return status !== ServingStatus.NOT_SERVING;
  }

  /** Lists the active alarms. */
  async alarms(options: CallOptions = {}): Promise<readonly AlarmMember[]> {
    const request = { action: AlarmAction.GET, memberID: 0n, alarm: AlarmType.NONE };
    return (await this.#caller.unary(MaintenanceService.alarm, request, "read", options)).alarms;
  }

  /** Clears the given alarm, or all alarms if none is given. Returns the cleared alarms. */
  async disarm(alarm?: AlarmMember, options: CallOptions = {}): Promise<readonly AlarmMember[]> {
    if (alarm !== undefined) checkedId("alarm.memberID", alarm.memberID);
    const targets = alarm === undefined ? await this.alarms(options) : [alarm];
    const cleared: AlarmMember[] = [];
    for (const target of targets) {
      const request = { action: AlarmAction.DEACTIVATE, memberID: target.memberID, alarm: target.alarm };
      cleared.push(...(await this.#caller.unary(MaintenanceService.alarm, request, "write", options)).alarms);
    }
    return cleared;
  }

  /** Transfers leadership to another member. `endpoint` must be the current leader. */
  async moveLeader(targetID: bigint, options: MemberOptions = {}): Promise<MoveLeaderResponse> {
    return await this.#caller.unary(MaintenanceService.moveLeader, { targetID }, "write", options, this.#pin(options));
  }

  /**
   * Validates, enables or cancels a cluster downgrade. `version` is the target, such as "3.6.0", and is not needed for
   * "cancel".
   */
  async downgrade(
    action: "validate" | "enable" | "cancel",
    version: string,
    options: CallOptions = {},
  ): Promise<DowngradeResponse> {
    const actions = {
      validate: DowngradeAction.VALIDATE,
      enable: DowngradeAction.ENABLE,
      cancel: DowngradeAction.CANCEL,
    } as const;
    return await this.#caller.unary(
      MaintenanceService.downgrade,
      { action: lookUpOption("action", action, actions), version },
      action === "validate" ? "read" : "write",
      options,
    );
  }

  #pin(options: MemberOptions): Pin | undefined {
    // Reject a string, which is how clientv3 takes the endpoint. Here it would be ignored, and the call would go to an
    // arbitrary member.
    if (typeof options === "string") throw new TypeError("a member is named by { endpoint }, not by text alone");
    const { endpoint } = options;
    return endpoint === undefined ? undefined : () => this.#caller.pool.channelTo(endpoint);
  }
}
