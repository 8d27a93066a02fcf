/**
 * One connection of a follower to a member of its source. Nothing is copied before {@link Session.open} has shown that
 * the source continues the copy (ADR 0065).
 */
import { idHex } from "../../base/bytes.ts";
import { parseVersion, versionText } from "../../base/text/semver.ts";
import { RequestField } from "../../core/apply/raft-request.ts";
import { identityConflict, logConflict } from "../../core/follow/source-evidence.ts";
import { loadAccounts, userChanges } from "../../core/follow/user-changes.ts";
import { Pauses } from "../../io/pauses.ts";
import { ClusterVersionSetRequest } from "../../proto/generated/membership.ts";
import { CompactionRequest } from "../../proto/generated/rpc.ts";
import { compareCopy, compareSurvivors } from "./comparison.ts";
import type { CopyState } from "./copy-state.ts";
import { keepDatabase, readDatabase, type SwapParts, swapDatabase } from "./database-swap.ts";
import { SnapshotNeeded, SourceConflict, SourceRefusal } from "./follow-errors.ts";
import { copyLeases } from "./leases.ts";
import { Replay } from "./replay.ts";
import { type Source, unlessCompacted } from "./source.ts";
import type { FoundSource } from "./source-search.ts";

const POLL_MS = 500;
/** An election at the source is no reason for a new connection, which would cost it a hash. */
const POLL_PATIENCE_MS = 10_000;
/** For what a watch does not carry: leases, users, compactions and the version. */
const SURVEY_MS = 10_000;
/** Between two snapshots for the sake of users. */
const USERS_PAUSE_MS = 60_000;
/** Of a store that never had a user or a role. */
const UNUSED_AUTH_REVISION = 1;
/** A watch is stuck if it stays silent although the copy is so old. */
const STUCK_MS = 20_000;

export interface SessionParts extends SwapParts {
  readonly copy: CopyState;
}

export class Session {
  readonly #parts: SessionParts;
  readonly #source: Source;
  readonly #seen: FoundSource["seen"];
  readonly #pauses: Pauses;
  #isClosed = false;
  #usersMs = Number.NEGATIVE_INFINITY;

  /** The source must have been sighted after the copy's last change. */
  constructor(parts: SessionParts, { source, seen }: FoundSource) {
    this.#parts = parts;
    this.#source = source;
    this.#seen = seen;
    this.#pauses = new Pauses(parts.member.clock);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
    this.#pauses.end();
  }

  /** Resolves when the copy is equal to the source at its revision, which may take a snapshot. Rejects with SourceConflict. */
  async open(): Promise<void> {
    const { member, copy } = this.#parts;
    const { clusterId: sourceId, term, surplusMin: surplus } = this.#seen;
    copy.lag.sourceRevision = this.#seen.revision;
    // A restore may have changed users alone, and left their revision as it was.
    const authRevision = logConflict(copy.record, this.#seen) === undefined ? copy.record.authRevision : 0;
    const snapshotReason = copy.hasCopy ? ((await this.#checkSource()) ?? copy.snapshotReason) : "it has no copy yet";
    if (copy.hasCopy && copy.record.phase === "stopped")
      member.logger.warn("the source equals the copy again, so following continues");
    const voters = await this.#source.voters();
    await copy.save({ phase: "following", reason: "", sourceId, term, surplus, authRevision, voters });
    if (snapshotReason === undefined) return;
    await this.#takeSnapshot(snapshotReason);
    await this.#compare();
  }

  /** Resolves to a reason if the copy cannot be continued revision by revision. */
  async #checkSource(): Promise<string | undefined> {
    const { member, copy } = this.#parts;
    const { revision } = member.state.store;
    const { record } = copy;
    const other = identityConflict(record, this.#seen, revision);
    if (other !== undefined) throw new SourceConflict(other);
    if (await this.#source.hasRevision(revision)) {
      await this.#compare();
      return undefined;
    }
    const conflict = record.phase === "stopped" ? record.reason : logConflict(record, this.#seen);
    if (conflict !== undefined) throw new SourceConflict(conflict);
    await compareSurvivors(member, this.#source, this.#seen.revision);
    return `the source has compacted revision ${revision}`;
  }

  async #compare(): Promise<void> {
    const { member, copy } = this.#parts;
    const { revision } = member.state.store;
    const hash = await compareCopy(member, this.#source, revision);
    copy.lastEqual = { revision, hash, timeMs: Math.round(member.clock.wallNow()) };
    member.logger.info("the copy equals the source", { revision, hash: hash ?? "none: keys and values were compared" });
  }

  async #takeSnapshot(reason: string): Promise<void> {
    const { member, copy } = this.#parts;
    const { endpoint } = this.#source;
    const before = member.state.store.revision;
    member.logger.info("taking a snapshot of the source", { endpoint, reason });
    const keptPath = copy.hasCopy ? await keepDatabase(this.#parts) : undefined;
    const chunks = copy.withProgress(this.#source.snapshot(), this.#seen.status.dbSize);
    await swapDatabase(this.#parts, chunks).finally(() => {
      copy.snapshot = undefined;
    });
    const { store, auth } = member.state;
    if (copy.hasCopy && store.revision > before)
      member.logger.warn("the copy has a gap: it continues from a new snapshot", {
        reason,
        "after-revision": before,
        "until-revision": store.revision,
        "previous-copy": keptPath,
      });
    copy.hasCopy = true;
    copy.snapshotReason = undefined;
    copy.snapshotsCopied++;
    await copy.save({ authRevision: auth.revision });
  }

  /** Rejects with the first failure, once nothing of this session runs any more. */
  async run(): Promise<void> {
    const { member, log, copy } = this.#parts;
    const replay = new Replay({
      member,
      log,
      source: this.#source,
      isBehind: () => copy.lagMs > STUCK_MS,
      onCopied: (revisions) => {
        copy.revisionsCopied += revisions;
      },
    });
    const tasks = [replay.run(), this.#poll(), this.#keepUp()];
    try {
      await Promise.race(tasks);
    } finally {
      this.close();
      await Promise.allSettled(tasks);
    }
  }

  async #poll(): Promise<void> {
    const { member, copy } = this.#parts;
    for (let answeredMs = member.clock.now(); !this.#isClosed; await this.#pause(POLL_MS)) {
      const askedMs = member.clock.now();
      const header = await this.#source.header().catch((error: unknown) => {
        if (error instanceof SourceRefusal || member.clock.now() - answeredMs > POLL_PATIENCE_MS) throw error;
      });
      if (header === undefined) continue;
      // A proxy may keep the connection when the cluster behind it changes.
      if (header.clusterId !== this.#seen.clusterId)
        throw new Error(`it now leads to cluster ${idHex(header.clusterId)}`);
      copy.lag.saw(header.revision, askedMs);
      answeredMs = member.clock.now();
    }
  }

  async #keepUp(): Promise<void> {
    const { member, copy } = this.#parts;
    const { clock, config } = member;
    let comparedMs = clock.now();
    let checks: "missing" | "all" = "all";
    for (; !this.#isClosed; await this.#pause(Math.min(SURVEY_MS, config.followCheckIntervalMs))) {
      if (clock.now() - comparedMs >= config.followCheckIntervalMs) {
        await unlessCompacted(this.#compare());
        [comparedMs, checks] = [clock.now(), "all"];
      }
      await copyLeases(this.#parts, this.#source, checks);
      checks = "missing";
      if ((await this.#hasOtherUsers()) && clock.now() - this.#usersMs >= USERS_PAUSE_MS) await this.#copyUsers();
      await this.#copyCompaction();
      const { clusterId, term, surplusMin: surplus, status } = await this.#source.sighting();
      if (clusterId === this.#seen.clusterId) await copy.save({ term, surplus, voters: await this.#source.voters() });
      await this.#copyVersion(status.version.startsWith("3.5.") ? "3.5.0" : status.storageVersion);
    }
  }

  #pause(ms: number): Promise<void> | undefined {
    return this.#isClosed ? undefined : this.#pauses.wait(ms);
  }

  /** For a promotion: makes leases and users equal to those of a quiet source, and relies on no earlier comparison. */
  async copyLeasesAndUsers(): Promise<void> {
    if (!(await copyLeases(this.#parts, this.#source, "all"))) throw new SnapshotNeeded("a lease has another TTL");
    if ((await this.#hasOtherUsers()) || this.#parts.copy.record.authRevision > UNUSED_AUTH_REVISION)
      await this.#copyUsers();
  }

  async #hasOtherUsers(): Promise<boolean> {
    const { member, copy } = this.#parts;
    const { enabled, authRevision } = await this.#source.authStatus();
    return enabled !== member.state.auth.enabled || authRevision !== copy.record.authRevision;
  }

  /** Only a snapshot has password hashes. Their changes become entries, so the copy keeps its history. */
  async #copyUsers(): Promise<void> {
    const { member, log, copy } = this.#parts;
    this.#usersMs = member.clock.now();
    const wanted = await readDatabase(this.#parts, this.#source.snapshot(), loadAccounts);
    const changes = (): ReturnType<typeof userChanges> => userChanges(loadAccounts(member.state.backend), wanted);
    await log
      .write(changes)
      .catch((error: unknown) => member.logger.warn("failed to copy users", { error: String(error) }));
    if (changes().length > 0) throw new SnapshotNeeded("its users cannot be copied one by one");
    await copy.save({ authRevision: wanted.revision });
    member.logger.info("copied the users and roles of the source");
  }

  /** With --auto-compaction-retention, the member decides by itself. */
  async #copyCompaction(): Promise<void> {
    const { member, log } = this.#parts;
    const { store } = member.state;
    let [gone, revision] = [Math.max(1, store.compactRevision), store.revision];
    if (member.config.autoCompaction !== undefined || (await this.#source.hasRevision(gone))) return;
    while (revision - gone > 1) {
      const middle = Math.floor((gone + revision) / 2);
      if (await this.#source.hasRevision(middle)) revision = middle;
      else gone = middle;
    }
    const request = { field: RequestField.Compaction, bytes: CompactionRequest.encode({ revision }) };
    await log.write(() => (revision > store.compactRevision ? [request] : []));
  }

  /** The copy has the source's version, also after a downgrade, so that the source's release can open it. */
  async #copyVersion(storageVersion: string): Promise<void> {
    const { member, log } = this.#parts;
    const [own, theirs] = [member.state.cluster.version, parseVersion(storageVersion)];
    if (theirs === undefined || (own !== undefined && versionText(own) === versionText(theirs))) return;
    const bytes = ClusterVersionSetRequest.encode({ ver: versionText(theirs) });
    await log.write(() => [{ field: RequestField.ClusterVersionSet, bytes }]);
  }
}
