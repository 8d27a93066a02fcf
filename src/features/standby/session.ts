/**
 * One connection from a standby to a member of its source cluster. Nothing is copied until {@link Session.open} has
 * verified that the source's data is a continuation of the copy (ADR 0065).
 */

import { Pauses } from "../../base/io/pauses.ts";
import { ClusterVersionSetRequest } from "../../base/proto/generated/membership.ts";
import { CompactionRequest } from "../../base/proto/generated/rpc.ts";
import { parseVersion, versionText } from "../../base/text/semver.ts";
import { RequestField } from "../../etcd/state/apply/raft-request.ts";
import type { BackendReader } from "../../etcd/state/mvcc/backend.ts";
import { GrpcError } from "../../wire/client/grpc-error.ts";
import { StreamEnded } from "../../wire/client/response-body.ts";
import { sourceAccessLevel } from "../../wire/tls/standby-access.ts";
import { AccountCopy } from "./account-copy.ts";
import { checkSnapshot, compareCopy, countGoneKeys } from "./comparison.ts";
import type { CopyState } from "./copy-state.ts";
import { keepDatabase, keptBytes, type SwapParts, swapDatabase } from "./database-swap.ts";
import { EarlyEvents } from "./early-events.ts";
import { SnapshotNeeded, SourceChanged, SourceConflict, SourceRefusal } from "./follow-errors.ts";
import { copyLeases } from "./leases.ts";
import { Replay } from "./replay.ts";
import { identityConflict, logConflict } from "./rules/source-evidence.ts";
import type { Source } from "./source.ts";
import type { SourceRoster } from "./source-roster.ts";
import type { FoundSource } from "./source-search.ts";

const POLL_MS = 500;
/** The interval for reading the auth revision while a session opens. Each read passes through the source's log. */
const OPENING_POLL_MS = 1000;
/**
 * How long polls may fail before the session is closed. This outlasts an election, because a new session would make the
 * source compute a hash.
 */
const POLL_FAILURE_MS_MAX = 10_000;
/** The interval for copying what a watch does not report: leases, compactions and the cluster version. */
const METADATA_INTERVAL_MS = 10_000;
/**
 * The interval for reading the source's member list. A single-member cluster can move to another member within seconds.
 */
const MEMBERS_MS = 1000;
/**
 * The maximum number of attempts at a snapshot that times out. Each attempt may get a longer deadline than the previous
 * one.
 */
const SNAPSHOT_ATTEMPTS_MAX = 8;

export interface SessionParts extends SwapParts {
  readonly copy: CopyState;
  readonly roster: SourceRoster;
}

export class Session {
  readonly #parts: SessionParts;
  readonly #source: Source;
  readonly #seen: FoundSource["seen"];
  readonly #pauses: Pauses;
  readonly #accounts: AccountCopy;
  #isClosed = false;
  #early: EarlyEvents | undefined = undefined;
  #comparedMs = Number.NEGATIVE_INFINITY;

  /** `seen`, the source's status, must have been read after the copy's last change. */
  constructor(parts: SessionParts, { source, seen }: FoundSource) {
    this.#parts = parts;
    this.#source = source;
    this.#seen = seen;
    this.#pauses = new Pauses(parts.member.clock);
    this.#accounts = new AccountCopy(parts, source);
  }

  close(): void {
    this.#isClosed = true;
    this.#source.close();
    this.#pauses.end();
  }

  /**
   * Resolves once the copy equals the source at the copy's revision, taking a snapshot if needed. Rejects with
   * SourceConflict.
   */
  async open(): Promise<void> {
    // This may take minutes, in which the copy's users must not change yet. But a changed password must be noticed.
    const { member } = this.#parts;
    const readAuthStatus = (): void => void this.#source.authStatus().catch(() => undefined);
    const timer = member.state.auth.enabled ? member.clock.setRepeating(OPENING_POLL_MS, readAuthStatus) : undefined;
    await this.#open().finally(() => timer?.cancel());
  }

  async #open(): Promise<void> {
    const { member, copy, roster } = this.#parts;
    const { clusterId: sourceId, term, surplusMin: surplus } = this.#seen;
    copy.lag.sourceRevision = this.#seen.revision;
    // If the source may have been restored, copy the users again: a restore can change users and keep the auth
    // revision.
    const authRevision = logConflict(copy.record, this.#seen) === undefined ? copy.record.authRevision : 0;
    const snapshotReason = copy.hasCopy ? ((await this.#checkSource()) ?? copy.snapshotReason) : "it has no copy yet";
    if (copy.hasCopy && copy.record.phase === "stopped")
      member.logger.warn("the source equals the copy again, so following continues");
    const accessLevel = sourceAccessLevel(member.config);
    await copy.save({ phase: "following", reason: "", sourceId, term, surplus, authRevision, accessLevel });
    await roster.read(this.#source);
    if (snapshotReason !== undefined) await this.#takeSnapshot(snapshotReason);
  }

  /**
   * Checks that the source's data is a continuation of the copy. Resolves to the reason if a snapshot is needed, or to
   * undefined if the standby can catch up by watching.
   */
  async #checkSource(): Promise<string | undefined> {
    const { member, copy, roster } = this.#parts;
    const { revision } = member.state.store;
    const { record } = copy;
    const other = identityConflict(record, this.#seen, revision);
    if (other !== undefined) throw new SourceConflict(other);
    // Record the source's members first, because the comparison may take long or wait for the read budget.
    if (record.sourceId !== 0n) await roster.read(this.#source);
    const conflict = record.phase === "stopped" ? record.reason : logConflict(record, this.#seen);
    const isComparable = conflict === undefined || (await this.#source.hasRevision(revision));
    if (isComparable && (await this.#compare())) {
      const behind = `the copy is ${this.#seen.revision - revision} revisions behind`;
      return this.#source.prefersSnapshot(revision) ? `${behind}, and a snapshot costs the source less` : undefined;
    }
    if (conflict !== undefined) throw new SourceConflict(conflict);
    return `the source has compacted revision ${revision}`;
  }

  /** Compares the copy with the source. Resolves to false if the source has compacted the copy's revision. */
  async #compare(): Promise<boolean> {
    const { member, copy } = this.#parts;
    const { revision } = member.state.store;
    const comparison = await compareCopy(member, this.#source, revision);
    this.#comparedMs = member.clock.now();
    if (comparison.kind === "compacted") return false;
    const { hash } = comparison;
    copy.lastEqual = { revision, hash, timeMs: Math.round(member.clock.wallNow()) };
    member.logger.info("the copy equals the source", { revision, hash: hash ?? "none: keys and values were compared" });
    return true;
  }

  async #takeSnapshot(reason: string): Promise<void> {
    const { member, copy } = this.#parts;
    const source = this.#source;
    const { store: replaced } = member.state;
    const before = replaced.revision;
    const check = copy.hasCopy ? (snapshot: BackendReader) => checkSnapshot(member, snapshot) : undefined;
    await source.untilSnapshotIsAllowed(copy.hasCopy ? await keptBytes(this.#parts) : 0);
    // Save the standby's current database to a file before the snapshot replaces it. That file's path is logged before
    // the replacement as well as after it: a member that is short of memory restarts to open the snapshot, and would
    // not reach the later message.
    const kept = copy.hasCopy ? { "previous-copy": await keepDatabase(this.#parts) } : {};
    await this.#retryIfTooSlow(async () => {
      this.#early?.close();
      const sizeBytes = await source.untilSnapshotIsAllowed(0);
      member.logger.info("taking a snapshot of the source", { endpoint: source.endpoint, reason, ...kept });
      this.#early = new EarlyEvents(source, (await source.header()).revision + 1);
      await swapDatabase(this.#parts, copy.withProgress(source.snapshot(), sizeBytes), { check }).finally(() => {
        copy.snapshot = undefined;
      });
    });
    this.#comparedMs = Number.NEGATIVE_INFINITY;
    const { store, auth } = member.state;
    if (copy.hasCopy && store.revision > before)
      member.logger.warn("the copy has a gap: it continues from a new snapshot", {
        reason,
        "after-revision": before,
        "until-revision": store.revision,
        "keys-gone": await countGoneKeys(member, replaced),
        ...kept,
      });
    copy.hasCopy = true;
    copy.snapshotReason = undefined;
    copy.snapshotsCopied++;
    await copy.save({ authRevision: auth.revision });
  }

  /**
   * Retries a snapshot that timed out, within this session. A new session would have to compare the copy again first.
   */
  async #retryIfTooSlow(takeSnapshot: () => Promise<void>): Promise<void> {
    for (let attempt = 1; ; attempt++)
      try {
        return await takeSnapshot();
      } catch (error) {
        if (!(error instanceof StreamEnded) || attempt === SNAPSHOT_ATTEMPTS_MAX) throw error;
        this.#parts.member.logger.warn("a snapshot was too slow; trying again", { error: error.message });
      }
  }

  /** Copies changes until a task fails. Rejects with the first error, after all tasks of this session have finished. */
  async run(): Promise<void> {
    const { member, log, copy } = this.#parts;
    // Apply the revocations that were missed before the keys that were missed.
    await this.#accounts.check();
    const next = member.state.store.revision + 1;
    // The watch events that were buffered during the snapshot are usable only if they leave no gap after it. They may
    // start too late if a load balancer sent the snapshot request to a lagging member.
    const early = this.#early !== undefined && this.#early.startRevision <= next ? this.#early : undefined;
    if (early === undefined) this.#early?.close();
    const replay = new Replay({
      member,
      log,
      source: this.#source,
      events: early?.take() ?? this.#source.events(next, "copy"),
      onCopied: (revisions) => {
        copy.revisionsCopied += revisions;
      },
    });
    const tasks = [replay.run(), this.#poll(), this.#copyMetadata(), this.#followMembers(), this.#followAccounts()];
    try {
      await Promise.race(tasks);
    } finally {
      this.close();
      await Promise.allSettled(tasks);
    }
  }

  async #poll(): Promise<void> {
    const { member, copy } = this.#parts;
    for (let respondedMs = member.clock.now(); !this.#isClosed; await this.#pause(POLL_MS)) {
      const sentMs = member.clock.now();
      const header = await this.#source.header().catch((error: unknown) => {
        const isFinal = error instanceof SourceRefusal || error instanceof SourceChanged;
        if (isFinal || member.clock.now() - respondedMs > POLL_FAILURE_MS_MAX) throw error;
      });
      if (header === undefined) continue;
      copy.lag.saw(header.revision, sentMs);
      respondedMs = member.clock.now();
    }
  }

  async #followMembers(): Promise<void> {
    const { roster } = this.#parts;
    for (; !this.#isClosed; await this.#pause(MEMBERS_MS)) {
      // Ignore gRPC errors here. `#poll()` decides when the source has been unresponsive for too long.
      await roster.read(this.#source).catch((error: unknown) => {
        if (!(error instanceof GrpcError)) throw error;
      });
      roster.visit();
    }
  }

  async #followAccounts(): Promise<void> {
    for (await this.#pause(POLL_MS); !this.#isClosed; await this.#pause(POLL_MS)) await this.#accounts.check();
  }

  async #copyMetadata(): Promise<void> {
    const { member, copy } = this.#parts;
    const { clock, config } = member;
    const source = this.#source;
    let checks: "missing" | "all" = "all";
    const intervalMs = Math.min(METADATA_INTERVAL_MS, config.followCheckIntervalMs);
    for (let dueMs = clock.now(); !this.#isClosed; await this.#pause(Math.min(POLL_MS, intervalMs))) {
      // Copy users before comparing hashes. Both need the read budget, and the comparison could otherwise use it up
      // every time.
      await this.#accounts.copyIfChanged();
      if (clock.now() < dueMs) continue;
      const isDue = clock.now() - this.#comparedMs >= config.followCheckIntervalMs;
      const isAllowed = isDue && (await source.obstacleToRoutine("hash")) === undefined;
      // If the source has compacted the revision, it cannot hash it, and the comparison would read all keys for
      // nothing.
      if (isAllowed && (await source.hasRevision(copy.revision))) {
        await this.#compare();
        checks = "all";
      }
      await copyLeases(this.#parts, source, checks);
      checks = "missing";
      await this.#copyCompaction();
      const { term, surplusMin: surplus, status } = await source.confirm();
      await copy.save({ term, surplus });
      await this.#copyVersion(status.version.startsWith("3.5.") ? "3.5.0" : status.storageVersion);
      dueMs = clock.now() + intervalMs;
    }
  }

  #pause(ms: number): Promise<void> | undefined {
    return this.#isClosed ? undefined : this.#pauses.wait(ms);
  }

  /**
   * Makes leases and users equal to those of a source that takes no writes, before the standby is promoted. Relies on
   * no earlier comparison.
   */
  async copyLeasesAndUsers(): Promise<void> {
    if (!(await copyLeases(this.#parts, this.#source, "all"))) throw new SnapshotNeeded("a lease has another TTL");
    await this.#retryIfTooSlow(() => this.#accounts.copyUnlessUnused());
  }

  /**
   * Compacts the copy at the source's compaction revision, found by binary search. With --auto-compaction-retention,
   * the standby compacts on its own schedule instead.
   */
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
    await this.#source.confirm();
    const request = { field: RequestField.Compaction, bytes: CompactionRequest.encode({ revision }) };
    await log.write(() => (revision > store.compactRevision ? [request] : []));
  }

  /**
   * Sets the copy's cluster version to the source's, even after a downgrade, so that the source's release can open the
   * copy.
   */
  async #copyVersion(storageVersion: string): Promise<void> {
    const { member, log } = this.#parts;
    const [own, theirs] = [member.state.cluster.version, parseVersion(storageVersion)];
    if (theirs === undefined || (own !== undefined && versionText(own) === versionText(theirs))) return;
    const bytes = ClusterVersionSetRequest.encode({ ver: versionText(theirs) });
    await log.write(() => [{ field: RequestField.ClusterVersionSet, bytes }]);
  }
}
