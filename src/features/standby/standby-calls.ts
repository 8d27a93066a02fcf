/**
 * Decides which calls a standby rejects: almost all of them until its initial copy is complete or while it is less
 * protected than its source, and health checks once it has stopped following.
 */

import { type EtcdError, textError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { FOLLOW_STATUS, NO_COPY, STOPPED_PREFIX } from "../../base/proto/follow-methods.ts";
import { AuthService, ClusterService, MaintenanceService } from "../../base/proto/generated/rpc.ts";
import type { Standby } from "./standby.ts";

/** The methods that are served before the initial copy is complete, because `follow status` and `doctor` need them. */
const SERVED_WITHOUT_COPY: ReadonlySet<string> = new Set(
  [FOLLOW_STATUS, MaintenanceService.status, ClusterService.memberList, AuthService.authenticate].map(
    ({ path }) => path,
  ),
);
/** This message omits the cause, which may contain key names, because health checks are unauthenticated. */
const STOPPED = `${STOPPED_PREFIX}etcdctl follow status says why`;

/** A lease renewal is the only write that is not a Raft proposal, so it must be rejected as a call. */
const KEEP_ALIVE = "/etcdserverpb.Lease/LeaseKeepAlive";

function lacksCopy(standby: Standby): boolean {
  return !standby.parts.member.isPublished;
}

/**
 * Rejects calls until the initial copy is complete, so that no client mistakes the empty store for the source cluster's
 * data, or promotes it. Also rejects them while the copy would be open to callers whom the source refuses.
 */
export function refuseCall(standby: Standby, method: string): EtcdError | undefined {
  const reason = closedReason(standby);
  if (reason !== undefined && !SERVED_WITHOUT_COPY.has(method)) return textError(GrpcCode.Unavailable, reason);
  return method === KEEP_ALIVE ? standby.refusal : undefined;
}

function closedReason(standby: Standby): string | undefined {
  return lacksCopy(standby) ? NO_COPY : standby.exposure;
}

/**
 * Returns why a standby is unhealthy, or undefined. A standby that has only lost contact with its source is healthy,
 * because that is exactly when its copy is needed.
 */
export function standbyProblem(standby: Standby): string | undefined {
  return closedReason(standby) ?? (standby.status().state === "stopped" ? STOPPED : undefined);
}

/** Unlike {@link standbyProblem}, this names the cause of a stop. */
export function statusError(standby: Standby): string | undefined {
  const { state, problem } = standby.status();
  return state === "stopped" ? STOPPED_PREFIX + problem : lacksCopy(standby) ? NO_COPY : undefined;
}
