/** All requests that a follower sends to a member of its source. None changes a key, a lease or a user. */

import { createHash } from "node:crypto";
import { concatBytes, EMPTY_BYTES, equalBytes, utf8Text } from "../../base/bytes.ts";
import { ETCD_ERRORS, type EtcdErrorName } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { FieldStream, MESSAGE_END } from "../../codec/grpc/field-stream.ts";
import type { Sighting } from "../../core/follow/source-evidence.ts";
import type { Clock } from "../../io/clock.ts";
import { GrpcError } from "../../net/transport/client/grpc-error.ts";
import { FOLLOW_STATUS } from "../../proto/follow-methods.ts";
import { Event } from "../../proto/generated/kv.ts";
import * as rpc from "../../proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../proto/message-codec.ts";
import { SnapshotNeeded, SourceRefusal } from "./follow-errors.ts";
import { responseBody, type SourceDialer, type SourceLink } from "./source-link.ts";

/** A chunk holds 20,000 deletions. Decoded at once, they would outlive the young generation (`bench/follow.ts`). */
const GROUP_EVENTS_MAX = 1024;
const READ_TIMEOUT_MS = 5000;
const LIST_TIMEOUT_MS = 60_000;
/** It reads the whole database. */
const HASH_TIMEOUT_MS = 600_000;
const SHA256_BYTES = 32;
const LOWEST_KEY = Uint8Array.of(0);
const SNAPSHOT_BLOB = 3;
const WATCH_FIELDS = { canceled: 4, compactRevision: 5, cancelReason: 6, event: 11 } as const;

const TOKEN_ERRORS: readonly EtcdErrorName[] = ["InvalidAuthToken", "AuthOldRevision", "UserEmpty"];
const CREDENTIAL_ERRORS: readonly EtcdErrorName[] = ["AuthFailed", "PermissionDenied", "UserEmpty", "UserNotFound"];
/** The Maintenance service of etcd 3.5 responds with the errors of its auth package, untranslated. */
const UNTRANSLATED: Partial<Record<EtcdErrorName, string>> = {
  InvalidAuthToken: "auth: invalid auth token",
  AuthOldRevision: "auth: revision in header is old",
  UserEmpty: "auth: user name is empty",
  UserNotFound: "auth: user not found",
  PermissionDenied: "auth: permission denied",
};

export interface SourceParts {
  readonly clock: Clock;
  readonly dialer: SourceDialer;
  /** Empty if the certificate is the login, or none is needed. */
  readonly user: string;
}

/** Its methods reject with GrpcError, ProtoError or SourceRefusal. */
export class Source {
  readonly endpoint: string;
  readonly #parts: SourceParts;
  readonly #link: SourceLink;
  /** A member without a leader would send no events and no error. */
  #metadata: Readonly<Record<string, string>> = { hasleader: "true" };

  constructor(endpoint: string, link: SourceLink, parts: SourceParts) {
    this.endpoint = endpoint;
    this.#link = link;
    this.#parts = parts;
  }

  close(): void {
    this.#link.close();
  }

  async logIn(): Promise<void> {
    const { dialer, user } = this.#parts;
    if (user === "") return;
    this.#metadata = { hasleader: "true" };
    try {
      const { token } = await this.#send(rpc.AuthService.authenticate, { name: user, password: dialer.password() });
      this.#metadata = { ...this.#metadata, token };
    } catch (error) {
      if (!isError(error, ["AuthNotEnabled"])) throw this.#explained(error);
    }
  }

  status(): Promise<rpc.StatusResponse> {
    return this.#call(rpc.MaintenanceService.status, {});
  }

  /** Linearizable. */
  async header(): Promise<rpc.ResponseHeader> {
    const { header } = await this.#call(rpc.KVService.range, { key: LOWEST_KEY, countOnly: true });
    if (header === undefined) throw new SourceRefusal(`${this.endpoint} is no etcd: its response has no header`);
    return header;
  }

  async sighting(): Promise<Sighting & { readonly status: rpc.StatusResponse }> {
    const before = await this.status();
    const { clusterId, revision, raftTerm: term } = await this.header();
    const status = await this.status();
    const [surplusMin, surplusMax] = [before.raftIndex - revision, status.raftIndex - revision];
    return { clusterId, revision, term, surplusMin, surplusMax, status };
  }

  /** False if the revision is compacted. */
  async hasRevision(revision: number): Promise<boolean> {
    const request = { key: LOWEST_KEY, countOnly: true, serializable: true, revision };
    return (await unlessCompacted(this.#call(rpc.KVService.range, request))) !== undefined;
  }

  range(request: Init<rpc.RangeRequest>): Promise<rpc.RangeResponse> {
    return this.#call(rpc.KVService.range, { ...request, serializable: true }, LIST_TIMEOUT_MS);
  }

  /** Undefined if the revision is compacted; etcd 3.5 also refuses the revision of the last compaction. */
  hashKv(revision: number): Promise<rpc.HashKVResponse | undefined> {
    return unlessCompacted(this.#call(rpc.MaintenanceService.hashKV, { revision }, HASH_TIMEOUT_MS));
  }

  /** As granted; 0 if the lease has ended. */
  async leaseTtl(id: bigint): Promise<number> {
    return (await this.#call(rpc.LeaseService.leaseTimeToLive, { id })).grantedTTL;
  }

  async leases(): Promise<bigint[]> {
    return (await this.#call(rpc.LeaseService.leaseLeases, {}, LIST_TIMEOUT_MS)).leases.map(({ id }) => id);
  }

  async voters(): Promise<number> {
    return (await this.#call(rpc.ClusterService.memberList, {})).members.filter(({ isLearner }) => !isLearner).length;
  }

  /** Whether it is a member with --follow itself. etcd does not know the call. */
  async isFollower(): Promise<boolean> {
    const response = await this.#send(FOLLOW_STATUS, {}).catch((error: unknown) => {
      if (!(error instanceof GrpcError && error.code === GrpcCode.Unimplemented)) throw this.#explained(error);
    });
    return response !== undefined && utf8Text(response.blob) !== "null";
  }

  authStatus(): Promise<rpc.AuthStatusResponse> {
    return this.#call(rpc.AuthService.authStatus, {});
  }

  /** The database. It ends without an error only if its checksum is right. */
  async *snapshot(): AsyncGenerator<Uint8Array> {
    const hash = createHash("sha256");
    const fields = new FieldStream();
    let tail = EMPTY_BYTES;
    const call = { path: rpc.MaintenanceService.snapshot.path, request: EMPTY_BYTES, isBidirectional: false };
    for await (const chunk of this.#body({ ...call, isStalled: () => true })) {
      const blobs = [...fields.push(chunk)].flatMap(({ number, bytes }) => (number === SNAPSHOT_BLOB ? [bytes] : []));
      const bytes = concatBytes([tail, ...blobs]);
      const database = bytes.subarray(0, -SHA256_BYTES);
      tail = bytes.slice(database.length);
      hash.update(database);
      if (database.length > 0) yield database;
    }
    if (!equalBytes(tail, hash.digest())) throw new Error(`the snapshot of ${this.endpoint} has a wrong checksum`);
  }

  /**
   * The changes of all keys from a revision on, in groups as they arrive. `undefined` marks the end of a response, and so
   * of a revision. Never ends without an error. `isExpected`: whether the source is known to have more.
   */
  async *events(startRevision: number, isExpected: () => boolean): AsyncGenerator<(Event | undefined)[]> {
    const createRequest = { key: LOWEST_KEY, rangeEnd: LOWEST_KEY, startRevision };
    const call = { path: rpc.WatchService.watch.path, request: rpc.WatchRequest.encode({ createRequest }) };
    const fields = new FieldStream();
    const end = { isCanceled: false, reason: "", isComplete: false };
    for await (const chunk of this.#body({ ...call, isBidirectional: true, isStalled: isExpected })) {
      const events: (Event | undefined)[] = [];
      for (const field of fields.push(chunk)) {
        if (field.number === WATCH_FIELDS.event) events.push(Event.decode(field.bytes));
        else if (field.number === WATCH_FIELDS.canceled) end.isCanceled = true;
        else if (field.number === WATCH_FIELDS.compactRevision) end.reason = `it has compacted at ${field.value}`;
        else if (field.number === WATCH_FIELDS.cancelReason) end.reason ||= utf8Text(field.bytes);
        else if (field === MESSAGE_END && end.isCanceled) end.isComplete = true;
        else if (field === MESSAGE_END) events.push(undefined);
        if (events.length >= GROUP_EVENTS_MAX) yield events.splice(0);
      }
      yield events;
      if (end.isComplete) break;
    }
    const message = `${this.endpoint} has ended the watch${end.reason === "" ? "" : `: ${end.reason}`}`;
    // etcd-ts says so when one revision exceeds its memory, and would say so again.
    throw end.reason.includes("read the keys again") ? new SnapshotNeeded(message) : new Error(message);
  }

  async *#body(request: Omit<Parameters<typeof responseBody>[2], "metadata">): AsyncGenerator<Uint8Array> {
    try {
      yield* responseBody(this.#link, this.#parts.clock, { ...request, metadata: this.#metadata });
    } catch (error) {
      throw this.#explained(error);
    }
  }

  async #call<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Init<Q>,
    timeoutMs?: number,
  ): Promise<R> {
    try {
      return await this.#send(method, request, timeoutMs).catch(async (error: unknown) => {
        if (!isError(error, TOKEN_ERRORS)) throw error;
        await this.logIn();
        return await this.#send(method, request, timeoutMs);
      });
    } catch (error) {
      throw this.#explained(error);
    }
  }

  async #send<Q extends object, R extends object>(
    method: MethodInfo<Q, R>,
    request: Init<Q>,
    timeoutMs: number = READ_TIMEOUT_MS,
  ): Promise<R> {
    const options = { timeoutMs, metadata: this.#metadata };
    return method.response.decode(await this.#link.unary(method.path, method.request.encode(request), options));
  }

  #explained(error: unknown): unknown {
    if (!(error instanceof GrpcError)) return error;
    const answer = `${this.endpoint} responds "${error.details}"`;
    if (error.code === GrpcCode.Unimplemented)
      return new SourceRefusal(`${answer}, so it is no client URL of etcd: check --follow`, { cause: error });
    if (!isError(error, CREDENTIAL_ERRORS)) return error;
    const advice = "give a user with the root role, by --join-user and --join-password-file or by --join-cert";
    return new SourceRefusal(`${answer}: ${advice}`, { cause: error });
  }
}

/** etcd's errors differ only by their messages. */
function isError(error: unknown, names: readonly EtcdErrorName[]): boolean {
  if (!(error instanceof GrpcError)) return false;
  return names.some((name) => ETCD_ERRORS[name].message === error.details || UNTRANSLATED[name] === error.details);
}

export function unlessCompacted<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch((error: unknown) => (isError(error, ["Compacted"]) ? undefined : Promise.reject(error)));
}
