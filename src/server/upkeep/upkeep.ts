/** What a member does on its own as time passes: expires leases, keeps versions in step, compacts, removes old files and looks for its own. */
import { MONITOR_VERSION_INTERVAL_MS } from "../../core/version/version-monitor.ts";
import type { Timer } from "../../io/clock.ts";
import type { MemberHost } from "../member-host.ts";
import { type AutoCompaction, autoCompactionOf } from "./auto-compaction.ts";
import { DATA_DIR_LOOK_MS } from "./data-dir-watch.ts";
import { LEASE_TICK_MS, LeaseExpiry } from "./lease-expiry.ts";
import type { VersionKeeper } from "./version-keeper.ts";

export class Upkeep {
  readonly #member: MemberHost;
  readonly #versions: VersionKeeper;
  readonly #leases: LeaseExpiry;
  readonly #autoCompaction: AutoCompaction | undefined;
  readonly #lookAtDataDir: () => Promise<void>;
  readonly #timers: Timer[];

  constructor(member: MemberHost, versions: VersionKeeper, lookAtDataDir: () => Promise<void>) {
    this.#member = member;
    this.#versions = versions;
    this.#leases = new LeaseExpiry(member);
    this.#autoCompaction = autoCompactionOf(member);
    this.#lookAtDataDir = lookAtDataDir;
    this.#timers = [];
  }

  start(): void {
    const { downgradeCheckTimeMs, purgeMs } = this.#member.config;
    this.#repeat(LEASE_TICK_MS, () => this.#leases.tick());
    void this.#lookAtDataDir();
    this.#repeat(DATA_DIR_LOOK_MS, () => void this.#lookAtDataDir());
    // At once, as in etcd: old files may be what fills the disk.
    this.#purge();
    this.#repeat(purgeMs, () => this.#purge());
    this.#repeat(MONITOR_VERSION_INTERVAL_MS, () => this.#versions.monitor());
    if (downgradeCheckTimeMs > 0) this.#repeat(downgradeCheckTimeMs, () => this.#versions.checkDowngrade());
    this.#autoCompaction?.start();
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
    this.#autoCompaction?.stop();
  }

  #repeat(periodMs: number, callback: () => void): void {
    this.#timers.push(this.#member.clock.setRepeating(periodMs, callback));
  }

  #purge(): void {
    const { appliedIndex, logger, snapshotFiles } = this.#member;
    snapshotFiles.purge(appliedIndex).catch((error: unknown) => {
      logger.warn("failed to purge old files", { error: String(error) });
    });
  }
}
