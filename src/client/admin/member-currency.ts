/**
 * Checks, before a snapshot, that a member has every write that was acknowledged before the check began. A member
 * serves snapshots from its own database without asking anybody, so one that is cut off would return old data.
 * A proxy may pass the snapshot request to another member than the check, so the snapshot itself is judged too.
 * DIVERGES: etcd's clients do not check, and report such a snapshot as a success.
 */
import { utf8, utf8Text } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { type Clock, sleep } from "../../base/io/clock.ts";
import { FOLLOW_STATUS, type FollowStatus } from "../../base/proto/follow-methods.ts";
import { KVService, MaintenanceService } from "../../base/proto/generated/rpc.ts";
import type { Init, MethodInfo } from "../../base/proto/message-codec.ts";
import { uint64At } from "../../base/uint64.ts";
import { StreamedValue } from "../../etcd/disk/bolt/format/streamed-value.ts";

/** The default timeout of etcdctl's commands. It outlasts an election. */
export const CURRENCY_TIMEOUT_MS = 5000;
const STANDBY_POLL_MS = 100;
/** A proxy that picks one of five members at random misses a given one this often in a row once in 1,300 times. */
const STATUS_ATTEMPTS_MAX = 32;
/** Behind a proxy, healthy members get this long to apply what the confirming member has applied. */
const SPREAD_PAUSE_MS = 500;
/** etcd stores its index after every entry only since 3.5. */
const OLD_VERSION = /^3\.[0-4]\./;

/** The requests to one member. */
export interface MemberCalls {
  readonly clock: Clock;
  /** Retries like a read. Rejects with an error that has the gRPC status in `code`. */
  call<Q extends object, R extends object>(method: MethodInfo<Q, R>, request: Init<Q>, timeoutMs: number): Promise<R>;
  /** Makes a learner do a linearizable read, which it refuses over gRPC. Resolves to the reason of a failure. */
  readAsLearner(timeoutMs: number): Promise<string | undefined>;
}

export interface Currency {
  /** Why the member is not confirmed to be up to date. */
  readonly doubt: string | undefined;
  /** The Raft index that a snapshot must have reached to hold every acknowledged write; 0 if it is unknown. */
  readonly index: number;
}

/** Waits until the member is up to date, or the time is over. Never rejects. */
export async function checkCurrency(member: MemberCalls, timeoutMs: number): Promise<Currency> {
  const { clock } = member;
  const startMs = clock.now();
  const leftMs = (): number => Math.max(1, startMs + timeoutMs - clock.now());
  const doubted = (doubt: string | undefined): Currency => ({ doubt, index: 0 });
  try {
    const first = await member.call(MaintenanceService.status, {}, leftMs());
    if (first.isLearner) {
      const failure = await member.readAsLearner(leftMs());
      return doubted(
        failure && `the member is a learner, and no quorum has confirmed that it is up to date (${failure})`,
      );
    }
    const index = await confirmedIndex(member, first.header?.memberId, leftMs);
    // A standby is its own quorum, so it must also have heard from its source since the check began.
    for (; ; await sleep(clock, STANDBY_POLL_MS)) {
      const elapsedMs = clock.now() - startMs;
      const standby = await standbyStatus(member, leftMs());
      if (standby === null) return { doubt: undefined, index };
      const { state, lagSeconds } = standby;
      if (state === "following" && 1000 * lagSeconds <= elapsedMs) return { doubt: undefined, index };
      if (state === "stopped") return doubted("the member is a standby that has stopped following its source");
      if (leftMs() < 5 * STANDBY_POLL_MS)
        return doubted(`the member is a standby, and was last equal to its source ${Math.ceil(lagSeconds)} s ago`);
    }
  } catch (error) {
    return doubted(`no quorum has confirmed that the member is up to date (${reasonOf(error)})`);
  }
}

/** Makes a linearizable read, and returns the applied index of the member that has served it. */
async function confirmedIndex(member: MemberCalls, firstId: bigint | undefined, leftMs: () => number): Promise<number> {
  const { header } = await member.call(KVService.range, { key: Uint8Array.of(0), countOnly: true }, leftMs());
  for (let attempt = 1; attempt <= STATUS_ATTEMPTS_MAX; attempt++) {
    const status = await member.call(MaintenanceService.status, {}, leftMs());
    if (status.header?.memberId !== header?.memberId) continue;
    if (attempt > 1 || firstId !== header?.memberId) await sleep(member.clock, Math.min(SPREAD_PAUSE_MS, leftMs() / 2));
    return OLD_VERSION.test(status.version) ? 0 : status.raftAppliedIndex;
  }
  throw new Error("a proxy sends reads and status requests to different members");
}

/** Reads the consistent index from the bytes of a snapshot, and compares it with the result of a check. */
export class SnapshotCurrency {
  readonly #stored: StreamedValue = new StreamedValue({ bucket: utf8("meta"), key: utf8("consistent_index") });

  take(chunk: Uint8Array): void {
    this.#stored.take(chunk);
  }

  /** The Raft index at which the snapshot ends, once its bytes have been taken. */
  get index(): number | undefined {
    const { value } = this.#stored;
    return value?.length === 8 ? uint64At(value, 0) : undefined;
  }

  /** Returns why the whole snapshot may lack acknowledged writes, or undefined. `before` was found before it began. */
  doubt(before: Currency): string | undefined {
    const { index } = this;
    if (before.doubt !== undefined || index === undefined || index >= before.index) return before.doubt;
    return `it ends at Raft index ${index}, but the cluster had reached ${before.index}, so a proxy has chosen a member that lags`;
  }
}

async function standbyStatus(member: MemberCalls, timeoutMs: number): Promise<FollowStatus | null> {
  try {
    return JSON.parse(utf8Text((await member.call(FOLLOW_STATUS, {}, timeoutMs)).blob));
  } catch (error) {
    // Stock etcd lacks the method, and proxies reject unknown methods in various ways.
    const { code } = error as { readonly code?: unknown };
    if (code === GrpcCode.Unavailable || code === GrpcCode.DeadlineExceeded) throw error;
    return null;
  }
}
