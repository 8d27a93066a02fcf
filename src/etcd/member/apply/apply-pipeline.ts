/** Wires together the parts that handle what Raft commits: the apply loop, its side effects, and snapshots. */

import type { MemberParts } from "../member-parts.ts";
import type { OpenDatabase } from "../member-state.ts";
import type { MemberRaft } from "../raft/member-raft.ts";
import { type InstallerHost, type InstallerParts, SnapshotInstaller } from "../snapshot/snapshot-installation.ts";
import { SnapshotKeeper, type SnapshotKeeperHost } from "../snapshot/snapshot-keeper.ts";
import { type VersionHost, VersionKeeper } from "../upkeep/version-keeper.ts";
import { type EffectsHost, MemberEffects } from "./apply-effects.ts";
import { ApplyLoop } from "./apply-loop.ts";
import { ClaimedEntries } from "./claimed-entries.ts";

interface PipelineHost extends EffectsHost, InstallerHost, SnapshotKeeperHost, VersionHost {
  readonly raft: Pick<MemberRaft, "driver" | "fastElection" | "log" | "pending">;
}

interface PipelineOptions extends Pick<InstallerParts, "events" | "mayRestart" | "replaceState"> {
  /** The consistent index and term of the database that the member starts with. */
  readonly consistent: OpenDatabase["consistent"];
}

export interface ApplyPipeline {
  readonly snapshots: SnapshotKeeper;
  readonly versions: VersionKeeper;
  readonly effects: MemberEffects;
  readonly loop: ApplyLoop;
  readonly installer: SnapshotInstaller;
}

/** Called from the constructor of `Member`, once `member.state` and `member.raft` exist. */
export function createApplyPipeline(member: PipelineHost, parts: MemberParts, options: PipelineOptions): ApplyPipeline {
  const { clock, config, dirs, logger, network, raft } = parts;
  const { consistent, events, mayRestart, replaceState } = options;
  const { driver, fastElection, log, pending } = member.raft;
  const { storage } = raft;

  driver.gate.guard(member.state.backend);
  const snapshots = new SnapshotKeeper(member, storage);
  // This start has left old entries on disk without loading them. A new snapshot shortens the next start, and covers
  // any of those entries that etcd could not read.
  if (raft.hasSkippedEntries) snapshots.force();
  const versions = new VersionKeeper(member, network.requests, snapshots);
  const effects = new MemberEffects(member, { driver, fastElection, log, snapshots, versions });
  const { index, term } = storage.snapshot().metadata!;
  const loop = new ApplyLoop({
    writeStepsMs: config.writeStepsMs,
    clock,
    leaseClock: member.leaseClock,
    logger,
    effects,
    pending,
    state: member.state,
    applied: { index, term, confState: storage.initialState().confState },
    consistentIndex: consistent.index,
    ownLogEnd: { index: storage.lastIndex(), term: Number(storage.term(storage.lastIndex())) },
    claimed: new ClaimedEntries({
      databasePath: dirs.db,
      consistent,
      clusterVersion: member.state.cluster.version,
      lastLogIndex: storage.lastIndex(),
    }),
  });
  const installer = new SnapshotInstaller(member, {
    log,
    loop,
    effects,
    snapshots,
    events,
    environment: parts,
    mayRestart,
    replaceState: (received) => {
      driver.gate.guard(received.backend);
      replaceState(received);
    },
  });
  return { snapshots, versions, effects, loop, installer };
}
