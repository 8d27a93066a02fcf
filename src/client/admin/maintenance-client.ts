/** Looking after members: status, hash, snapshot, defragmentation, alarms, leader, downgrade (clientv3 Maintenance). */

import { utf8, utf8Text } from "../../base/bytes.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import { onlyAttemptTimeoutMs, RECEIVER_STALL_MS } from "../../net/transport/client/snapshot-limits.ts";
import {
  FOLLOW_PROMOTE,
  FOLLOW_RESET,
  FOLLOW_STATUS,
  type FollowStatus,
  type Promotion,
  type PromotionRefusal,
} from "../../proto/follow-methods.ts";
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
} from "../../proto/generated/rpc.ts";
import { RESOURCE_METRICS } from "../../proto/resource-metrics-method.ts";
import { checkedId, chosen } from "../argument-checks.ts";
import type { CallOptions, Pin } from "../connection/call-options.ts";
import type { Caller } from "../connection/caller.ts";
import { type ReplyOptions, replies } from "../connection/reply-stream.ts";

export type { AlarmMember, HashKVResponse, StatusResponse } from "../../proto/generated/rpc.ts";
export { AlarmType } from "../../proto/generated/rpc.ts";

const SIZE_TIMEOUT_MS = 1000;

/**
 * Most of these are about one member: `endpoint` says which, as it stands in the client's endpoints; absent: the next
 * in turn.
 */
export interface MemberOptions extends CallOptions {
  readonly endpoint?: string | undefined;
}

/** What is done to members rather than with keys: `client.maintenance`. */
export class MaintenanceClient {
  readonly #caller: Caller;

  /**
   * Use `client.maintenance`.
   * @internal
   */
  constructor(caller: Caller) {
    this.#caller = caller;
  }

  /** Version, database sizes in bytes, leader and position in the log of one member. */
  async status(options: MemberOptions = {}): Promise<StatusResponse> {
    return await this.#caller.unary(MaintenanceService.status, {}, "read", options, this.#pin(options));
  }

  /**
   * An etcd-ts member's metrics of its resources, with the names that `/metrics` hides. Needs the root role.
   * @internal
   */
  async resourceMetrics(options: MemberOptions = {}): Promise<string> {
    return utf8Text((await this.#caller.unary(RESOURCE_METRICS, {}, "read", options, this.#pin(options))).blob);
  }

  /**
   * Null for an etcd-ts member without --follow. etcd and earlier releases reject with Unimplemented.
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

  /** `revision` 0 or absent: the newest. */
  async hashKv(options: MemberOptions & { readonly revision?: number | undefined } = {}): Promise<HashKVResponse> {
    return await this.#caller.unary(
      MaintenanceService.hashKV,
      { revision: options.revision },
      "read",
      options,
      this.#pin(options),
    );
  }

  /** Gives the space of deleted pages back to the file system. Name an endpoint: it is done member by member. */
  async defragment(options: MemberOptions = {}): Promise<DefragmentResponse> {
    return await this.#caller.unary(MaintenanceService.defragment, {}, "write", options, this.#pin(options));
  }

  /**
   * The member's database in pieces, as `etcdctl snapshot save` writes it: the last 32 bytes are the SHA-256 of what is
   * before.
   *
   * An open snapshot holds up the member's defragmentation, and with it its writes. So without `timeoutMs`, it fails
   * with kind `CallTimeout` when nothing is read for a minute, or after ten minutes plus the time that it takes at 20
   * kB/s.
   */
  async *snapshot(options: MemberOptions = {}): AsyncGenerator<Uint8Array, void, void> {
    const pin = this.#pin(options);
    const limits = options.timeoutMs === undefined ? await this.#snapshotLimits(options) : undefined;
    const answers = replies(this.#caller, MaintenanceService.snapshot, {}, { ...options, waits: true, limits }, pin);
    for await (const { blob } of answers) yield blob;
  }

  /**
   * The connection to an endpoint, for a call that the client does not make itself.
   * @internal
   */
  async channel(endpoint: string): Promise<GrpcChannel> {
    // Renews an expired token, which the status of etcd 3.5 does not check. The caller's own call reports a refusal.
    const request = { key: Uint8Array.of(0), countOnly: true, serializable: true };
    await this.#caller.unary(KVService.range, request, "read", {}, this.#pin({ endpoint })).catch(() => undefined);
    return await this.#caller.pool.channelTo(endpoint);
  }

  /**
   * Drops the connection to an endpoint, with all that is on its way. The next call dials again.
   * @internal
   */
  async disconnect(endpoint: string): Promise<void> {
    (await this.#caller.pool.channelTo(endpoint)).close();
  }

  /** If the status fails, the snapshot reports why, or works without it. */
  async #snapshotLimits(options: MemberOptions): Promise<ReplyOptions["limits"]> {
    const timeoutMs = Math.min(SIZE_TIMEOUT_MS, this.#caller.timeoutMs || SIZE_TIMEOUT_MS);
    const status = await this.status({ ...options, timeoutMs }).catch(() => undefined);
    return { timeoutMs: onlyAttemptTimeoutMs(status?.dbSize), stallMs: RECEIVER_STALL_MS };
  }

  /** The alarms that are raised. */
  async alarms(options: CallOptions = {}): Promise<readonly AlarmMember[]> {
    const request = { action: AlarmAction.GET, memberID: 0n, alarm: AlarmType.NONE };
    return (await this.#caller.unary(MaintenanceService.alarm, request, "read", options)).alarms;
  }

  /** Clears one alarm, or all of them. */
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

  /** Asks the leader (which must answer at `endpoint`) to hand over to another member. */
  async moveLeader(targetID: bigint, options: MemberOptions = {}): Promise<MoveLeaderResponse> {
    return await this.#caller.unary(MaintenanceService.moveLeader, { targetID }, "write", options, this.#pin(options));
  }

  /** `version` such as "3.6.0"; not needed to cancel. */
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
      { action: chosen("action", action, actions), version },
      action === "validate" ? "read" : "write",
      options,
    );
  }

  #pin(options: MemberOptions): Pin | undefined {
    // As clientv3 takes it. The call would go to whichever member is next.
    if (typeof options === "string") throw new TypeError("a member is named by { endpoint }, not by text alone");
    const { endpoint } = options;
    return endpoint === undefined ? undefined : () => this.#caller.pool.channelTo(endpoint);
  }
}
