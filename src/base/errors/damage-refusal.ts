/**
 * The errors that a member with a damaged disk returns to clients. Clients and `etcdctl doctor` recognize the damage by
 * these texts.
 */
import { DamageError } from "./damage-error.ts";
import { type EtcdError, textError } from "./etcd-error.ts";
import { GrpcCode } from "./grpc-code.ts";

/** The prefix of the error for a read, and of the entry in `Status.errors`. */
const DAMAGED_PREFIX = "etcdserver: this member's disk is damaged: ";

/** The prefix for a {@link DifferenceError}. */
export const DIFFERS_PREFIX = "etcdserver: this member serves no data: ";
/** Ends that error if it is unknown whose data is right. */
export const NO_MAJORITY_TEXT = "and no majority agrees";

/**
 * The error for a write that was rejected before it had any effect. etcd's Go client retries a write on another member
 * only after Unavailable with exactly this text (client/v3/retry.go, isSafeRetryMutableRPC).
 */
export const RETRY_WRITE_MESSAGE = "there is no connection available";

/** A starting member's data is not that of other voters. It is treated as damage, but the disk is not to blame. */
export class DifferenceError extends DamageError {
  constructor({ path, reason }: { readonly path: string; readonly reason: string }) {
    super(`${path}: ${reason}`, { part: "database", path, offset: -1, reason });
  }
}

export function damageRefusal(damage: DamageError): EtcdError {
  const text = damage instanceof DifferenceError ? DIFFERS_PREFIX + damage.reason : DAMAGED_PREFIX + damage.message;
  return textError(GrpcCode.Unavailable, text);
}

/** Returns the description in a text from {@link damageRefusal}, or undefined for any other text. */
export function reportedDamage(text: string): string | undefined {
  const prefix = [DAMAGED_PREFIX, DIFFERS_PREFIX].find((each) => text.startsWith(each));
  return prefix === undefined ? undefined : text.slice(prefix.length);
}
