/**
 * Drives the quota guard, which keeps a Kubernetes cluster writable at the quota by rejecting only events and the
 * resources that filled it. The guard is pure, so this class supplies the time, the free disk space and whether any
 * member is a Go etcd. It also logs and persists the guard's decisions.
 */

import { humanBytes } from "../../base/text/human-bytes.ts";
import { GUARD_OFF } from "../../base/text/quota-guard-off.ts";
import { SEGMENT_BYTES } from "../../etcd/disk/wal/wal-options.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { PeerRequests } from "../../etcd/member/peer-transport.ts";
import type { BlameFile } from "./blame-file.ts";
import { ImplementationProbe } from "./implementation-probe.ts";
import type { Limits } from "./limits.ts";
import type { GuardConditions, QuotaGuard } from "./rules/quota-guard.ts";

/**
 * The reserve, the extra space above the quota that the guard lets other writes use, must leave enough disk space for
 * this many more WAL segments.
 */
const SPARE_WAL_SEGMENTS = 2;

type GuardHost = Pick<Member, "clock" | "logger" | "config" | "memberId" | "state" | "features">;

export class GuardKeeper {
  readonly #member: GuardHost;
  readonly #limits: Limits;
  readonly #probe: ImplementationProbe;
  readonly #freeDiskBytes: () => Promise<number>;
  #conditions: GuardConditions = { diskBytes: Number.POSITIVE_INFINITY, hasForeignMember: false };
  readonly #blameFile: BlameFile;
  #informed: QuotaGuard | undefined = undefined;
  #hasProbed = false;
  readonly #reviewed = new WeakSet<QuotaGuard>();
  /** The names of the rejected resources that were last logged. Undefined while the guard rejects nothing. */
  #logged: readonly string[] | undefined = undefined;

  constructor(
    member: GuardHost,
    limits: Limits,
    requests: PeerRequests,
    freeDiskBytes: () => Promise<number>,
    blameFile: BlameFile,
  ) {
    this.#limits = limits;
    this.#blameFile = blameFile;
    this.#member = member;
    this.#probe = new ImplementationProbe(member, requests);
    this.#freeDiskBytes = freeDiskBytes;
  }

  /**
   * Passes the current conditions and the persisted state to the guard. Call this after every apply, because installing
   * a leader's snapshot creates a new guard.
   */
  inform(): void {
    const guard = this.#limits.guard;
    if (guard === undefined) return;
    guard.conditions = this.#conditions;
    const { blame } = this.#blameFile;
    if (guard !== this.#informed && blame !== undefined) guard.resume(blame, this.#member.clock.now());
    this.#informed = guard;
    this.#blameFile.save(guard.blame);
    if (!this.#hasProbed && guard.applies) this.#probeMembers();
  }

  /**
   * Call this before each batch of a compaction, which can grow the file past the quota between two calls of
   * `review()`. Installing a leader's snapshot creates a new guard, and may resume a compaction. `review()` then runs
   * first, because it sets the limit on the batch size.
   */
  prepareSpan(): void {
    const { clock } = this.#member;
    const guard = this.#limits.guard;
    if (guard === undefined) return;
    if (this.#reviewed.has(guard)) guard.prepare(0, clock.now());
    else this.review();
  }

  review(): void {
    const { clock } = this.#member;
    this.#limits.trend.sample(clock.now());
    const guard = this.#limits.guard;
    if (guard === undefined) return;
    this.inform();
    if (guard.applies) this.#probeMembers();
    guard.review(clock.now());
    this.#blameFile.save(guard.blame);
    this.#reviewed.add(guard);
    this.#logRestriction(guard);
  }

  async measureDisk(): Promise<void> {
    const { config, logger, state } = this.#member;
    const { backend, quota } = state;
    // Do not measure the free disk space during a defragmentation, whose new file takes disk space only temporarily.
    if (this.#limits.guard?.applies !== true || backend.defragmentsInFlight > 0) return;
    const freeBytes = await this.#freeDiskBytes();
    if (backend.defragmentsInFlight > 0) return;
    const spareBytes = SPARE_WAL_SEGMENTS * (config.walSegmentBytes ?? SEGMENT_BYTES);
    const diskBytes = freeBytes - spareBytes + backend.sizeBytes - quota.bytesMax;
    if (diskBytes <= 0 && this.#conditions.diskBytes > 0)
      logger.warn("the quota guard is off: the disk has no space for a reserve above the quota", {
        reason: GUARD_OFF.disk,
        "free-disk-size": humanBytes(freeBytes),
        "quota-size": humanBytes(quota.bytesMax),
      });
    this.#conditions = { ...this.#conditions, diskBytes };
    this.inform();
  }

  #probeMembers(): void {
    this.#hasProbed = true;
    this.#probe.probe(() => this.#judgeMembers());
    this.#judgeMembers();
  }

  #judgeMembers(): void {
    const guard = this.#limits.guard!;
    // A member that may be Go etcd turns the guard off, because Go etcd does not accept a database above the quota.
    // While the guard is rejecting writes, the file is already above the quota, so only a member known to be Go etcd
    // counts, and not one that has never responded.
    const members = this.#probe.goEtcdMemberNames(!guard.isRestricting);
    const hasForeignMember = members.length > 0;
    if (hasForeignMember === this.#conditions.hasForeignMember) return;
    this.#conditions = { ...this.#conditions, hasForeignMember };
    guard.conditions = this.#conditions;
    const { logger } = this.#member;
    if (hasForeignMember)
      logger.info("the quota guard is off: these members are etcd or have not answered", {
        members,
        reason: GUARD_OFF["etcd-member"],
      });
    else logger.info("the quota guard is on: all members are etcd-ts");
  }

  #logRestriction(guard: QuotaGuard): void {
    const { logger, state } = this.#member;
    const logged = this.#logged;
    const sizes = { "db-size": humanBytes(state.backend.sizeBytes), "quota-size": humanBytes(state.quota.bytesMax) };
    if (!guard.isRestricting) {
      if (logged !== undefined && guard.reserveBytes > 0)
        logger.info("the database has room again; all resources are admitted", sizes);
      this.#logged = undefined;
      return;
    }
    const { culprits } = guard;
    if (logged !== undefined && culprits.every(({ name }) => logged.includes(name))) return;
    this.#logged = culprits.map(({ name }) => name);
    const message =
      this.#member.features.source === undefined
        ? "the quota is reached; refusing events and the resources that filled it"
        : "the quota is reached, and copying pauses at the end of the reserve; raise --quota-backend-bytes";
    logger.warn(message, {
      resources: culprits.map((resource) => guard.describe(resource)),
      ...sizes,
      "reserve-size": humanBytes(guard.reserveBytes),
    });
  }
}
