/**
 * The errors that a member with a damaged disk returns to clients. Clients and `etcdctl doctor` recognize the damage by
 * these texts.
 */
import type { DamageError } from "./damage-error.ts";
import { type EtcdError, textError } from "./etcd-error.ts";
import { GrpcCode } from "./grpc-code.ts";

/** The prefix of the error for a read, and of the entry in `Status.errors`. */
export const DAMAGED_PREFIX = "etcdserver: this member's disk is damaged: ";

/**
 * The error for a write that was rejected before it had any effect. etcd's Go client retries a write on another member
 * only after Unavailable with exactly this text (client/v3/retry.go, isSafeRetryMutableRPC).
 */
export const RETRY_WRITE_MESSAGE = "there is no connection available";

export function damageRefusal(damage: DamageError): EtcdError {
  return textError(GrpcCode.Unavailable, DAMAGED_PREFIX + damage.message);
}
