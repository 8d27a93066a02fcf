/**
 * Judges one copy of the key space by the hashes of the voters. Learners have no say: their copy may stem from the
 * very member that is in doubt.
 */
import { quorumOf } from "../membership/reconfig-check.ts";
import type { KeyValueHash } from "../mvcc/hash.ts";

/**
 * - `confirmed`: a majority of the voters has this hash.
 * - `unopposed`: no majority, but some other voter has it and none differs.
 * - `outvoted`: a majority agrees on another hash.
 * - `disputed`: voters differ, and there is no majority.
 * - `unknown`: no other voter could be compared.
 */
export type HashStanding = "confirmed" | "unopposed" | "outvoted" | "disputed" | "unknown";

type Hash = Pick<KeyValueHash, "hash" | "compactRevision" | "isAmbiguous">;

/** `others`: one for each other voter, at the copy's revision; undefined if it gave none. */
export function hashStanding(own: Hash, isVoter: boolean, others: readonly (Hash | undefined)[]): HashStanding {
  const hashes = others.flatMap((other) =>
    other?.compactRevision === own.compactRevision && (own.isAmbiguous !== true || other.hash === own.hash)
      ? [other.hash]
      : [],
  );
  if (hashes.length === 0) return "unknown";
  if (isVoter) hashes.push(own.hash);
  const quorum = quorumOf(others.length + Number(isVoter));
  const majority = hashes.find((hash) => hashes.filter((each) => each === hash).length >= quorum);
  if (majority !== undefined) return majority === own.hash ? "confirmed" : "outvoted";
  return hashes.every((hash) => hash === own.hash) ? "unopposed" : "disputed";
}
