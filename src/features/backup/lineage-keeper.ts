/**
 * Maintains the archive's lineage, which records which backup history continues which (ADR 0055). This class records
 * the origin of a new backup history, saves the current one's ID in the data directory, and reports when a restore
 * would not produce this cluster's data.
 */

import type { FileSystem } from "../../base/io/file-system.ts";
import { changing, reading } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { loadConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { revisionKey } from "../../etcd/state/mvcc/revision-key.ts";
import { newHistoryId, type Point } from "../../recovery/backup/archive/object-names.ts";
import { lineageOf, withTwins } from "../../recovery/backup/lineage/lineage.ts";
import {
  type Comparison,
  duplicateNote,
  inferredNote,
  originNote,
  sameLogNote,
} from "../../recovery/backup/lineage/new-notes.ts";
import { type Note, newNoteName } from "../../recovery/backup/lineage/note.ts";
import { addressesOf, loadOrigin, type Origin, saveOrigin } from "../../recovery/backup/lineage/origin.ts";
import type { Outline } from "../../recovery/backup/lineage/outline.ts";
import type { BackupParts } from "./backup-parts.ts";
import type { HistoryTracker } from "./history-tracker.ts";

/** While nothing changes, the delay between lineage checks doubles, up to this multiple of `surveyMs`. */
const CHECK_SURVEYS_MAX = 10;
/**
 * The higher limit for a member that is not the shipper. The shipper checks too, and each check lists every backup
 * history.
 */
const FOLLOWER_CHECK_SURVEYS_MAX = 120;

export class LineageKeeper {
  /**
   * The IDs of the other backup histories that no other history continues or replaces, as of the last check. While
   * there is one, a restore without --history fails or produces other data.
   */
  rivals: readonly string[] = [];
  readonly #parts: BackupParts;
  readonly #tracker: HistoryTracker;
  readonly #fileSystem: FileSystem;
  /** How this member started, as inferred from its database before it applied any entry. */
  readonly #start: "founder" | "joiner" | "restored" | "restarted";
  #origin: { readonly value: Origin | undefined } | undefined;
  /**
   * The ID of a new backup history whose origin note (the archive object that says where its data came from) is stored,
   * but whose first segment may not be yet.
   */
  #begun: string | undefined;
  /** The ID of a new backup history, until {@link confirm} has checked for duplicates of it. */
  #unconfirmed: string | undefined;
  #checked: { readonly history: string; readonly atMs: number; readonly surveys: number } | undefined;
  #isChecking = false;

  constructor(parts: BackupParts, tracker: HistoryTracker, fileSystem: FileSystem) {
    const { state, config } = parts.member;
    const { index, term } = loadConsistentIndex(state.backend);
    this.#parts = parts;
    this.#tracker = tracker;
    this.#fileSystem = fileSystem;
    if (index === 0) this.#start = config.initialClusterState === "new" ? "founder" : "joiner";
    // No leader ever has term 1, so keys in a database at term 1 can only come from a restore.
    else this.#start = term === 1 && state.store.revision > 1 ? "restored" : "restarted";
  }

  /**
   * Returns the origin of this member's data, and saves it if it is new. Call this before accessing the backup store: a
   * cluster must record that it started empty even if the store is unreachable for a long time.
   */
  async origin(): Promise<Origin | undefined> {
    if (this.#origin !== undefined) return this.#origin.value;
    const hasData = this.#start === "restored" || this.#start === "restarted";
    const value = hasData ? await loadOrigin(this.#fileSystem, this.#parts.member.config.dataDir) : undefined;
    if (this.#parts.member.features.source !== undefined && value === undefined)
      return await this.#remember({ kind: "copy" });
    if (this.#start === "founder") return await this.#remember({ kind: "empty" });
    if (this.#start === "restored" && value === undefined) return await this.#remember({ kind: "snapshot" });
    this.#origin = { value };
    return value;
  }

  /**
   * Saves the origin in the data directory. A failure, such as a full disk, must not stop the backup. The origin is
   * then kept only in memory.
   */
  async #remember(origin: Origin): Promise<Origin> {
    const { member, failures } = this.#parts;
    this.#origin = { value: origin };
    await failures.attempt("record the origin", () => saveOrigin(this.#fileSystem, member.config.dataDir, origin));
    return origin;
  }

  /** Creates a backup history that starts at `point`: stores its origin note and returns its ID. */
  async beginHistory(point: Point): Promise<string> {
    const { member, writer } = this.#parts;
    const outlines = await writer.outlines();
    if (this.#begun !== undefined && this.#begun > (outlines.at(-1)?.id ?? "")) return this.#begun;
    const history = newHistoryId(member.clusterId, "log", point.timeMs, member.random, outlines.at(-1)?.id);
    const note = originNote(outlines, {
      clusterId: member.clusterId.toString(16),
      kind: "log",
      point,
      origin: await this.origin(),
      addresses: addressesOf(member.state.cluster.members()),
      isForced: member.config.forceNewCluster,
      comparisons: await this.#compare(outlines),
    });
    // A restore raises the revision with an entry that has no value, which no write leaves.
    const isUnwritten = member.state.backend.get(Bucket.Key, revisionKey(point.revision, 0))?.length === 0;
    if (note !== undefined)
      await this.#put(history, isUnwritten ? { ...note, restoredRevision: point.revision } : note);
    this.#begun = history;
    this.#unconfirmed = history;
    return history;
  }

  /**
   * Call this between a new backup history's first segment and its first base. If two members start backup histories
   * concurrently, at least one sees the other's here, however slow the store is, and records that both hold the same
   * log.
   */
  async confirm(history: string): Promise<void> {
    if (this.#unconfirmed !== history) return;
    const { writer, writerId } = this.#parts;
    const outlines = await writer.outlines();
    const others = outlines.filter(({ id }) => id !== history && !this.#tracker.isRejected(id));
    const comparisons = await this.#compare(others);
    const copies = others.flatMap(({ id, tip }) =>
      comparisons.get(id) === "same" ? { history: id, writer: tip!.writer } : [],
    );
    if (copies.length > 0)
      await this.#put(history, sameLogNote(lineageOf(outlines), [{ history, writer: writerId }, ...copies]));
    this.#unconfirmed = undefined;
  }

  async #compare(outlines: readonly Outline[]): Promise<Map<string, Comparison>> {
    const comparisons = new Map<string, Comparison>();
    for (const { id, clusterId, tip } of outlines)
      if (tip !== undefined && clusterId === this.#parts.member.clusterId.toString(16))
        comparisons.set(id, await this.#tracker.compare(tip));
    return comparisons;
  }

  #put(history: string, note: Note): Promise<void> {
    return this.#parts.writer.putNote(history, newNoteName(note, this.#parts.member.random), note);
  }

  /** Makes the next lineage check due. Call this when the archive may have been swapped, as after a late mount. */
  checkSoon(): void {
    this.#checked = undefined;
  }

  /**
   * Starts a lineage check in the background if one is due. A switch to another backup history makes it due
   * immediately.
   */
  async maintain(isFollowing: boolean): Promise<void> {
    const { member, failures, tuning } = this.#parts;
    const history = this.#tracker.tip?.history;
    if (history === undefined) return;
    const origin = await this.origin();
    const url = member.config.backupUrl === "" ? undefined : absoluteArchiveUrl(member.config.backupUrl);
    if (origin?.kind !== "history" || origin.history !== history || origin.url !== url)
      await this.#remember({ kind: "history", history, url });
    const surveysMax = isFollowing ? FOLLOWER_CHECK_SURVEYS_MAX : CHECK_SURVEYS_MAX;
    const { atMs = 0, surveys = 0 } = this.#checked ?? {};
    const dueMs = atMs + Math.min(surveys, surveysMax) * tuning.surveyMs;
    if (this.#isChecking || (this.#checked?.history === history && member.clock.now() < dueMs)) return;
    this.#isChecking = true;
    void failures
      .attempt("compare the histories", () => this.#check(history))
      .then(() => {
        this.#isChecking = false;
      });
  }

  async #check(history: string): Promise<void> {
    const { member, writer } = this.#parts;
    const surveys =
      this.#checked?.history === history ? Math.min(2 * this.#checked.surveys, FOLLOWER_CHECK_SURVEYS_MAX) : 1;
    this.#checked = { history, surveys: 1, atMs: member.clock.now() };
    const outlines = await writer.outlines(history);
    const lineage = lineageOf(outlines, [history]);
    const inferred = inferredNote(lineage, history);
    if (inferred !== undefined) await this.#put(history, inferred);
    const own = withTwins(lineage, history);
    const others = outlines.filter(({ id }) => lineage.heads.includes(id) && !own.includes(id));
    const comparisons = await this.#compare(others);
    // Members that started backup histories concurrently all move to the newest one, which then supersedes the others.
    const duplicates = others.filter(({ id }) => comparisons.get(id) === "same");
    const reachedIndex = outlines.find(({ id }) => id === history)?.end.index ?? 0;
    const contained = duplicates.filter(({ id, end }) => id < history && end.index <= reachedIndex);
    if (contained.length > 0 && own.some((id) => lineage.heads.includes(id)))
      await this.#put(history, duplicateNote(lineage, contained));
    this.#report(
      history,
      others.filter((each) => !duplicates.includes(each)),
    );
    if (others.length === 0) this.#checked = { history, surveys, atMs: member.clock.now() };
  }

  #report(history: string, rivals: readonly Outline[]): void {
    const { logger, config } = this.#parts.member;
    const before = this.rivals;
    this.rivals = rivals.map(({ id }) => id);
    if (this.rivals.join() === before.join()) return;
    if (rivals.length === 0) {
      logger.info("the backup's newest state is this cluster's again", { history });
      return;
    }
    logger.error("this cluster does not continue the other data in its backup: it may have lost its own", {
      history,
      revision: this.#tracker.tip?.revision,
      "other-histories": rivals.map(({ id, end }) => `${id} (until revision ${end.revision})`),
      "to-compare": shellCommand(reading`etcdutl backup list ${absoluteArchiveUrl(config.backupUrl)}`),
      "to-keep-this-data": shellCommand(
        changing`etcdutl backup choose ${absoluteArchiveUrl(config.backupUrl)} --history=${history}`,
      ),
    });
  }
}
