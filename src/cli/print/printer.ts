/**
 * The interface through which commands print results. It has one method per kind of result, and one implementation per
 * output format.
 */
import type * as rpc from "../../base/proto/generated/rpc.ts";
import type { Write } from "./output.ts";
import type { EndpointHashKV, EndpointHealth, EndpointStatus, WatchResult } from "./results.ts";

/** A method throws CommandExit if the format does not support that result. */
export interface Printer {
  readonly format: "simple" | "fields" | "json" | "protobuf" | "table";
  /** Returns a printer of the same format that writes to `write`. */
  to(write: Write): Printer;
  del(reply: rpc.DeleteRangeResponse): void;
  /** `valueOnly` affects only the simple format. */
  get(reply: rpc.RangeResponse, valueOnly?: boolean): void;
  put(reply: rpc.PutResponse): void;
  txn(reply: rpc.TxnResponse): void;
  watch(result: WatchResult): void;
  leaseGrant(reply: rpc.LeaseGrantResponse): void;
  leaseRevoke(id: bigint, reply: rpc.LeaseRevokeResponse): void;
  leaseKeepAlive(reply: rpc.LeaseKeepAliveResponse): void;
  leaseTimeToLive(reply: rpc.LeaseTimeToLiveResponse, keys: boolean): void;
  leases(reply: rpc.LeaseLeasesResponse): void;
  memberAdd(reply: rpc.MemberAddResponse): void;
  memberRemove(id: bigint, reply: rpc.MemberRemoveResponse): void;
  memberUpdate(id: bigint, reply: rpc.MemberUpdateResponse): void;
  memberPromote(id: bigint, reply: rpc.MemberPromoteResponse): void;
  memberList(reply: rpc.MemberListResponse): void;
  endpointHealth(list: readonly EndpointHealth[]): void;
  endpointStatus(list: readonly EndpointStatus[]): void;
  endpointHashKV(list: readonly EndpointHashKV[]): void;
  moveLeader(leader: bigint, target: bigint, reply: rpc.MoveLeaderResponse): void;
  downgradeValidate(reply: rpc.DowngradeResponse): void;
  downgradeEnable(reply: rpc.DowngradeResponse): void;
  downgradeCancel(reply: rpc.DowngradeResponse): void;
  alarm(reply: rpc.AlarmResponse): void;
  roleAdd(role: string, reply: rpc.AuthRoleAddResponse): void;
  roleGet(role: string, reply: rpc.AuthRoleGetResponse): void;
  roleDelete(role: string, reply: rpc.AuthRoleDeleteResponse): void;
  roleList(reply: rpc.AuthRoleListResponse): void;
  roleGrantPermission(role: string, reply: rpc.AuthRoleGrantPermissionResponse): void;
  roleRevokePermission(
    revoked: { readonly role: string; readonly key: string; readonly rangeEnd: string },
    reply: rpc.AuthRoleRevokePermissionResponse,
  ): void;
  userAdd(user: string, reply: rpc.AuthUserAddResponse): void;
  userGet(user: string, reply: rpc.AuthUserGetResponse): void;
  userList(reply: rpc.AuthUserListResponse): void;
  userChangePassword(reply: rpc.AuthUserChangePasswordResponse): void;
  userGrantRole(granted: { readonly user: string; readonly role: string }, reply: rpc.AuthUserGrantRoleResponse): void;
  userRevokeRole(
    revoked: { readonly user: string; readonly role: string },
    reply: rpc.AuthUserRevokeRoleResponse,
  ): void;
  userDelete(user: string, reply: rpc.AuthUserDeleteResponse): void;
  authStatus(reply: rpc.AuthStatusResponse): void;
}
