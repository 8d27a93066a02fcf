/// <reference types="node" preserve="true" />
/** Entry point of `etcd-ts/client`, the public client. docs/reference/client.md has examples. */
export type { EtcdErrorName } from "../base/errors/etcd-error.ts";
export { GrpcCode } from "../base/errors/grpc-code.ts";
export type { Clock, Timer } from "../base/io/clock.ts";
export type {
  AuthStatusResponse,
  DefragmentResponse,
  DowngradeInfo,
  DowngradeResponse,
  MemberAddResponse,
  MemberListResponse,
  MemberPromoteResponse,
  MemberRemoveResponse,
  MemberUpdateResponse,
  MoveLeaderResponse,
  ResponseHeader,
} from "../base/proto/generated/rpc.ts";
export { type Access, AuthClient, type Permission } from "./admin/auth-client.ts";
export { ClusterClient, type Member } from "./admin/cluster-client.ts";
export {
  type AlarmMember,
  AlarmType,
  type HashKVResponse,
  MaintenanceClient,
  type MemberOptions,
  type SnapshotOptions,
  type StatusResponse,
} from "./admin/maintenance-client.ts";
export { type CampaignOptions, Election, Leadership } from "./concurrency/election.ts";
export { Lock, type LockOptions } from "./concurrency/lock.ts";
export type { Isolation, SoftwareTransaction, SoftwareTransactionOptions } from "./concurrency/software-transaction.ts";
export type { CallOptions } from "./connection/call-options.ts";
export type { Credentials } from "./connection/token-keeper.ts";
export {
  type ClientErrorKind,
  type ErrorKind,
  EtcdError,
  type EtcdErrorOptions,
  WatchCompactedError,
} from "./errors.ts";
export { EtcdClient, type EtcdClientOptions } from "./etcd-client.ts";
export { KeySpace } from "./key-space.ts";
export { KeyAccess, type LeaseOptions } from "./kv/key-access.ts";
export type { KeySelector } from "./kv/key-range.ts";
export { type Bytes, type Header, KeyValue } from "./kv/key-value.ts";
export {
  type DeleteOptions,
  type DeleteResult,
  type Operation,
  op,
  type PutOptions,
  type PutResult,
  type RangeOptions,
  type RangeResult,
  type SortKey,
} from "./kv/operation.ts";
export type { EntriesOptions } from "./kv/range-iteration.ts";
export { type Condition, compare, type Relation, type Results, Transaction, type TxnResult } from "./kv/transaction.ts";
export { Lease, type LeaseEventMap } from "./lease/lease.ts";
export { LeaseClient, type LeaseTime } from "./lease/lease-client.ts";
export type { WatchBatch, WatchEvent, WatcherEventMap, WatchOptions } from "./watch/watch-types.ts";
export { Watcher } from "./watch/watcher.ts";
