/**
 * Prepares the sources for a recovery plan: excludes those that a majority contradicts, and pairs a usable WAL with
 * another source's database where needed.
 */
import { goQuote } from "../../base/go/go-quote.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { type LossReport, NO_LOSS } from "../offline/salvage/loss-report.ts";
import { keysWrittenBy } from "../offline/salvage/safe-entries.ts";
import { type ComparedSource, compareSources } from "./agreement.ts";
import { withAddedMembers } from "./log-members.ts";
import { type ArchiveSource, planRecovery, type RecoveryPlan, type SourceState } from "./recovery-plan.ts";
import type { MemberFiles } from "./stopped-member.ts";

export const ARCHIVE_NAME = "the backup archive";

/** Builds the recovery plan. Throws ToolError, or a ConflictError that names the sources by {@link sourceName}. */
export async function planFromSources(
  environment: ToolEnvironment,
  directories: readonly MemberFiles[],
  archive: ArchiveSource | undefined,
): Promise<RecoveryPlan> {
  const sources: ComparedSource[] = directories.map((each) => ({
    name: sourceName(each),
    voter: each.identity?.memberId ?? each,
    databasePath: each.loss === undefined ? each.databasePath : undefined,
    runs: each.log?.runs ?? [],
    applied: each.loss === undefined ? (each.storedApplied ?? each.applied) : undefined,
  }));
  if (archive?.state !== undefined)
    sources.push({ name: ARCHIVE_NAME, voter: archive, databasePath: archive.state.databasePath, runs: [] });
  const { outvoted, findings } = await compareSources(environment, sources);
  const isKept = (name: string): boolean => !outvoted.some((each) => each.name === name);
  const kept = directories.filter((each) => isKept(sourceName(each)));
  const keptArchive = archive === undefined || isKept(ARCHIVE_NAME) ? archive : { ...archive, state: undefined };
  const lenders = new Map<string, SourceState>(kept.map((each) => [sourceName(each), each]));
  if (keptArchive?.state !== undefined) lenders.set(ARCHIVE_NAME, keptArchive.state);
  const completed = kept.map((each) => withBorrowedDatabase(each, lenders));
  return { ...planRecovery(completed, keptArchive), findings };
}

export function sourceName({ dataDir }: MemberFiles): string {
  return goQuote(dataDir);
}

/**
 * If a directory's WAL cannot be used with its own database, tries to replay it on another source's database instead.
 */
function withBorrowedDatabase(own: MemberFiles, lenders: ReadonlyMap<string, SourceState>): MemberFiles {
  let best = own;
  for (const [name, lender] of lenders) {
    const isEnough = best.loss === undefined && (best.knownIndex ?? 0) <= best.last.index;
    const tail = isEnough || lender.loss !== undefined ? undefined : own.log?.tailAfter(lender.last);
    const end = tail?.entries.at(-1);
    if (tail === undefined || end === undefined || end.index < best.last.index) continue;
    best = {
      ...own,
      databasePath: lender.databasePath,
      members: withAddedMembers(lender.members, tail.entries),
      entries: [...lender.entries, ...tail.entries],
      commitIndex: Math.max(lender.commitIndex, tail.commitIndex),
      last: { index: end.index, term: end.term },
      loss: undefined,
      logProblem: tail.endsLog ? undefined : own.logProblem,
      repair: `its WAL continues the data of ${name}`,
    };
  }
  return best;
}

/**
 * Returns the data that the plan is known to lose, or undefined if there is none. `revision` is the recovered revision,
 * once that is known.
 */
export function knownLoss(
  { chosen, directories }: Pick<RecoveryPlan, "chosen" | "directories">,
  revision?: number,
): LossReport | undefined {
  const { index } = chosen.last;
  const further = directories.filter(({ knownIndex = 0, last }) => knownIndex > Math.max(index, last.index));
  if (further.length === 0) return chosen.loss;
  const report = chosen.loss ?? NO_LOSS;
  const later = further.flatMap(({ log }) => log?.runs.flatMap(({ entries }) => entries) ?? []);
  const keys = later.filter((entry) => entry.index > index).flatMap(keysWrittenBy);
  const notes = further.map(
    ({ dataDir, knownIndex }) =>
      `Entries ${index + 1} to ${knownIndex}, which ${dataDir} had, are lost. Any key, user or role, and the ` +
      "authentication switch, may be outdated: check `etcdctl auth status` before clients connect.",
  );
  const lost = revision === undefined ? [] : [{ from: revision + 1, to: Number.POSITIVE_INFINITY }];
  return {
    ...report,
    lostRevisions: [...report.lostRevisions, ...lost],
    mayBeStale: [...new Set([...report.mayBeStale, ...keys])].sort(),
    notes: [...report.notes, ...notes],
  };
}
