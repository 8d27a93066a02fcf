/** What a member with a damaged disk tells its clients, and how clients and doctor recognise that. */
import type { DamageError } from "./damage-error.ts";
import { type EtcdError, textError } from "./etcd-error.ts";
import { GrpcCode } from "./grpc-code.ts";

/** Begins the error of a read, and the entry in `Status.errors`. */
export const DAMAGED_PREFIX = "etcdserver: this member's disk is damaged: ";

/**
 * The error of a write that was refused before it had any effect. etcd's Go client sends a write to another member
 * only after Unavailable with exactly this text (client/v3/retry.go, isSafeRetryMutableRPC).
 */
export const WRITE_ELSEWHERE = "there is no connection available";

export function damageRefusal(damage: DamageError): EtcdError {
  return textError(GrpcCode.Unavailable, DAMAGED_PREFIX + damage.message);
}
