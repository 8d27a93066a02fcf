/** Makes `etcdctl endpoint health` fail while a feature finds the member unhealthy. */

import { equalBytes, utf8 } from "../../../base/bytes.ts";
import type { EtcdError } from "../../../base/errors/etcd-error.ts";
import { textError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { RangeRequest } from "../../../base/proto/generated/rpc.ts";
import type { Member } from "../../member/member.ts";
import { executeRange } from "../../state/kv/range.ts";

type Host = Pick<Member, "features" | "state">;

const HEALTH_KEY = utf8("health");

/**
 * Rejects an unhealthy member's claim to have no alarms. `etcdctl endpoint health` lists them after its read, so it
 * fails whatever keys exist. A list with alarms is served: it fails that check too, and `alarm disarm` needs it.
 */
export function refuseAllClear(member: Host): EtcdError | undefined {
  const problem = member.features.unhealthyReason();
  return problem === undefined ? undefined : textError(GrpcCode.FailedPrecondition, problem);
}

/**
 * Rejects the health probe on an unhealthy member. `etcdctl endpoint health`, including Go etcd's, is a linearizable
 * read of the key "health". If that key exists, the read is served, because all data must stay readable. This gives
 * Go's etcdctl the reason, which it does not print for the alarm list, and reaches versions that list no alarms.
 */
export function refuseHealthRead(member: Host, request: RangeRequest): EtcdError | undefined {
  const { key, rangeEnd, serializable, countOnly, revision } = request;
  if (serializable || countOnly || revision > 0 || rangeEnd.length > 0 || !equalBytes(key, HEALTH_KEY))
    return undefined;
  const problem = member.features.unhealthyReason();
  if (problem === undefined) return undefined;
  const { count } = executeRange(member.state.store, RangeRequest.create({ key, countOnly: true }));
  return count > 0 ? undefined : textError(GrpcCode.FailedPrecondition, problem);
}
