/** Implements `MaintenanceServer`, the backend of the Maintenance service, on a member. */

import { createHash, type Hash } from "node:crypto";
import { EMPTY_BYTES, idHex, utf8Text } from "../../../base/bytes.ts";
import type { QueuedCaller } from "../../../base/cancellation.ts";
import { damageRefusal } from "../../../base/errors/damage-refusal.ts";
import { etcdError, textError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { sleep, yieldTurn } from "../../../base/io/clock.ts";
import { ServingStatus } from "../../../base/proto/generated/health.ts";
import { DowngradeInfoSetRequest } from "../../../base/proto/generated/membership.ts";
import {
  AlarmAction,
  AlarmRequest,
  AlarmResponse,
  AlarmType,
  DowngradeAction,
  type ResponseHeader,
  type StatusResponse,
} from "../../../base/proto/generated/rpc.ts";
import { minorVersionText, versionText } from "../../../base/text/semver.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import { BoltDamagedError } from "../../disk/bolt/errors.ts";
import { type BoltSnapshot, SNAPSHOT_CHUNK_BYTES } from "../../disk/bolt/snapshot.ts";
import { reportedAlarms } from "../../member/apply/no-space-alarm.ts";
import { requestTimeoutMs } from "../../member/config/member-config.ts";
import { entryCheck } from "../../member/entry-check.ts";
import type { Member } from "../../member/member.ts";
import type { HashKv } from "../../member/peer/peer-server.ts";
import { logTransfer } from "../../member/raft/leadership-transfer.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import { NONE } from "../../raft/types.ts";
import { RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { ChunkSizer } from "../../state/kv/chunk-sizer.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import type { HashJob, KeyValueHash } from "../../state/mvcc/hash.ts";
import { parseDowngradeTarget, refuseDowngrade, refuseDowngradeCancel } from "../../state/version/downgrade.ts";
import { SERVER_VERSION_TEXT } from "../../state/version/server-version.ts";
import { loadStorageVersion } from "../../state/version/storage-version.ts";
import type { HealthService } from "../grpc/health.ts";
import type { MaintenanceServer } from "../grpc/maintenance.ts";
import type { DatabaseSnapshot } from "../grpc/snapshot-call.ts";
import { refuseAllClear } from "./health-calls.ts";

const HASH_KEYS_PER_STEP = 1000;
/**
 * The smallest snapshot chunk that is hashed and sent in one turn. Larger chunks take less CPU, but without SHA
 * instructions, the p99.9 turn takes 3 ms with this size and 7 ms with 512 KiB (bench/stalls.ts).
 */
const BACKUP_CHUNK_BYTES = 128 * 1024;
/** Chunks grow by that size as long as reading, hashing and sending one takes less than this. */
const BACKUP_CHUNK_MS = 2;
/** The keys of the meta bucket that Hash skips, because they can differ between members with the same data. */
const UNHASHED_META: ReadonlySet<string> = new Set(["consistent_index", "term", "storageVersion"]);

type MaintenanceHost = Pick<
  Member,
  | "appliedIndex"
  | "clock"
  | "committedIndex"
  | "config"
  | "damage"
  | "defragmentation"
  | "header"
  | "features"
  | "isLeader"
  | "isStopping"
  | "leader"
  | "linearizableRead"
  | "logger"
  | "memberId"
  | "metrics"
  | "misplacement"
  | "outOfSpace"
  | "proposer"
  | "state"
  | "transferLeader"
>;

export class MemberMaintenanceServer implements MaintenanceServer {
  readonly #member: MaintenanceHost;
  readonly #health: HealthService;

  constructor(member: MaintenanceHost, health: HealthService) {
    this.#member = member;
    this.#health = health;
  }

  header(revision?: number): ResponseHeader {
    const { state } = this.#member;
    return state.headerOf(revision ?? state.store.revision);
  }

  status(): Omit<StatusResponse, "header"> {
    const member = this.#member;
    const { cluster, backend } = member.state;
    const { downgradeInfo } = cluster;
    const errors = reportedAlarms(member, AlarmType.NONE).map((alarm) => alarmText(alarm.memberID, alarm.alarm));
    if (member.misplacement !== undefined) errors.unshift(member.misplacement.message);
    for (const damage of [member.damage.wal, member.damage.database])
      if (damage !== undefined) errors.unshift(damageRefusal(damage).message);
    errors.unshift(...member.features.statusErrors());
    if (member.leader === NONE) errors.unshift("etcdserver: no leader");
    return {
      version: SERVER_VERSION_TEXT,
      dbSize: backend.sizeBytes,
      leader: member.leader,
      raftIndex: member.committedIndex,
      raftTerm: member.header.raftTerm,
      raftAppliedIndex: member.appliedIndex,
      errors,
      dbSizeInUse: backend.sizeInUseBytes,
      isLearner: cluster.isLocalMemberLearner,
      storageVersion: member.state.versions().storage ?? "",
      dbSizeQuota: member.state.quota.bytesMax,
      downgradeInfo: { enabled: downgradeInfo.enabled, targetVersion: downgradeInfo.targetVersion },
    };
  }

  async alarm(request: AlarmRequest, identity: AuthInfo | undefined, call?: RequestCall): Promise<AlarmResponse> {
    const member = this.#member;
    const propose = () => member.proposer.request(RequestField.Alarm, AlarmRequest.encode(request), { identity, call });
    if (request.action !== AlarmAction.GET) return AlarmResponse.decode((await propose()).response);
    // As in etcd, listing alarms goes through the Raft log.
    // DIVERGES: not on a full disk, where the entry may not be writable (docs/reference/compat/failures.md).
    if (!member.outOfSpace) {
      await propose();
      // `etcdctl endpoint health` lists the alarms, and must not pass on a member whose disk has stalled.
      await member.state.backend.whenLogged;
    }
    const refusal = reportedAlarms(member, AlarmType.NONE).length === 0 ? refuseAllClear(member) : undefined;
    if (refusal !== undefined) throw refusal;
    return AlarmResponse.create({ alarms: [...reportedAlarms(member, request.alarm)] });
  }

  defragment(caller?: QueuedCaller): Promise<void> {
    return this.#member.defragmentation.run({ caller: caller, around: (work) => this.#defragment(work) });
  }

  async #defragment(work: () => Promise<void>): Promise<void> {
    const { logger, config } = this.#member;
    logger.info("starting defragment");
    const announce = config.features.StopGRPCServiceOnDefrag;
    if (announce) this.#health.setStatus(ServingStatus.NOT_SERVING, "defrag is active");
    try {
      await work();
    } catch (error) {
      logger.warn("failed to defragment", { error: reasonOf(error) });
      throw error;
    } finally {
      if (announce) this.#health.setStatus(ServingStatus.SERVING);
    }
    logger.info("finished defragment");
  }

  async hash(): Promise<{ hash: number; revision: number }> {
    const { state, metrics, clock } = this.#member;
    const startMs = clock.now();
    const { revision } = state.store;
    const hash = await state.backend.hash((bucket, key) => bucket === Bucket.Meta && UNHASHED_META.has(utf8Text(key)));
    metrics.hashSeconds.observe((clock.now() - startMs) / 1000);
    return { hash, revision };
  }

  async hashKv(revision: number): Promise<HashKv> {
    const { clock, state, metrics } = this.#member;
    const startMs = clock.now();
    const { store } = state;
    const known = revision > 0 ? store.hashes.get(revision) : undefined;
    const current = store.revision;
    const found = known ?? (await runHash(this.#member, store.startHash(revision)));
    metrics.hashRevSeconds.observe((clock.now() - startMs) / 1000);
    return {
      hash: found.hash,
      compactRevision: found.compactRevision,
      hashRevision: found.revision,
      revision: current,
      isAmbiguous: found.isAmbiguous === true,
    };
  }

  async snapshot(allocate?: (bytes: number) => Uint8Array): Promise<DatabaseSnapshot> {
    const { state, logger } = this.#member;
    const version = loadStorageVersion(state.backend);
    const storageVersion = version === undefined ? "" : versionText(version);
    const snapshot = await state.backend.snapshot();
    if (allocate !== undefined) snapshot.allocate = allocate;
    snapshot.chunkBytes = BACKUP_CHUNK_BYTES;
    logger.info("sending database snapshot to client", {
      "total-bytes": snapshot.sizeBytes,
      "storage-version": storageVersion,
    });
    const digest = createHash("sha256");
    return {
      totalBytes: snapshot.sizeBytes,
      storageVersion,
      chunks: this.#checkedChunks(snapshot, digest),
      digest: () => {
        logger.info("successfully sent database snapshot to client", {
          "total-bytes": snapshot.sizeBytes,
          "storage-version": storageVersion,
        });
        return digest.digest();
      },
      close: () => snapshot.close(),
    };
  }

  /**
   * Yields the snapshot's chunks, and verifies the database while reading it.
   * DIVERGES: etcd checksums whatever the disk returns, so a damaged backup is only discovered on restore
   * (docs/reference/compat/failures.md).
   */
  async *#checkedChunks(snapshot: BoltSnapshot, digest: Hash): AsyncGenerator<Uint8Array, void, void> {
    const { clock, logger, state } = this.#member;
    const pace = new ChunkSizer(SNAPSHOT_CHUNK_BYTES, BACKUP_CHUNK_MS);
    let startMs = clock.now();
    try {
      for await (const chunk of snapshot.chunks(entryCheck(state.backend.path))) {
        digest.update(chunk);
        yield chunk;
        pace.took(chunk.length, clock.now() - startMs);
        startMs = clock.now();
        snapshot.chunkBytes = Math.max(1, Math.floor(pace.bytes / BACKUP_CHUNK_BYTES)) * BACKUP_CHUNK_BYTES;
      }
    } catch (error) {
      if (error instanceof BoltDamagedError)
        logger.error("the database is damaged: no backup was made", { error: error.message });
      throw error;
    }
  }

  async moveLeader(target: bigint, call: ServerCall): Promise<void> {
    const member = this.#member;
    if (!member.isLeader) throw etcdError("NotLeader");
    const transferee = member.state.cluster.member(target);
    if (transferee === undefined || transferee.isLearner) throw etcdError("BadLeaderTransferee");
    // DIVERGES: etcd tries, and accepts no write for an election timeout.
    if (target !== member.memberId && member.features.health.isStalled(target))
      throw textError(
        GrpcCode.FailedPrecondition,
        `member ${idHex(target)} cannot lead: the disk of its WAL has stalled`,
      );
    const logEnd = logTransfer(member, target);
    member.transferLeader(target);
    const { clock, config } = member;
    const endMs = Math.min(call.deadlineMs ?? Number.POSITIVE_INFINITY, clock.now() + requestTimeoutMs(config));
    while (member.leader !== target && clock.now() <= endMs && !member.isStopping)
      await sleep(clock, config.heartbeatIntervalMs);
    logEnd();
    if (member.leader !== target) throw etcdError("TimeoutLeaderTransfer");
  }

  async downgrade(action: number, version: string, call?: RequestCall): Promise<string> {
    const member = this.#member;
    if (action === DowngradeAction.CANCEL) return this.#cancelDowngrade(call);
    if (action !== DowngradeAction.VALIDATE && action !== DowngradeAction.ENABLE) throw etcdError("UnknownMethod");
    const target = parseDowngradeTarget(version);
    if (target === undefined) throw etcdError("WrongDowngradeVersionFormat");
    if (member.state.cluster.version === undefined) throw etcdError("ClusterVersionUnavailable");
    await member.linearizableRead();
    const { cluster } = member.state;
    throwRefusal(refuseDowngrade(target, cluster.version, cluster.downgradeInfo));
    if (action === DowngradeAction.ENABLE) {
      const request = DowngradeInfoSetRequest.encode({ enabled: true, ver: versionText(target) });
      await member.proposer.request(RequestField.DowngradeInfoSet, request, { call });
      member.logger.info("The downgrade job has been enabled", { "target-version": versionText(target) });
    }
    return this.#minorVersionText();
  }

  async #cancelDowngrade(call: RequestCall | undefined): Promise<string> {
    const member = this.#member;
    await member.linearizableRead();
    const refusal = refuseDowngradeCancel(member.state.cluster.downgradeInfo);
    if (refusal !== undefined) member.logger.warn("failed to cancel downgrade", { error: etcdError(refusal).message });
    else
      await member.proposer.request(
        RequestField.DowngradeInfoSet,
        DowngradeInfoSetRequest.encode({ enabled: false, ver: "" }),
        { call },
      );
    return this.#minorVersionText();
  }

  #minorVersionText(): string {
    const version = this.#member.state.cluster.version;
    return version === undefined ? "" : minorVersionText(version);
  }
}

/** Runs a hash job over the member's store in time slices, and closes the job. */
export async function runHash({ clock, state }: Pick<Member, "clock" | "state">, job: HashJob): Promise<KeyValueHash> {
  try {
    const reader = await state.backend.pin();
    try {
      while (!job.prepare(HASH_KEYS_PER_STEP)) await yieldTurn(clock);
      await reader.scanSlices(Bucket.Key, EMPTY_BYTES, job.end, (key, value) => job.add(key, value));
      return job.result;
    } finally {
      reader.release();
    }
  } finally {
    job.close();
  }
}

/**
 * Formats an AlarmMember as Go's protobuf does in Status.errors, with zero fields omitted. Some Go builds print two
 * spaces after the ID.
 */
function alarmText(memberId: bigint, alarm: number): string {
  const name = alarm === AlarmType.NOSPACE ? "NOSPACE" : alarm === AlarmType.CORRUPT ? "CORRUPT" : String(alarm);
  return memberId === 0n ? `alarm:${name}` : `memberID:${memberId} alarm:${name}`;
}
