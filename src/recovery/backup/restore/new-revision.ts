/**
 * Chooses by how much a restore raises the revision (ADR 0062). A watcher that has seen a later revision than the
 * restored one would silently miss writes. One that is below the new, compacted revision reads again. These functions
 * are pure. DIVERGES: etcdutl raises the revision only on request.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { clockRevision } from "../../../etcd/state/mvcc/clock-revision.ts";

const STEP = 1e9;

export interface RevisionFacts {
  /** The revision of the source's last entry. */
  readonly latest: number;
  /** The value of --bump-revision, if it was given. */
  readonly requested: number | undefined;
  /** The highest revision that the source shows. It is the same on every machine. */
  readonly sourceSeen: number;
  /** The highest revision in this machine's old data. */
  readonly localSeen: number;
  /**
   * How the other members get the same revision: there are none, they are given this one in a printed command, or each
   * derives it from the source and its flags.
   */
  readonly peers: "none" | "told" | "independent";
  readonly nowMs: number;
  /** A time that all members are given, or agree on before they start, if there is one. */
  readonly agreedMs?: number | undefined;
}

export interface Bump {
  readonly amount: number;
  /**
   * Set if the old data shows that `amount` is too small, and raising it on this machine alone would give the members
   * different states. It is the amount that all members need.
   */
  readonly needed?: number;
}

/** Throws ToolError if the new revision would not be a safe integer. */
export function chooseBump(facts: RevisionFacts): Bump {
  const bump = bumpFor(facts);
  if (Number.isSafeInteger(facts.latest + bump.amount)) return bump;
  throw new ToolError(`revision ${facts.latest} cannot grow by ${bump.amount}`);
}

function bumpFor({ latest, requested, sourceSeen, localSeen, peers, nowMs, agreedMs = 0 }: RevisionFacts): Bump {
  if (requested === 0) return { amount: 0 };
  const seen = Math.max(sourceSeen, localSeen);
  const enough = bumpAbove({ latest, seen });
  // A watcher resumes at the revision after the one that it has seen, and that must be below the compacted one.
  const clears = (amount: number, revision: number): boolean => revision <= latest || latest + amount > revision + 1;
  // The clock also clears the revisions after an earlier restore of this source, even if their data was deleted.
  const byClock = (timeMs: number, revision: number): number => {
    const amount = clockRevision(timeMs) - latest;
    return amount > 1 && clears(amount, revision) ? amount : bumpAbove({ latest, seen: revision });
  };
  if (peers === "none")
    return { amount: requested !== undefined && clears(requested, seen) ? requested : byClock(nowMs, seen) };
  if (requested === undefined && peers === "told") return { amount: byClock(agreedMs, seen) };
  // A requested amount is not compared with the source, whose archive may by now hold the restored cluster's writes.
  const amount = requested ?? byClock(agreedMs, sourceSeen);
  return clears(amount, localSeen) ? { amount } : { amount, needed: enough };
}

/**
 * Returns the whole billions that raise `latest` to at least half a billion above `seen`. Machines that have seen
 * slightly different revisions therefore get the same amount.
 */
export function bumpAbove({ latest, seen }: { readonly latest: number; readonly seen: number }): number {
  return Math.ceil(Math.max(0, seen - latest) / STEP + 0.5) * STEP;
}

/**
 * Returns the amount for a snapshot file that is made from an archive. It is 0, which keeps the key history, unless a
 * later restore of the file would stay below what the archive shows.
 */
export function bumpForFile(revisions: { readonly latest: number; readonly seen: number }): number {
  return bumpAbove(revisions) - STEP;
}
