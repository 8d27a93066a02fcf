/**
 * Verifies one copy of the key space (a database) against the voters' hashes. Learners do not count, because their data
 * may have come from the very member under suspicion.
 */
import { quorumOf } from "../membership/reconfig-check.ts";
import type { KeyValueHash } from "../mvcc/hash.ts";

/**
 * The result of comparing a copy's hash with the voters' hashes.
 * - `confirmed`: a majority of the voters has this hash.
 * - `unopposed`: no majority, but some other voter has this hash and none differs.
 * - `outvoted`: a majority agrees on another hash.
 * - `disputed`: voters differ, and there is no majority.
 * - `unknown`: no other voter could be compared.
 */
export type HashStanding = "confirmed" | "unopposed" | "outvoted" | "disputed" | "unknown";

type Hash = Pick<KeyValueHash, "hash" | "compactRevision" | "isAmbiguous">;

/**
 * Compares a copy's hash with the voters'. `others` has each other voter's hash at the copy's revision, or undefined if
 * that voter returned none.
 */
export function hashStanding(own: Hash, isVoter: boolean, others: readonly (Hash | undefined)[]): HashStanding {
  const hashes = others.map((other) =>
    other?.compactRevision === own.compactRevision && (own.isAmbiguous !== true || other.hash === own.hash)
      ? other.hash
      : undefined,
  );
  return majorityStanding(own.hash, isVoter, hashes);
}

/** Like {@link hashStanding}, for any values that are equal if the copies are. */
export function majorityStanding<T>(own: T, isVoter: boolean, others: readonly (T | undefined)[]): HashStanding {
  const hashes: T[] = others.filter((other) => other !== undefined);
  if (hashes.length === 0) return "unknown";
  if (isVoter) hashes.push(own);
  const quorum = quorumOf(others.length + Number(isVoter));
  const majority = hashes.find((hash) => hashes.filter((each) => each === hash).length >= quorum);
  if (majority !== undefined) return majority === own ? "confirmed" : "outvoted";
  return hashes.every((hash) => hash === own) ? "unopposed" : "disputed";
}
