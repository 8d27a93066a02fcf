/**
 * The two ways in which a restore names the new cluster's members (ADR 0062): by etcd's flags, or with --member by the
 * source. Each checks its options first, and the source's database once it exists.
 */
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { ReplayedDatabase } from "../../../etcd/member/bootstrap/replayed-database.ts";
import { loadConsistentIndex } from "../../../etcd/state/apply/consistent-index.ts";
import { isStarted, type Member } from "../../../etcd/state/membership/member.ts";
import { loadMembers, loadRemovedIds } from "../../../etcd/state/membership/membership-store.ts";
import { clockRevision } from "../../../etcd/state/mvcc/clock-revision.ts";
import { stateDigest } from "../../offline/replay/state-digest.ts";
import { clusterFromFlags, type NewCluster, type RevisionBump } from "../../offline/snapshot/restored-files.ts";
import { presentMembers } from "./left-out-members.ts";
import type { RevisionFacts } from "./new-revision.ts";
import {
  type Evidence,
  interruptedMove,
  isOfCluster,
  knowsAnyOf,
  type OldData,
  readCopies,
  readOldData,
} from "./old-data.ts";
import type { NamedByFlags, NamedBySource, RestoreSource, SourceFindings } from "./restore-options.ts";
import { requireSeat, restoredCluster, seatsOf, tokenTimeMs } from "./restored-cluster.ts";

export interface NamedMembers {
  readonly peers: RevisionFacts["peers"];
  /** The local member's. */
  readonly peerURLs: readonly string[];
  /** The old data in the member's directories. */
  readonly known: readonly Evidence[];
  /** The time in the cluster token, which all members end up with. */
  readonly agreedMs?: number | undefined;
  /** Derives the IDs. Throws ToolError if this cluster must not be written here. */
  cluster(bump: RevisionBump): NewCluster;
}

/** Names the members for the source's database at `path`, which it may change. */
export type MemberNaming = (path: string) => Promise<NamedMembers>;

export async function namingByFlags(environment: ToolEnvironment, options: NamedByFlags): Promise<MemberNaming> {
  const cluster = await clusterFromFlags(environment, options);
  return async () => ({
    peers: cluster.members.length === 1 ? "none" : "independent",
    peerURLs: cluster.local.peerURLs,
    known: await readCopies(environment, options),
    cluster: () => cluster,
  });
}

export function namingBySource(
  environment: ToolEnvironment,
  options: NamedBySource,
  source: RestoreSource,
): MemberNaming {
  const { name, initialClusterToken: token, dropsLeases, expectedState } = options;
  const agreedMs = tokenTimeMs(token);
  if (options.seats !== undefined) requireSeat(options.seats, { name, listName: "--initial-cluster" });
  return async (path) => {
    const { index, revision, members, removedIds, digest, leases } = await readState(environment, path, dropsLeases);
    if (options.seats === undefined) requireSeat(seatsOf(members), { name, listName: "the source" });
    const interrupted = await interruptedMove(environment, options);
    const old = await readOldData(environment, interrupted?.moved === "all" ? interrupted.aside : options, index);
    const known = [...(old === undefined ? [] : [old]), ...(await readCopies(environment, options))];
    const { clusterId } = source;
    const { seats, removed } =
      options.seats === undefined
        ? presentMembers({ members, removedIds, clusterId, later: await source.laterChanges?.() }, known, options)
        : { seats: options.seats, removed: [] };
    const isSourceCluster = old !== undefined && isOfCluster(old, { clusterId, members });
    // A replay cannot tell a learner that never started from one that --max-learners refused. Neither has a vote.
    const neverStarted = (options.seats === undefined ? members : []).filter(
      (member) =>
        !isStarted(member) &&
        !member.isLearner &&
        !seats.some(({ peerURLs }) => peerURLs.includes(member.peerURLs[0]!)),
    );
    return {
      peers: seats.length === 1 ? "none" : "told",
      peerURLs: seats.find((seat) => seat.name === name)!.peerURLs,
      known,
      agreedMs,
      cluster({ latest, amount }): NewCluster & SourceFindings & { readonly revision: number } {
        // Machines that restore at different times keep equal member IDs, and agree on one revision at their start.
        const revisionBump = amount > 0 && latest + amount === clockRevision(agreedMs ?? 0) ? "clock" : amount;
        const cluster = restoredCluster(seats, { name, token, contents: [index, digest, revisionBump, dropsLeases] });
        if (expectedState !== undefined && expectedState !== cluster.state)
          throw new ToolError(`this restore gives the state ${cluster.state}, not ${goQuote(expectedState)}`).withHint(
            "use the same source and flags as on the first machine: a copy of its file or archive, and the line that it " +
              "printed.",
          );
        if (old !== undefined) requireOwnData(old, cluster, members, options);
        requireFirstUse(known, cluster, options, interrupted === undefined ? old : undefined);
        return { ...cluster, revision, leases, neverStarted, removed, old: old && { ...old, isSourceCluster } };
      },
    };
  };
}

/** Describes the source's database, and then drops its leases if requested. */
async function readState(environment: ToolEnvironment, path: string, dropsLeases: boolean) {
  const database = await ReplayedDatabase.open(environment, path);
  return await withClosing(database, async () => {
    const { revision, backend, store } = database;
    const state = {
      revision,
      index: loadConsistentIndex(backend),
      members: [...loadMembers(backend).values()],
      removedIds: loadRemovedIds(backend),
      digest: stateDigest(store),
      leases: database.countLeases(),
    };
    if (dropsLeases) database.dropLeases();
    return state;
  });
}

function requireOwnData(
  old: OldData,
  { members }: NewCluster,
  sourceMembers: readonly Member[],
  { name, dataDir, walDir }: NamedBySource,
): void {
  const known = { ...old, members: [...old.members, ...sourceMembers, ...members] };
  // Without this check, the WAL of the machine's other cluster would be set aside.
  if (walDir !== "" && old.owner !== undefined && old.hasDatabaseRun && !knowsAnyOf(known, old.loggedIds))
    throw new ToolError(`${goQuote(walDir)} holds the WAL of another cluster than ${goQuote(dataDir)}`).withHint(
      `give the --data-dir and --wal-dir of ${goQuote(name)}. If these are right, move that WAL elsewhere.`,
    );
  // Search the new members too: a --wal-dir may hold the WAL that this same restore wrote for another member.
  const holder = [...old.members, ...members].find(({ id }) => id === old.owner?.memberId)?.name;
  if (holder === undefined || holder === name || !members.some((each) => each.name === holder)) return;
  const place = walDir === "" ? `${goQuote(dataDir)} holds the data` : `${goQuote(walDir)} holds the WAL`;
  throw new ToolError(`${place} of member ${goQuote(holder)}`).withHint(
    `give the --data-dir and --wal-dir of ${goQuote(name)}. If these are right, move that data elsewhere.`,
  );
}

/**
 * Throws ToolError if the member has already run after an identical restore. Restoring again would make it forget its
 * votes and entries without its cluster noticing. `inPlace` is the data that a start would use now.
 */
function requireFirstUse(
  known: readonly Evidence[],
  { clusterId }: NewCluster,
  { dataDir }: NamedBySource,
  inPlace: OldData | undefined,
): void {
  const used = known.find(({ owner, hasRun }) => hasRun && owner?.clusterId === clusterId);
  if (used === undefined) return;
  const advice =
    used === inPlace && used.revision !== undefined ? "start it as it is" : "a printed line is for one use";
  throw new ToolError(`the member in ${goQuote(dataDir)} has already run after this same restore`).withHint(
    `${advice}. To restore again, leave out --initial-cluster-token, and restore all members.`,
  );
}
