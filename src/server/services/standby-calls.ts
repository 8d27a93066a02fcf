/**
 * Which calls a standby refuses although they only read: all before its first copy, and health checks once it has
 * stopped.
 */
import { equalBytes, utf8 } from "../../base/bytes.ts";
import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { executeRange } from "../../core/kv/range.ts";
import { FOLLOW_STATUS, NO_COPY, STOPPED_PREFIX } from "../../proto/follow-methods.ts";
import { AuthService, ClusterService, MaintenanceService, RangeRequest } from "../../proto/generated/rpc.ts";
import type { Member } from "../member/member.ts";

/** What `follow status` and `doctor` need. */
const SERVED_WITHOUT_COPY: ReadonlySet<string> = new Set(
  [FOLLOW_STATUS, MaintenanceService.status, ClusterService.memberList, AuthService.authenticate].map(
    ({ path }) => path,
  ),
);
const HEALTH_KEY = utf8("health");
/** Without the reason, which may name keys: health checks need no login. */
const STOPPED = `${STOPPED_PREFIX}etcdctl follow status says why`;

export function lacksCopy({ follower, isPublished }: Pick<Member, "follower" | "isPublished">): boolean {
  return follower !== undefined && !isPublished;
}

/** Nobody may take the empty store for the source's, or promote it. */
export function refuseWithoutCopy(member: Member, method: string): EtcdError | undefined {
  return lacksCopy(member) && !SERVED_WITHOUT_COPY.has(method) ? textError(GrpcCode.Unavailable, NO_COPY) : undefined;
}

/** Why a standby is unhealthy. One that has only lost its source is not: that is when its copy is needed. */
export function standbyProblem(member: Member): string | undefined {
  if (lacksCopy(member)) return NO_COPY;
  return member.follower?.status().state === "stopped" ? STOPPED : undefined;
}

/**
 * `etcdctl endpoint health`, etcd's too, is a linearizable read of the key "health". If that key exists it is served,
 * since all data of a stopped copy must stay readable.
 */
export function refuseHealthRead(member: Member, request: RangeRequest): EtcdError | undefined {
  const { key, rangeEnd, serializable, countOnly, revision } = request;
  if (serializable || countOnly || revision > 0 || rangeEnd.length > 0 || !equalBytes(key, HEALTH_KEY))
    return undefined;
  const problem = standbyProblem(member);
  if (problem === undefined) return undefined;
  const { count } = executeRange(member.state.store, RangeRequest.create({ key, countOnly: true }));
  return count > 0 ? undefined : textError(GrpcCode.FailedPrecondition, problem);
}
