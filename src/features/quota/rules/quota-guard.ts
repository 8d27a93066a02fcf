/**
 * The quota guard. When the database reaches its quota, the guard rejects writes to the "culprits", the resources (key
 * prefixes) that filled it. All other resources can still write into the "reserve", extra space above the quota.
 * DIVERGES: etcd raises NOSPACE, which rejects every write (ADR 0058).
 *
 * A write that fits below the quota is never rejected, as in etcd. A "restriction" starts with the first write that
 * does not fit, and lasts until the data is below the quota again. It is local to this member, and is stored in neither
 * the Raft log nor the database.
 */
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { countedBytes } from "../../../etcd/state/apply/quota-cost.ts";
import type { Store } from "../../../etcd/state/mvcc/store.ts";
import { COMPACT_REV_KEY } from "../../../etcd/state/usage/resource-prefix.ts";
import type { Resource } from "../../../etcd/state/usage/resource-usage.ts";
import { type Blame, blameAtQuota, blames, isRegrouped, lists, widenBlame } from "./blame.ts";
import { CleanupAllowance } from "./cleanup-allowance.ts";
import type { Growth } from "./culprits.ts";
import type { KeyUpdate } from "./key-update.ts";
import { ALARM_MS_MIN, isWellBelowQuota, type SpaceUsage } from "./space-policy.ts";
import type { UsageTrend } from "./usage-trend.ts";

/**
 * Between the periodic calls of `review`, the culprits are also recomputed whenever the store grows by this share of
 * the reserve.
 */
const REVIEW_RESERVE_SHARE = 1 / 16;
/** Once the file has reached half the quota, one commit of a compaction may copy at most this share of the reserve. */
const COMPACTION_RESERVE_SHARE = 1 / 16;
const UNCOMMITTED_RESERVE_SHARE = 1 / 8;

export interface GuardSettings {
  readonly mode: "kubernetes" | "always";
  readonly quotaBytes: number;
  readonly reserveBytes: number;
}

/** Facts about the disk and the other members, which the server supplies. */
export interface GuardConditions {
  /** How many bytes the file can grow beyond the quota, given the free disk space. */
  readonly diskBytes: number;
  /**
   * True if another member may be stock etcd. It would raise NOSPACE at the quota and never clear it, so the reserve is
   * not used.
   */
  readonly hasForeignMember: boolean;
}

interface Restriction {
  /**
   * The time when the restriction started, or when a write last failed to fit although the file was below the quota.
   */
  sinceMs: number;
  blame: Blame;
  readonly allowance: CleanupAllowance;
  reviewedBytes: number;
  /**
   * How many entries of `KeyLayout.deepRoots` were known when the culprits were last checked. Each is a Kubernetes API
   * server's key prefix, and a new one can split a resource into several.
   */
  deepRoots: number;
  /** The peak file size and stored bytes since the file last shrank. */
  peak: { readonly sizeBytes: number; readonly storedBytes: number };
}

export class QuotaGuard {
  conditions: GuardConditions = { diskBytes: Number.POSITIVE_INFINITY, hasForeignMember: false };
  refusedWrites = 0;
  readonly #store: Store;
  readonly #trend: UsageTrend;
  readonly #settings: GuardSettings;
  #restriction: Restriction | undefined = undefined;

  constructor(store: Store, trend: UsageTrend, settings: GuardSettings) {
    this.#store = store;
    this.#trend = trend;
    this.#settings = settings;
  }

  /** Whether the guard is enabled for this cluster: the mode is "always", or the store holds Kubernetes data. */
  get applies(): boolean {
    const { index, usage } = this.#store;
    return (
      this.#settings.mode === "always" || usage.layout.roots.size > 0 || index.get(COMPACT_REV_KEY)?.isLive === true
    );
  }

  /** The usable space above the quota, in bytes. 0 while the guard is off. */
  get reserveBytes(): number {
    const { diskBytes, hasForeignMember } = this.conditions;
    return this.applies && !hasForeignMember ? Math.max(0, Math.min(this.#settings.reserveBytes, diskBytes)) : 0;
  }

  get isRestricting(): boolean {
    return this.#restriction !== undefined;
  }

  /** The current list of culprits, or undefined if there is no restriction. Every change produces a new object. */
  get blame(): Blame | undefined {
    return this.#restriction?.blame;
  }

  /**
   * The culprits, largest first. Writes of Kubernetes events are always rejected, but events are listed only if they
   * are a culprit.
   */
  get culprits(): Resource[] {
    const { blame } = this;
    if (blame === undefined) return [];
    const all = this.#store.usage.resources();
    return all.filter(({ prefix }) => blames(blame, prefix)).sort((a, b) => b.storedBytes - a.storedBytes);
  }

  /** Whether the resource is a culprit only because of its size, without this member having seen it grow. */
  blamesBySize({ prefix }: Resource): boolean {
    return lists(this.blame?.large ?? [], prefix);
  }

  /**
   * Resumes the restriction from before a restart or a snapshot, unless the file is well below the quota or the quota
   * was raised.
   */
  resume(blame: Blame, nowMs: number): void {
    const sizeBytes = countedBytes(this.#store.backend);
    const { quotaBytes } = this.#settings;
    // Resume even if the file is just below the quota, because replaying the Raft log may grow it beyond the quota.
    if (isWellBelowQuota({ sizeBytes, quotaBytes }) || (quotaBytes > blame.quotaBytes && !this.exceedsQuota(0))) return;
    this.#restrict(blame, nowMs);
    if (blame.knowsDeepRoots !== true) this.#restriction!.deepRoots = 0;
    this.#followLayout(this.#restriction!);
  }

  /** The figures that the defragmentation policy needs during a restriction. Undefined if there is no restriction. */
  get restrictedSpace(): SpaceUsage["restriction"] {
    if (this.#restriction === undefined) return undefined;
    const { backend, usage } = this.#store;
    const { sizeBytes, storedBytes } = this.#restriction.peak;
    // Estimate the defragmented size also from the drop in stored bytes, because a compaction may leave pages half
    // empty without freeing any.
    const packedBytes = Math.min(backend.dataBytes, (sizeBytes * usage.storedBytes) / Math.max(1, storedBytes));
    return { packedBytes, reserveBytes: this.reserveBytes };
  }

  /** Whether a write fits within the quota plus the reserve. */
  hasSpace(costBytes: number): boolean {
    const { reserveBytes } = this;
    return reserveBytes > 0 && countedBytes(this.#store.backend) + costBytes < this.#settings.quotaBytes + reserveBytes;
  }

  /**
   * Whether a write would raise the NOSPACE alarm if there were no guard. The file grows only at the next commit, so
   * this is also true if the stored data is already far above the quota.
   */
  exceedsQuota(costBytes: number): boolean {
    const { quotaBytes, reserveBytes } = this.#settings;
    if (countedBytes(this.#store.backend) + costBytes >= quotaBytes) return true;
    return this.#store.usage.storedBytes >= quotaBytes + UNCOMMITTED_RESERVE_SHARE * reserveBytes;
  }

  /** Starts or ends the restriction, or adds culprits to it. Call it every few seconds. */
  review(nowMs: number): void {
    this.prepare(0, nowMs);
    const { sizeBytes } = this.#store.backend;
    const { quotaBytes } = this.#settings;
    const spanBytes = sizeBytes < quotaBytes / 2 ? 0 : COMPACTION_RESERVE_SHARE * this.reserveBytes;
    this.#store.compactionSpanBytes = spanBytes || Number.POSITIVE_INFINITY;
    const restriction = this.#restriction;
    if (restriction === undefined) return;
    if (!this.exceedsQuota(0) && nowMs - restriction.sinceMs >= ALARM_MS_MIN) this.#restriction = undefined;
    else this.#widen(restriction);
  }

  /** Updates the restriction for a write of `costBytes`. Call it before {@link refuses} or {@link refusal}. */
  prepare(costBytes: number, nowMs: number): void {
    const { usage } = this.#store;
    const { reserveBytes } = this;
    const restriction = this.#restriction;
    if (restriction !== undefined) {
      this.#followLayout(restriction);
      if (this.exceedsQuota(costBytes) && !this.exceedsQuota(0)) restriction.sinceMs = nowMs;
    }
    if (reserveBytes === 0) this.#restriction = undefined;
    else if (restriction === undefined) {
      if (this.exceedsQuota(costBytes)) this.#restrict(blameAtQuota(usage.resources(), this.#growth()), nowMs);
    } else if (usage.storedBytes - restriction.reviewedBytes >= REVIEW_RESERVE_SHARE * reserveBytes)
      this.#widen(restriction);
  }

  /** Whether the current restriction forbids a write of `costBytes` to this key's resource. */
  refuses(key: string, costBytes: number): boolean {
    if (this.#restriction === undefined || key === COMPACT_REV_KEY || !this.exceedsQuota(costBytes)) return false;
    const { layout } = this.#store.usage;
    const prefix = key.slice(0, layout.prefixLength(key));
    if (layout.roleOf(prefix) === "events") return true;
    const resource = this.#store.usage.resourceOf(key);
    return blames(this.#restriction.blame, resource === undefined ? prefix : resource.prefix);
  }

  /** Returns the reason for rejecting a write with these puts, or undefined if it is admitted. */
  refusal(updates: readonly KeyUpdate[], costBytes: number): string | undefined {
    const { backend, usage, revision, compactRevision } = this.#store;
    const { quotaBytes } = this.#settings;
    const { reserveBytes } = this;
    const usedBytes = Math.max(backend.dataBytes, usage.storedBytes) - quotaBytes;
    const reserve = { reserveBytes, usedBytes, revision, compactRevision };
    // An update that is admitted because it helps to delete a Kubernetes object ({@link CleanupAllowance}) must fit in
    // the reserve, so that it never raises the alarm.
    const fits = this.hasSpace(costBytes);
    const refused = updates.find(
      (update) => this.refuses(update.key, costBytes) && !(fits && this.#restriction!.allowance.take(update, reserve)),
    );
    if (refused === undefined) return undefined;
    this.refusedWrites++;
    const resource = this.#store.usage.resourceOf(refused.key);
    if (resource !== undefined && blames(this.#restriction!.blame, resource.prefix))
      return `${this.describe(resource)}; it is refused until the database has room, other resources are not`;
    const [largest] = this.culprits;
    const cause = largest === undefined ? "" : `; ${this.describe(largest)}`;
    return `this resource is refused until the database has room${cause}`;
  }

  /**
   * Describes a resource for error messages, as in `/registry/pods/ holds 81% of the data (1.2 GB live, 300 MB history;
   * quota 2.1 GB)`.
   */
  describe(resource: Resource): string {
    const { name, storedBytes, liveBytes, historyBytes } = resource;
    const basis = this.blamesBySize(resource) ? " and is blamed for its size alone, so it may not be the cause" : "";
    const percent = Math.round((100 * storedBytes) / Math.max(1, this.#store.usage.storedBytes));
    const sizes = `${humanBytes(liveBytes)} live, ${humanBytes(historyBytes)} history`;
    return `${name} holds ${percent}% of the data (${sizes}; quota ${humanBytes(this.#settings.quotaBytes)})${basis}`;
  }

  #growth(): Growth {
    return { quotaBytes: this.#settings.quotaBytes, recentBytes: (resource) => this.#trend.recentBytes(resource) };
  }

  #restrict(blame: Blame, nowMs: number): void {
    const { backend, usage } = this.#store;
    this.#restriction = {
      sinceMs: nowMs,
      blame,
      allowance: new CleanupAllowance(),
      reviewedBytes: usage.storedBytes,
      deepRoots: usage.layout.deepRoots.length,
      peak: { sizeBytes: backend.sizeBytes, storedBytes: usage.storedBytes },
    };
  }

  /**
   * Recomputes the culprits if a newly found API server prefix (`key-layout.ts`) splits a resource that was large when
   * the quota was reached.
   */
  #followLayout(restriction: Restriction): void {
    const { usage } = this.#store;
    const { deepRoots } = usage.layout;
    if (restriction.deepRoots === deepRoots.length) return;
    if (isRegrouped(restriction.blame, deepRoots.slice(restriction.deepRoots)))
      restriction.blame = blameAtQuota(usage.resources(), this.#growth());
    restriction.deepRoots = deepRoots.length;
  }

  #widen(restriction: Restriction): void {
    const { backend, usage } = this.#store;
    const { sizeBytes } = backend;
    const { storedBytes } = usage;
    const { reserveBytes } = this;
    const { peak } = restriction;
    restriction.reviewedBytes = storedBytes;
    restriction.peak = {
      sizeBytes,
      storedBytes: sizeBytes < peak.sizeBytes ? storedBytes : Math.max(storedBytes, peak.storedBytes),
    };
    if (countedBytes(backend) < this.#settings.quotaBytes) return;
    restriction.blame = widenBlame(restriction.blame, usage.resources(), { ...this.#growth(), reserveBytes });
  }
}
