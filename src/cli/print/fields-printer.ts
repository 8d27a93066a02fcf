/** `-w fields`: one line for each field. Source of behaviour: etcdctl/ctlv3/command/printer_fields.go. */

import { idHex } from "../../base/bytes.ts";
import { goQuote, goQuoteBytes } from "../../base/go/go-quote.ts";
import { PermissionTypeInfo } from "../../base/proto/generated/auth.ts";
import { EventType, type KeyValue } from "../../base/proto/generated/kv.ts";
import type * as rpc from "../../base/proto/generated/rpc.ts";
import { AlarmTypeInfo } from "../../base/proto/generated/rpc.ts";
import { exactInt64 } from "../../base/proto/writer.ts";
import { leaseHex } from "./go-text.ts";
import { MessagePrinter } from "./message-printer.ts";
import { type Write, writeChunkedText } from "./output.ts";
import type { Printer } from "./printer.ts";
import type { EndpointHashKV, EndpointHealth, EndpointStatus, WatchResult } from "./results.ts";

interface WithHeader {
  readonly header: rpc.ResponseHeader | undefined;
}

export class FieldsPrinter extends MessagePrinter {
  override readonly format = "fields" as const;
  readonly #isHex: boolean;

  constructor(write: Write, isHex: boolean) {
    super(write);
    this.#isHex = isHex;
  }

  override to(write: Write): FieldsPrinter {
    return new FieldsPrinter(write, this.#isHex);
  }

  /** A message without its own method in this class is not supported in this format. */
  protected override message(): void {
    this.refuse();
  }

  override del(reply: rpc.DeleteRangeResponse): void {
    writeChunkedText(this.write, this.#del(reply));
  }
  override get(reply: rpc.RangeResponse): void {
    writeChunkedText(this.write, this.#get(reply));
  }
  override put(reply: rpc.PutResponse): void {
    this.write(this.#header(reply) + (reply.prevKv === undefined ? "" : this.#kv("Prev", reply.prevKv)));
  }

  override txn(reply: rpc.TxnResponse): void {
    this.write(`${this.#header(reply)}"Succeeded" : ${reply.succeeded}\n`);
    for (const op of reply.responses) {
      if (op.responseDeleteRange !== undefined) this.del(op.responseDeleteRange);
      else if (op.responsePut !== undefined) this.put(op.responsePut);
      else if (op.responseRange !== undefined) this.get(op.responseRange);
      else this.write('"Unknown" : "nested transaction"\n');
    }
  }

  override watch(result: WatchResult): void {
    writeChunkedText(this.write, this.#watch(result));
  }

  override leaseGrant(reply: rpc.LeaseGrantResponse): void {
    this.write(`${this.#header(reply)}${this.#leaseId(reply.id)}"TTL" : ${reply.ttl}\n`);
  }
  override leaseRevoke(_id: bigint, reply: rpc.LeaseRevokeResponse): void {
    this.#headerOnly(reply);
  }
  override leaseKeepAlive(reply: rpc.LeaseKeepAliveResponse): void {
    this.write(`${this.#header(reply)}${this.#leaseId(reply.id)}"TTL" : ${reply.ttl}\n`);
  }

  override leaseTimeToLive(reply: rpc.LeaseTimeToLiveResponse): void {
    writeChunkedText(this.write, this.#timeToLive(reply));
  }

  override leases(reply: rpc.LeaseLeasesResponse): void {
    this.write(this.#header(reply) + reply.leases.map((lease) => this.#leaseId(lease.id)).join(""));
  }

  override memberList(reply: rpc.MemberListResponse): void {
    let out = this.#header(reply);
    for (const member of reply.members) {
      out += `"ID" : ${this.#id(member.id)}\n"Name" : ${goQuote(member.name)}\n`;
      for (const url of member.peerURLs) out += `"PeerURL" : ${goQuote(url)}\n`;
      for (const url of member.clientURLs) out += `"ClientURL" : ${goQuote(url)}\n`;
      out += `"IsLearner" : ${member.isLearner}\n\n`;
    }
    this.write(out);
  }

  override endpointHealth(list: readonly EndpointHealth[]): void {
    for (const item of list)
      this.write(
        `"Endpoint" : ${goQuote(item.endpoint)}\n"Health" : ${item.health}\n"Took" : ${item.took}\n"Error" : ${item.error}\n\n`,
      );
  }

  override endpointStatus(list: readonly EndpointStatus[]): void {
    for (const { endpoint, status } of list)
      this.write(
        [
          `${this.#header(status)}"Version" : ${goQuote(status.version)}`,
          `"StorageVersion" : ${goQuote(status.storageVersion)}`,
          `"DBSize" : ${status.dbSize}`,
          `"DBSizeInUse" : ${status.dbSizeInUse}`,
          `"DBSizeQuota" : ${exactInt64(status.dbSizeQuota)}`,
          `"Leader" : ${status.leader}`,
          `"IsLearner" : ${status.isLearner}`,
          `"RaftIndex" : ${status.raftIndex}`,
          `"RaftAppliedIndex" : ${status.raftAppliedIndex}`,
          `"Errors" : [${status.errors.join(" ")}]`,
          `"Endpoint" : ${goQuote(endpoint)}`,
          `"DowngradeTargetVersion" : ${goQuote(status.downgradeInfo?.targetVersion ?? "")}`,
          `"DowngradeEnabled" : ${status.downgradeInfo?.enabled ?? false}`,
          "\n",
        ].join("\n"),
      );
  }

  override endpointHashKV(list: readonly EndpointHashKV[]): void {
    for (const { endpoint, hashKV } of list)
      this.write(
        `${this.#header(hashKV)}"Endpoint" : ${goQuote(endpoint)}\n"Hash" : ${hashKV.hash}\n"HashRevision" : ${hashKV.hashRevision}\n\n`,
      );
  }

  override alarm(reply: rpc.AlarmResponse): void {
    let out = this.#header(reply);
    for (const alarm of reply.alarms)
      out += `"MemberID" : ${this.#id(alarm.memberID)}\n"AlarmType" : ${AlarmTypeInfo.nameByValue.get(alarm.alarm) ?? alarm.alarm}\n\n`;
    this.write(out);
  }

  override roleAdd(_role: string, reply: rpc.AuthRoleAddResponse): void {
    this.#headerOnly(reply);
  }

  override roleGet(_role: string, reply: rpc.AuthRoleGetResponse): void {
    let out = this.#header(reply);
    for (const perm of reply.perm)
      out += `"PermType" :  ${PermissionTypeInfo.nameByValue.get(perm.permType) ?? perm.permType}\n"Key" : ${goQuoteBytes(perm.key)}\n"RangeEnd" : ${goQuoteBytes(perm.rangeEnd)}\n`;
    this.write(out);
  }

  override roleDelete(_role: string, reply: rpc.AuthRoleDeleteResponse): void {
    this.#headerOnly(reply);
  }
  override roleList(reply: rpc.AuthRoleListResponse): void {
    this.write(`${this.#header(reply)}"Roles" :${reply.roles.map((role) => ` ${goQuote(role)}`).join("")}\n`);
  }
  override roleGrantPermission(_role: string, reply: rpc.AuthRoleGrantPermissionResponse): void {
    this.#headerOnly(reply);
  }
  override roleRevokePermission(
    _revoked: Parameters<Printer["roleRevokePermission"]>[0],
    reply: rpc.AuthRoleRevokePermissionResponse,
  ): void {
    this.#headerOnly(reply);
  }
  override userAdd(_user: string, reply: rpc.AuthUserAddResponse): void {
    this.#headerOnly(reply);
  }
  override userChangePassword(reply: rpc.AuthUserChangePasswordResponse): void {
    this.#headerOnly(reply);
  }
  override userGrantRole(_granted: unknown, reply: rpc.AuthUserGrantRoleResponse): void {
    this.#headerOnly(reply);
  }
  override userRevokeRole(_revoked: unknown, reply: rpc.AuthUserRevokeRoleResponse): void {
    this.#headerOnly(reply);
  }
  override userDelete(_user: string, reply: rpc.AuthUserDeleteResponse): void {
    this.#headerOnly(reply);
  }

  #headerOnly(reply: WithHeader): void {
    this.write(this.#header(reply));
  }

  #id(id: bigint): string {
    return this.#isHex ? idHex(id) : String(id);
  }

  #leaseId(id: bigint): string {
    return `"ID" : ${this.#isHex ? leaseHex(id) : id}\n`;
  }

  #header({ header }: WithHeader): string {
    const revision = header?.revision ?? 0;
    return [
      `"ClusterID" : ${this.#id(header?.clusterId ?? 0n)}`,
      `"MemberID" : ${this.#id(header?.memberId ?? 0n)}`,
      ...(revision > 0 ? [`"Revision" : ${revision}`] : []),
      `"RaftTerm" : ${header?.raftTerm ?? 0}\n`,
    ].join("\n");
  }

  #kv(prefix: string, kv: KeyValue): string {
    return [
      `"${prefix}Key" : ${goQuoteBytes(kv.key)}`,
      `"${prefix}CreateRevision" : ${kv.createRevision}`,
      `"${prefix}ModRevision" : ${kv.modRevision}`,
      `"${prefix}Version" : ${kv.version}`,
      `"${prefix}Value" : ${goQuoteBytes(kv.value)}`,
      `"${prefix}Lease" : ${this.#isHex ? leaseHex(kv.lease) : kv.lease}\n`,
    ].join("\n");
  }

  *#del(reply: rpc.DeleteRangeResponse): Generator<string> {
    yield `${this.#header(reply)}"Deleted" : ${reply.deleted}\n`;
    for (const kv of reply.prevKvs) yield this.#kv("Prev", kv);
  }

  *#get(reply: rpc.RangeResponse): Generator<string> {
    yield this.#header(reply);
    for (const kv of reply.kvs) yield this.#kv("", kv);
    yield `"More" : ${reply.more}\n"Count" : ${reply.count}\n`;
  }

  *#timeToLive(reply: rpc.LeaseTimeToLiveResponse): Generator<string> {
    yield `${this.#header(reply)}${this.#leaseId(reply.id)}"TTL" : ${reply.ttl}\n"GrantedTTL" : ${reply.grantedTTL}\n`;
    for (const key of reply.keys) yield `"Key" : ${goQuoteBytes(key)}\n`;
  }

  *#watch(result: WatchResult): Generator<string> {
    yield this.#header(result);
    for (const event of result.events) {
      yield `"Type" : ${event.type === EventType.DELETE ? "DELETE" : "PUT"}\n`;
      if (event.prevKv !== undefined) yield this.#kv("Prev", event.prevKv);
      if (event.kv !== undefined) yield this.#kv("", event.kv);
    }
  }
}
