/**
 * `-w json`: results as Go's encoding/json prints clientv3's structs. Source of behaviour:
 * etcdctl/ctlv3/command/printer_json.go.
 */

import { idHex } from "../../base/bytes.ts";
import { base64 } from "../../base/proto/base64.ts";
import { Event } from "../../base/proto/generated/kv.ts";
import * as rpc from "../../base/proto/generated/rpc.ts";
import type { FieldInfo, MessageCodec } from "../../base/proto/message-codec.ts";
import { exactInt64 } from "../../base/proto/writer.ts";
import { bigJsonChunks, type JsonValue, LazyJsonList } from "../../base/text/big-json.ts";
import { MessagePrinter } from "./message-printer.ts";
import { type Write, writeChunkedText } from "./output.ts";
import type { EndpointHashKV, EndpointHealth, EndpointStatus, WatchResult } from "./results.ts";

type Fields = readonly (readonly [string, JsonValue | undefined])[];

export class JsonPrinter extends MessagePrinter {
  override readonly format = "json" as const;
  readonly #isHex: boolean;

  constructor(write: Write, isHex: boolean) {
    super(write);
    this.#isHex = isHex;
  }

  override to(write: Write): JsonPrinter {
    return new JsonPrinter(write, this.#isHex);
  }

  protected override message<M extends object>(codec: MessageCodec<M>, message: M): void {
    this.#print(goStruct(codec, message));
  }

  override txn(reply: rpc.TxnResponse): void {
    this.#print(txnStruct(reply));
  }

  override watch(result: WatchResult): void {
    this.#print(
      object([
        ["Header", goStruct(rpc.ResponseHeader, result.header)],
        [
          "Events",
          result.events.length === 0 ? null : LazyJsonList.of(result.events, (event) => goStruct(Event, event)),
        ],
        ["CompactRevision", result.compactRevision],
        ["Canceled", result.canceled],
        ["Created", result.created],
        ["CancelReason", result.cancelReason],
      ]),
    );
  }

  override leaseGrant(reply: rpc.LeaseGrantResponse): void {
    this.#print(
      leaseStruct(reply, [
        ["ID", reply.id],
        ["TTL", reply.ttl],
        ["Error", reply.error],
      ]),
    );
  }

  override leaseKeepAlive(reply: rpc.LeaseKeepAliveResponse): void {
    this.#print(
      leaseStruct(reply, [
        ["ID", reply.id],
        ["TTL", reply.ttl],
      ]),
    );
  }

  override leaseTimeToLive(reply: rpc.LeaseTimeToLiveResponse): void {
    this.#print(
      leaseStruct(reply, [
        ["id", reply.id],
        ["ttl", reply.ttl],
        ["granted-ttl", reply.grantedTTL],
        ["keys", reply.keys.length === 0 ? null : LazyJsonList.of(reply.keys, base64)],
      ]),
    );
  }

  override leases(reply: rpc.LeaseLeasesResponse): void {
    this.#print(leaseStruct(reply, [["leases", LazyJsonList.of(reply.leases, (lease) => object([["id", lease.id]]))]]));
  }

  override memberAdd(reply: rpc.MemberAddResponse): void {
    if (!this.#isHex) {
      super.memberAdd(reply);
      return;
    }
    this.#print(
      object([
        ["header", hexHeader(reply.header)],
        ["member", reply.member === undefined ? null : hexMember(reply.member)],
        ["members", reply.members.map(hexMember)],
      ]),
    );
  }

  override memberRemove(id: bigint, reply: rpc.MemberRemoveResponse): void {
    if (!this.#isHex) super.memberRemove(id, reply);
    else this.#hexMembers(reply);
  }

  override memberUpdate(id: bigint, reply: rpc.MemberUpdateResponse): void {
    if (!this.#isHex) super.memberUpdate(id, reply);
    else this.#hexMembers(reply);
  }

  override memberPromote(id: bigint, reply: rpc.MemberPromoteResponse): void {
    if (!this.#isHex) super.memberPromote(id, reply);
    else this.#hexMembers(reply);
  }

  override memberList(reply: rpc.MemberListResponse): void {
    if (!this.#isHex) super.memberList(reply);
    else this.#hexMembers(reply);
  }

  override endpointHealth(list: readonly EndpointHealth[]): void {
    this.#printList(
      list.map((item) =>
        object([
          ["endpoint", item.endpoint],
          ["health", item.health],
          ["took", item.took],
          ["error", item.error === "" ? undefined : item.error],
        ]),
      ),
    );
  }

  override endpointStatus(list: readonly EndpointStatus[]): void {
    this.#printList(
      list.map((item) =>
        object([
          ["Endpoint", item.endpoint],
          ["Status", goStruct(rpc.StatusResponse, item.status)],
        ]),
      ),
    );
  }

  override endpointHashKV(list: readonly EndpointHashKV[]): void {
    this.#printList(
      list.map((item) =>
        object([
          ["Endpoint", item.endpoint],
          ["HashKV", goStruct(rpc.HashKVResponse, item.hashKV)],
        ]),
      ),
    );
  }

  #hexMembers(reply: {
    readonly header: rpc.ResponseHeader | undefined;
    readonly members: readonly rpc.Member[];
  }): void {
    this.#print(
      object([
        ["header", hexHeader(reply.header)],
        ["members", reply.members.map(hexMember)],
      ]),
    );
  }

  #print(value: JsonValue): void {
    writeChunkedText(this.write, bigJsonChunks(value, "\n"));
  }

  /** Go encodes an empty (nil) slice as null. */
  #printList(list: readonly JsonValue[]): void {
    this.#print(list.length === 0 ? null : list);
  }
}

function object(fields: Fields): Map<string, JsonValue> {
  const map = new Map<string, JsonValue>();
  for (const [name, value] of fields) if (value !== undefined) map.set(name, value);
  return map;
}

/** clientv3's lease structs embed the response header, so its fields appear at the top level. */
function leaseStruct(
  reply: { readonly header: rpc.ResponseHeader | undefined },
  fields: Fields,
): Map<string, JsonValue> {
  const header = reply.header === undefined ? [] : [...goStruct(rpc.ResponseHeader, reply.header)];
  return object([...header, ...fields]);
}

function txnStruct(reply: rpc.TxnResponse): Map<string, JsonValue> {
  return object([
    ["header", reply.header === undefined ? undefined : goStruct(rpc.ResponseHeader, reply.header)],
    ["succeeded", reply.succeeded ? true : undefined],
    ["responses", reply.responses.length === 0 ? undefined : reply.responses.map(responseOpStruct)],
  ]);
}

function responseOpStruct(op: rpc.ResponseOp): Map<string, JsonValue> {
  const { responseRange: range, responsePut: put, responseDeleteRange: del, responseTxn: txn } = op;
  const inner = object([
    ["response_range", range === undefined ? undefined : goStruct(rpc.RangeResponse, range)],
    ["response_put", put === undefined ? undefined : goStruct(rpc.PutResponse, put)],
    ["response_delete_range", del === undefined ? undefined : goStruct(rpc.DeleteRangeResponse, del)],
    ["response_txn", txn === undefined ? undefined : txnStruct(txn)],
  ]);
  return object([["Response", inner]]);
}

function hexHeader(header: rpc.ResponseHeader | undefined): JsonValue {
  if (header === undefined) return null;
  return object([
    ["cluster_id", idHex(header.clusterId)],
    ["member_id", idHex(header.memberId)],
    ["revision", header.revision === 0 ? undefined : header.revision],
    ["raft_term", header.raftTerm === 0 ? undefined : header.raftTerm],
  ]);
}

function hexMember(member: rpc.Member): JsonValue {
  return object([
    ["ID", idHex(member.id)],
    ["name", member.name === "" ? undefined : member.name],
    ["peerURLs", member.peerURLs.length === 0 ? undefined : member.peerURLs],
    ["clientURLs", member.clientURLs.length === 0 ? undefined : member.clientURLs],
    ["isLearner", member.isLearner ? true : undefined],
  ]);
}

/**
 * Converts a message as Go's encoding/json encodes protoc-gen-go structs: fields in declaration order under their proto
 * names, zero fields omitted, 64-bit integers and enums as numbers, bytes in base64. The result is a Map, which keeps
 * the field order for any names.
 */
export function goStruct<M extends object>(codec: MessageCodec<M>, message: M): Map<string, JsonValue> {
  const out = new Map<string, JsonValue>();
  for (const field of codec.fields) {
    const value = (message as Record<string, unknown>)[field.property];
    const json = field.repeated ? list(field, value as readonly unknown[]) : single(field, value);
    if (json !== undefined) out.set(field.name, json);
  }
  return out;
}

function list(field: FieldInfo, values: readonly unknown[]): JsonValue | undefined {
  return values.length === 0 ? undefined : LazyJsonList.of(values, (value) => element(field, value));
}

/** Converts a non-repeated field. Returns undefined for a zero value, which Go omits. */
function single(field: FieldInfo, value: unknown): JsonValue | undefined {
  switch (field.kind) {
    case "message":
      return value === undefined ? undefined : element(field, value);
    case "bytes":
      return value === undefined || (value as Uint8Array).length === 0 ? undefined : element(field, value);
    case "string":
      return value === "" || value === undefined ? undefined : (value as string);
    case "bool":
      return value === true ? true : undefined;
    default:
      return value === 0 || value === 0n || value === undefined ? undefined : exactInt64(value as number | bigint);
  }
}

function element(field: FieldInfo, value: unknown): JsonValue {
  if (field.kind === "message") return goStruct(field.message!(), value as object);
  if (field.kind === "bytes") return base64(value as Uint8Array);
  return value as string | number | bigint | boolean;
}
