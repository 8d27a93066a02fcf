/**
 * Decides which reads a standby rejects: almost all of them until its initial copy is complete or while it is less
 * protected than its source, and health checks once it has stopped following.
 */
import { equalBytes, utf8 } from "../../base/bytes.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { FOLLOW_STATUS, NO_COPY, STOPPED_PREFIX } from "../../base/proto/follow-methods.ts";
import { AuthService, ClusterService, MaintenanceService, RangeRequest } from "../../base/proto/generated/rpc.ts";
import type { Member } from "../../etcd/member/member.ts";
import { executeRange } from "../../etcd/state/kv/range.ts";

/** The methods that are served before the initial copy is complete, because `follow status` and `doctor` need them. */
const SERVED_WITHOUT_COPY: ReadonlySet<string> = new Set(
  [FOLLOW_STATUS, MaintenanceService.status, ClusterService.memberList, AuthService.authenticate].map(
    ({ path }) => path,
  ),
);
const HEALTH_KEY = utf8("health");
/** This message omits the cause, which may contain key names, because health checks are unauthenticated. */
const STOPPED = `${STOPPED_PREFIX}etcdctl follow status says why`;

export function lacksCopy({ follower, isPublished }: Pick<Member, "follower" | "isPublished">): boolean {
  return follower !== undefined && !isPublished;
}

export type StandbyHost = Pick<Member, "follower" | "isPublished" | "state">;

/**
 * Rejects calls until the initial copy is complete, so that no client mistakes the empty store for the source cluster's
 * data, or promotes it. Also rejects them while the copy would be open to callers whom the source refuses.
 */
export function refuseWithoutCopy(member: StandbyHost, method: string): EtcdError | undefined {
  const reason = closedReason(member);
  return reason === undefined || SERVED_WITHOUT_COPY.has(method) ? undefined : textError(GrpcCode.Unavailable, reason);
}

function closedReason(member: StandbyHost): string | undefined {
  return lacksCopy(member) ? NO_COPY : member.follower?.exposure;
}

/**
 * Returns why a standby is unhealthy, or undefined. A standby that has only lost contact with its source is healthy,
 * because that is exactly when its copy is needed.
 */
export function standbyProblem(member: StandbyHost): string | undefined {
  return closedReason(member) ?? (member.follower?.status().state === "stopped" ? STOPPED : undefined);
}

/**
 * Rejects an unhealthy standby's claim to have no alarms. `etcdctl endpoint health` lists them after its read, so it
 * fails whatever keys exist. A list with alarms is served: it fails that check too, and `alarm disarm` needs it.
 */
export function refuseAllClear(member: StandbyHost): EtcdError | undefined {
  const problem = standbyProblem(member);
  return problem === undefined ? undefined : textError(GrpcCode.FailedPrecondition, problem);
}

/**
 * Rejects the health probe on an unhealthy standby. `etcdctl endpoint health`, including Go etcd's, is a linearizable
 * read of the key "health". If that key exists, the read is served, because all data must stay readable. This gives
 * Go's etcdctl the reason, which it does not print for the alarm list, and reaches versions that list no alarms.
 */
export function refuseHealthRead(member: StandbyHost, request: RangeRequest): EtcdError | undefined {
  const { key, rangeEnd, serializable, countOnly, revision } = request;
  if (serializable || countOnly || revision > 0 || rangeEnd.length > 0 || !equalBytes(key, HEALTH_KEY))
    return undefined;
  const problem = standbyProblem(member);
  if (problem === undefined) return undefined;
  const { count } = executeRange(member.state.store, RangeRequest.create({ key, countOnly: true }));
  return count > 0 ? undefined : textError(GrpcCode.FailedPrecondition, problem);
}
