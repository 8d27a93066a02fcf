/**
 * Installs a snapshot from the leader, which replaces this member's whole replicated state (etcd
 * server/etcdserver/server.go, applySnapshot). By then the snapshot is saved and its database is received. No entries
 * are applied during the installation.
 *
 * The order matters. First the old database is retired, which means that it never touches its file's path again. Only
 * then is the new database opened at that path. Every component switches to the new state before any listener is
 * notified of the new applied index.
 */

import { assert } from "../../../base/assert.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { closeAfterFailure } from "../../../base/io/closing.ts";
import { databaseFileName } from "../../disk/snap/format/snapshot-file.ts";
import { NONE, type Snapshot } from "../../raft/types.ts";
import { outlineOf } from "../../state/apply/log-outline.ts";
import { confStateOf } from "../../state/membership/conf-state-json.ts";
import { countV2Keys } from "../../state/membership/v2-keys.ts";
import type { ApplyEffects, ApplyLoop } from "../apply/apply-loop.ts";
import { connectMembers } from "../apply/membership-effects.ts";
import type { StoreEvents } from "../apply/store-events.ts";
import { correctMembers } from "../bootstrap/correct-members.ts";
import { installReceivedDatabase } from "../bootstrap/open-data-dir.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { MemberHost } from "../member-host.ts";
import { type MemberState, type OpenDatabase, openDatabase } from "../member-state.ts";
import type { MemberLog } from "../raft/member-log.ts";
import { warnOfV2Keys } from "../v2-check.ts";
import type { SnapshotKeeper } from "./snapshot-keeper.ts";
import { SnapshotRestart } from "./snapshot-restart.ts";

export type InstallerHost = Pick<
  MemberHost,
  | "appliedIndex"
  | "compactions"
  | "fail"
  | "header"
  | "hub"
  | "logger"
  | "memberId"
  | "metrics"
  | "peers"
  | "snapshotFiles"
  | "state"
>;

export interface InstallerParts {
  readonly log: MemberLog;
  readonly loop: ApplyLoop;
  readonly effects: ApplyEffects;
  readonly snapshots: SnapshotKeeper;
  readonly events: StoreEvents;
  readonly environment: MemberEnvironment;
  /**
   * True if the member's owner starts it again after it stops with {@link SnapshotRestart}. The member stops that way
   * if its memory may be too small for both the old and the new key index.
   */
  readonly mayRestart: boolean;
  /** Builds a new state on the received database, and makes it the member's `state`. */
  replaceState(received: OpenDatabase): void;
}

export class SnapshotInstaller {
  readonly #member: InstallerHost;
  readonly #parts: InstallerParts;
  /** Resolves when the newest installation, and all earlier ones, have finished. */
  #installed = Promise.resolve();
  /** The newest snapshot, until its installation starts. */
  #waiting: Snapshot | undefined;

  constructor(member: InstallerHost, parts: InstallerParts) {
    this.#member = member;
    this.#parts = parts;
  }

  /** Resolves when no snapshot is being installed; never rejects. */
  get idle(): Promise<void> {
    return this.#installed;
  }

  /**
   * Queues the installation after the committed entries that are still being applied, and after any earlier snapshot
   * (perhaps from another leader). A snapshot is skipped if a newer one has arrived by then. That is safe, because Raft
   * returns no entries to apply while the newer snapshot is pending.
   */
  install(snapshot: Snapshot, done: () => void): void {
    if (this.#waiting !== undefined) this.#discard(this.#waiting);
    this.#waiting = snapshot;
    this.#parts.loop.apply([], () => {
      this.#installed = this.#installed
        .then(() => this.#start(snapshot))
        .then(done, (error: unknown) => this.#member.fail(error));
    });
  }

  async #start(snapshot: Snapshot): Promise<void> {
    if (snapshot !== this.#waiting) return;
    this.#waiting = undefined;
    await installSnapshot(this.#member, snapshot, this.#parts);
  }

  /**
   * Removes a skipped snapshot's database at once, or such files would fill the disk of a stalled member. A restart
   * uses the newer snapshot, which is already durable.
   */
  #discard({ metadata }: Snapshot): void {
    const { snapshotFiles, logger } = this.#member;
    const removed = snapshotFiles.databases
      .remove(metadata!.index)
      .catch((error: unknown) => logger.warn("failed to remove orphaned .snap.db file", { error: reasonOf(error) }));
    this.#installed = this.#installed.then(() => removed);
  }
}

async function installSnapshot(member: InstallerHost, snapshot: Snapshot, parts: InstallerParts): Promise<void> {
  const { logger, metrics, state: before } = member;
  const { index, term, confState } = snapshot.metadata!;
  metrics.snapshotApplyInProgress++;
  logger.info("applying snapshot", {
    "current-applied-index": member.appliedIndex,
    "incoming-leader-snapshot-index": index,
  });
  assert(index > member.appliedIndex, "a snapshot is newer than what is applied");
  warnOfV2Keys(logger, countV2Keys(snapshot.data, []));
  await before.backend.retire();
  const state = await reopen(member, snapshot, parts);
  member.header.raftTerm = term;
  parts.events.replace(state.store);
  member.hub.restore();
  parts.loop.restored(state, { index, term, confState: confState ?? confStateOf(state.cluster.members()) });
  parts.snapshots.installed(index);
  parts.log.committed(index);
  connectMembers(member);
  before.lessor.demote();
  member.compactions.moveTo(state.backend);
  before.backend
    .close()
    .catch((error: unknown) => logger.warn("failed to close old backend", { error: reasonOf(error) }));
  if (state.resumedCompaction !== undefined) parts.effects.compactionAccepted(state.resumedCompaction);
  parts.effects.advanced(index);
  metrics.snapshotApplyInProgress--;
  logger.info("applied snapshot", { "incoming-leader-snapshot-index": index });
}

/** Moves the received database over the member's own and opens it. Resolves to the member's new state. */
async function reopen(member: InstallerHost, snapshot: Snapshot, parts: InstallerParts): Promise<MemberState> {
  const { dirs, fileSystem } = parts.environment;
  const metadata = snapshot.metadata!;
  const path = `${dirs.snap}/${databaseFileName(metadata.index)}`;
  const { memory } = member.state;
  if (parts.mayRestart && !memory.hasSpaceBeside(Number.POSITIVE_INFINITY)) {
    const received = await fileSystem.stat(path);
    if (!memory.hasSpaceBeside(received?.size ?? 0)) throw new SnapshotRestart();
  }
  await installReceivedDatabase(fileSystem, dirs, path);
  const database = await openDatabase(parts.environment, false);
  try {
    correctMembers(database, { snapshot: metadata, log: outlineOf(metadata.index, []), commit: metadata.index }, NONE);
    parts.replaceState(database);
  } catch (error) {
    await closeAfterFailure(database.backend);
    throw error;
  }
  return member.state;
}
